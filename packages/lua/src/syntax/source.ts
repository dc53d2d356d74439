/** A source text and its name. It maps offsets to lines, and builds syntax errors. */
import { LuaError, NestingError } from '../runtime/errors.ts';

/** The deepest nesting of blocks, expressions and brackets, as in Lua. */
export const MAX_SYNTAX_LEVELS = 200;

export class Source {
  readonly text: string;
  readonly name: string;
  readonly #lineStarts: number[] = [0];

  constructor(text: string, name: string) {
    this.text = text;
    this.name = name;
    const lineBreak = /\r\n?|\n\r?/g;
    while (lineBreak.test(text)) this.#lineStarts.push(lineBreak.lastIndex);
  }

  lineAt(offset: number): number {
    let low = 0;
    let high = this.#lineStarts.length;
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      if ((this.#lineStarts[middle] as number) <= offset) low = middle;
      else high = middle;
    }
    return low + 1;
  }

  error(offset: number, message: string): LuaError {
    const line = this.lineAt(offset);
    return new LuaError(`${this.name}:${line}: ${message}`, { chunk: this.name, line });
  }

  nestingError(offset: number): LuaError {
    const { value, position } = this.error(offset, 'chunk has too many syntax levels');
    return new NestingError(value, position);
  }
}
