/** Suggests first steps to a person who has started a node or a ring. */
import process from 'node:process';

/** Prints nothing unless the output is a terminal, or the program was started by `npm start`. */
export function printSuggestions(commands: readonly string[], pageUrl: string | undefined): void {
  if (!process.stdout.isTTY && process.env['TORC_HINTS'] !== '1') return;
  const page = pageUrl === undefined ? [] : [`${pageUrl}  (the live page, in a browser)`];
  process.stdout.write(`\nTry:\n  ${[...commands, ...page].join('\n  ')}\n\n`);
}
