/**
 * Parses the commands in a JSON request body.
 *
 *   commands := "[" command,* "]"
 *   command  := "[" (string | number | "true" | "false"),+ "]"
 *
 * `JSON.parse` is not enough. It would round 64-bit integers, and would build millions of objects from a hostile body
 * before any limit could be checked. Here a number stays the text that the client wrote.
 */
import { isUtf8 } from 'node:buffer';
import { HttpError } from '../http-error.ts';
import { MAX_ARGUMENTS_PER_REQUEST, MAX_COMMANDS_PER_REQUEST } from '../limits.ts';

const SPACE = /[ \t\r\n]*/y;
const LITERAL = /true|false|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;

/** Parses a body with one command. Throws an `HttpError`. */
export function parseCommand(body: Buffer): string[] {
  const parser = new CommandParser(body, 'a command, such as ["SET", "key", "value"]');
  return parser.end(parser.command());
}

/** Parses a body with a list of commands. Throws an `HttpError`. */
export function parseCommands(body: Buffer): string[][] {
  const parser = new CommandParser(body, 'a list of commands, such as [["SET", "key", 1], ["INCR", "key"]]');
  return parser.end(parser.commands());
}

class CommandParser {
  readonly #text: string;
  /** Describes a valid body, for error messages. */
  readonly #form: string;
  #at = 0;
  #argumentCount = 0;

  constructor(body: Buffer, form: string) {
    if (!isUtf8(body)) throw new HttpError('ERR', 'the body is not valid UTF-8: send binary values with PUT');
    this.#text = body.toString();
    this.#form = form;
  }

  commands(): string[][] {
    const commands: string[][] = [];
    this.#expect('[');
    if (this.#takes(']')) return commands;
    do {
      if (commands.length === MAX_COMMANDS_PER_REQUEST) throw tooMany(`${MAX_COMMANDS_PER_REQUEST} commands`);
      commands.push(this.command());
    } while (this.#takes(','));
    this.#expect(']');
    return commands;
  }

  command(): string[] {
    const args: string[] = [];
    this.#expect('[');
    do args.push(this.#argument());
    while (this.#takes(','));
    this.#expect(']');
    return args;
  }

  /** Returns `result` if nothing follows it in the body. */
  end<Result>(result: Result): Result {
    this.#match(SPACE);
    if (this.#at < this.#text.length) throw this.#expected('the end');
    return result;
  }

  #argument(): string {
    this.#argumentCount += 1;
    if (this.#argumentCount > MAX_ARGUMENTS_PER_REQUEST) throw tooMany(`${MAX_ARGUMENTS_PER_REQUEST} arguments`);
    this.#match(SPACE);
    const argument = this.#text[this.#at] === '"' ? this.#string() : this.#match(LITERAL);
    if (argument === undefined) throw this.#expected('a string, a number or a boolean');
    return argument;
  }

  #string(): string | undefined {
    const text = this.#text;
    let end = this.#at + 1;
    while (end < text.length && text[end] !== '"') end += text[end] === '\\' ? 2 : 1;
    try {
      const value = JSON.parse(text.slice(this.#at, end + 1)) as string;
      this.#at = end + 1;
      return value;
    } catch {
      return undefined;
    }
  }

  #takes(character: string): boolean {
    this.#match(SPACE);
    if (this.#text[this.#at] !== character) return false;
    this.#at += 1;
    return true;
  }

  #expect(character: string): void {
    if (!this.#takes(character)) throw this.#expected(character);
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const [text] = pattern.exec(this.#text) ?? [];
    this.#at += text?.length ?? 0;
    return text;
  }

  #expected(what: string): HttpError {
    return new HttpError('ERR', `expected ${what} at position ${this.#at}: the body must be ${this.#form}`);
  }
}

function tooMany(limit: string): HttpError {
  return new HttpError('TOOLARGE', `a request may have at most ${limit}: split it into several`);
}
