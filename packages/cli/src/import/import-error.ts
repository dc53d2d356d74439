/** A failure that ends an import. Its message says what happened and what to do. */
export class ImportError extends Error {
  override readonly name: string = 'ImportError';
}

/** The target keeps rejecting writes, because a budget is full and nothing can be evicted. */
export class FullBudgetError extends ImportError {}

/** Makes a server's or a file's words safe to print on a terminal. */
export function stripControlCharacters(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}]/gu, '?');
}
