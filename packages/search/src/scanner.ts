/**
 * A cursor over the text of a query or an expression. It enforces the limits that the two languages share, resolves
 * parameters, and words syntax errors.
 */
import { quoted, refuse } from './errors.ts';
import { endOfWord, isSpace, unescaped } from './index/words.ts';
import { MAX_CLAUSES, MAX_NESTING, MAX_QUERY_BYTES } from './limits.ts';

export type Parameters = ReadonlyMap<string, string>;

/** What has been counted against the limits. The expressions of one aggregation share it. */
export interface Usage {
  sizeBytes: number;
  clauseCount: number;
}

export class Scanner {
  readonly text: string;
  at = 0;
  readonly #parameters: Parameters;
  readonly #usage: Usage;
  #depth = 0;

  constructor(text: string, parameters: Parameters, usage: Usage = { sizeBytes: 0, clauseCount: 0 }) {
    this.#usage = usage;
    this.text = text;
    this.#parameters = parameters;
    this.#countBytes(text);
  }

  /** Skips white space, and returns the next character, which is empty at the end. */
  peek(): string {
    while (isSpace(this.text.charCodeAt(this.at))) this.at += 1;
    return this.text.charAt(this.at);
  }

  accept(token: string): boolean {
    this.peek();
    return this.acceptAdjacent(token);
  }

  /** Like `accept`, but no white space may precede the token. */
  acceptAdjacent(token: string): boolean {
    const isNext = this.text.startsWith(token, this.at);
    if (isNext) this.at += token.length;
    return isNext;
  }

  expect(token: string): void {
    if (!this.accept(token)) this.fail(`expected ${token}`);
  }

  /** Skips white space, and reads a match of a sticky pattern. */
  match(pattern: RegExp): string | undefined {
    this.peek();
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.text)?.[0];
    this.at += found?.length ?? 0;
    return found;
  }

  /** Reads the word at the cursor, and removes its escapes. */
  word(what: string): string {
    const start = this.at;
    this.at = endOfWord(this.text, start);
    return this.at > start ? unescaped(this.text.slice(start, this.at)) : this.fail(`expected ${what}`);
  }

  /** Reads from the quote at the cursor to its partner, and returns the text between them with its escapes. */
  quotation(): string {
    const { text, at: start } = this;
    let end = start + 1;
    while (end < text.length && text[end] !== text[start]) end += text[end] === '\\' ? 2 : 1;
    if (end >= text.length) this.fail('the quote is not closed');
    this.at = end + 1;
    return text.slice(start + 1, end);
  }

  /** Reads a `$name` if one is next, and returns its value. The value is never parsed as syntax. */
  parameter(): string | undefined {
    if (!this.accept('$')) return undefined;
    const name = this.word('the name of a parameter');
    const value = this.#parameters.get(name) ?? refuse(`No such parameter ${quoted(name)}`);
    this.#countBytes(value);
    return value;
  }

  countClause(): void {
    this.#usage.clauseCount += 1;
    if (this.#usage.clauseCount > MAX_CLAUSES) refuse(`the query or expression has more than ${MAX_CLAUSES} clauses`);
  }

  nested<Result>(parse: () => Result): Result {
    this.#depth += 1;
    if (this.#depth > MAX_NESTING) refuse(`the query or expression is nested deeper than ${MAX_NESTING} levels`);
    const result = parse();
    this.#depth -= 1;
    return result;
  }

  fail(reason: string): never {
    const near = this.at < this.text.length ? quoted(this.text.slice(this.at, this.at + 16)) : 'the end';
    return refuse(`Syntax error at offset ${this.at} near ${near}: ${reason}`);
  }

  #countBytes(text: string): void {
    this.#usage.sizeBytes += text.length;
    if (this.#usage.sizeBytes > MAX_QUERY_BYTES) {
      refuse(`the query or expression exceeds ${MAX_QUERY_BYTES} bytes with its parameters`);
    }
  }
}
