/** Finds the source file, line and class of a position in a chunk of Torc's bundle. */
import { readFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload, type SourceMapping } from 'node:module';

export interface SourceLocation {
  /** Relative to `packages`, such as `ring/src/request.ts`. */
  readonly file: string;
  readonly line: number;
  readonly className: string | undefined;
}

export class Chunk {
  readonly #code: string;
  readonly #lineStarts: readonly number[];
  readonly #sourceMap: SourceMap;

  constructor(path: string) {
    this.#code = readFileSync(path, 'utf8');
    this.#lineStarts = [0, ...[...this.#code.matchAll(/\n/g)].map(({ index }) => index + 1)];
    this.#sourceMap = new SourceMap(JSON.parse(readFileSync(`${path}.map`, 'utf8')) as SourceMapPayload);
  }

  locate(offset: number): SourceLocation {
    const row = this.#lineStarts.findLastIndex((start) => start <= offset);
    const column = offset - (this.#lineStarts[row] as number);
    const { originalSource, originalLine } = this.#sourceMap.findEntry(row, column) as SourceMapping;
    // The bundler indents everything inside a top-level statement.
    const statementStart = this.#lineStarts.findLast((start) => start <= offset && /\w/.test(this.#code.charAt(start)));
    const statement = this.#code.slice(statementStart, this.#code.indexOf('\n', statementStart));
    return {
      file: originalSource.replace(/^(\.\.\/)*packages\//, ''),
      line: originalLine + 1,
      className: /^\w+ +(\w+) = class\b/.exec(statement)?.[1],
    };
  }
}
