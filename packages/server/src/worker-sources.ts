/** `tools/pack/bundle.ts` replaces this file with one that contains the code of the worker threads' modules. */

/** Returns the text of a bundled module, without its link to a source map. Sources that run directly have none. */
export function workerSourceOf(_name: string): string | undefined {
  return undefined;
}
