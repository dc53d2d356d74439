/** The code of an error of the system, such as `ENOENT`; empty for any other error. */
export function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}

/** The result of a call, or the fallback if the system refuses it. */
export function orElse<T>(fallback: T, call: () => T): T {
  try {
    return call();
  } catch (error: unknown) {
    if (codeOf(error) === '') throw error;
    return fallback;
  }
}
