/** A style rule is a pure function from files to findings, so that a test can exercise it with a one-line file. */
export interface SourceFile {
  /** Relative to the root of the checkout, with `/` between folders. */
  readonly path: string;
  /** The file's contents. They are loaded only for source, Markdown and JSON files, and are empty for all others. */
  readonly text: string;
}

export interface Finding {
  readonly path: string;
  readonly line: number;
  readonly message: string;
}

export interface Rule {
  readonly name: string;
  check(files: readonly SourceFile[]): readonly Finding[];
}
