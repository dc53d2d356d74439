/**
 * Writes of several keys in one command. Each key is written, or deleted, by itself: none is undone because of another. So an error
 * says which keys it is about, and what became of each; the others are done.
 */
import { reasonOf } from '@torc/base/errors';
import { printableText } from '@torc/base/bytes';

/** Keys that an error names, and bytes that it shows of each. */
const NAMED_KEYS = 8;
const SHOWN_BYTES = 64;

/** What became of a key that was not written. */
interface NotDone {
  readonly code: string;
  readonly text: string;
  readonly key: Uint8Array;
}

/** The error of a command that did not do all of its keys: what happened, and to which of them. */
export function partlyDone(keys: number, failed: readonly NotDone[]): string {
  // What nobody knows is the worst: a client must not take it for what was not done.
  const worst = failed.find(({ code }) => code.startsWith('UNKNOWN')) ?? failed[0];
  const named = failed.slice(0, NAMED_KEYS).map(({ key, code }) => `'${shown(key)}' (${code})`);
  const more = failed.length > NAMED_KEYS ? ` and ${failed.length - NAMED_KEYS} more` : '';
  const counts = `${keys - failed.length} of ${keys} keys are done, not ${named.join(', ')}${more}`;
  return `${worst?.code} ${reasonOf(worst?.text ?? '')}; ${counts}`;
}

function shown(key: Uint8Array): string {
  return printableText(key, 0, Math.min(key.length, SHOWN_BYTES));
}
