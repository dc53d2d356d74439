/** The part of `node:sqlite` that the example uses. The types of Node.js 20, the oldest supported release, lack it. */
declare module 'node:sqlite' {
  type Value = string | number | null;

  interface StatementSync {
    run(...values: Value[]): unknown;
    get(...values: Value[]): Record<string, Value> | undefined;
    all(...values: Value[]): Record<string, Value>[];
  }

  export class DatabaseSync implements Disposable {
    constructor(path: string, options?: { readonly timeout?: number });
    exec(sql: string): void;
    prepare(sql: string): StatementSync;
    [Symbol.dispose](): void;
  }
}
