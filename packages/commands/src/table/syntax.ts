/**
 * The grammar in which commands declare their arguments, and its conversion for COMMAND DOCS.
 *
 *     sequence    := item*
 *     item        := WORD | [WORD] name[:type] | [WORD] group        each may be followed by `...`: once or more
 *     group       := '[' choice ']' | '<' choice '>' | '{' sequence '}'     square brackets mean optional
 *     choice      := sequence ('|' sequence)*
 *
 * An upper-case word is a literal. A name without a type is a string, or a key if the name begins with `key`. A suffix
 * that is not a known type is part of the name, as in `ip:port`.
 */
import { type ReplyValue, SimpleStringReply } from '@torc/wire/resp/reply-buffer';
import type { Command } from '../command.ts';

/** The types of arguments that redis-cli knows. It prints a warning for any other. */
const NAMED_TYPES = ['string', 'integer', 'double', 'key', 'pattern', 'unix-time'] as const;

export type ArgumentType = (typeof NAMED_TYPES)[number] | 'pure-token' | 'oneof' | 'block';

export interface SyntaxArgument {
  readonly name: string;
  readonly type: ArgumentType;
  readonly token: string | undefined;
  readonly isOptional: boolean;
  readonly isMultiple: boolean;
  readonly arguments: readonly SyntaxArgument[];
}

/** A mutable `SyntaxArgument`. The parser avoids copies, because it runs for every command at startup. */
type Draft = { -readonly [Field in keyof SyntaxArgument]: SyntaxArgument[Field] };

const GROUP_STARTS: ReadonlySet<string> = new Set('[<{');
const SEQUENCE_ENDS: ReadonlySet<string> = new Set('|]>}');

export function parseSyntax(syntax: string): readonly SyntaxArgument[] {
  const parser = new Parser(syntax.match(/\.\.\.|[[\]{}<>|]|[^\s[\]{}<>|]+/g) ?? []);
  return parser.sequence();
}

/** Derives the arity from a syntax. As in Redis, a negative arity is a minimum. */
export function arityOf(syntax: string): number {
  const call = block(parseSyntax(syntax));
  const least = wordsOf(call, Math.min);
  return least === wordsOf(call, Math.max) ? least : -least;
}

/** The largest number of words in a call, which may be `Infinity`. */
export function maxArityOf(syntax: string): number {
  return wordsOf(block(parseSyntax(syntax)), Math.max);
}

function wordsOf(argument: SyntaxArgument, pick: (...counts: number[]) => number): number {
  const { type, token, isOptional, isMultiple } = argument;
  const parts = argument.arguments.map((part) => wordsOf(part, pick));
  const own = Number(token !== undefined) + Number(parts.length === 0 && type !== 'pure-token');
  const once = own + (type === 'oneof' ? pick(...parts) : parts.reduce((sum, words) => sum + words, 0));
  return pick(isOptional ? 0 : once, isMultiple ? Infinity : once);
}

class Parser {
  readonly #tokens: readonly string[];
  #at = 0;

  constructor(tokens: readonly string[]) {
    this.#tokens = tokens;
  }

  sequence(): Draft[] {
    const items: Draft[] = [];
    for (;;) {
      const token = this.#tokens[this.#at];
      if (token === undefined || SEQUENCE_ENDS.has(token)) return items;
      this.#at += 1;
      const item = this.#item(token);
      item.isMultiple = this.#tokens[this.#at] === '...';
      if (item.isMultiple) this.#at += 1;
      items.push(item);
    }
  }

  #item(token: string): Draft {
    if (!isWord(token)) return GROUP_STARTS.has(token) ? this.#group(token) : named(token);
    const next = this.#tokens[this.#at];
    const hasValue = next !== undefined && next !== '[' && (GROUP_STARTS.has(next) || isName(next));
    if (hasValue) this.#at += 1;
    const item = hasValue ? this.#item(next) : draft(token.toLowerCase(), 'pure-token');
    item.token = token;
    return item;
  }

  #group(open: string): Draft {
    const choices = [block(this.sequence())];
    while (this.#tokens[this.#at] === '|') {
      this.#at += 1;
      choices.push(block(this.sequence()));
    }
    this.#at += 1;
    const group = choices.length > 1 ? draft('choice', 'oneof', choices) : block(choices);
    group.isOptional = open === '[';
    return group;
  }
}

function draft(name: string, type: ArgumentType, parts: readonly SyntaxArgument[] = []): Draft {
  return { name, type, token: undefined, isOptional: false, isMultiple: false, arguments: parts };
}

function block(items: readonly Draft[]): Draft {
  return items.length === 1 ? (items[0] as Draft) : draft('group', 'block', items);
}

function named(token: string): Draft {
  const type = token.includes(':') ? NAMED_TYPES.find((known) => token.endsWith(`:${known}`)) : undefined;
  if (type !== undefined) return draft(token.slice(0, -type.length - 1), type);
  return draft(token, token.startsWith('key') ? 'key' : 'string');
}

function isWord(token: string): boolean {
  return /^[A-Z][A-Z0-9-]*$/.test(token);
}

function isName(token: string): boolean {
  return /^[a-z]/.test(token);
}

/** The HELP of a command with subcommands, laid out as in Redis. */
export function helpLines(
  container: string,
  subcommands: readonly Pick<Command, 'name' | 'syntax' | 'summary'>[],
): ReplyValue {
  const lines = [`${container.toUpperCase()} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`];
  for (const { name, syntax, summary } of subcommands) {
    const word = name.slice(container.length + 1).toUpperCase();
    lines.push(`${word} ${stripTypeAnnotations(syntax)}`.trimEnd(), `    ${summary}`);
  }
  return lines.map((line) => new SimpleStringReply(line));
}

/** Removes the type annotations, which only COMMAND DOCS needs, for display. */
export function stripTypeAnnotations(syntax: string): string {
  return syntax.replaceAll(/([a-z0-9])(?<!ip):(key|integer|double|pattern|string|unix-time)\b/g, '$1');
}
