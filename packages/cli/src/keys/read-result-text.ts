/**
 * Formats the output of `torc get`. A pipe receives exactly one value, byte for byte, or nothing, because concatenated
 * values could not be separated again. If other versions exist, a note goes to standard error.
 */
import type { Reading } from '@torc/client/api/driver';
import { printableValue, quoteBytes } from '@torc/server/bytes-text';

export interface CliOutputAndExitCode {
  readonly out: Uint8Array | string;
  readonly err: string;
  readonly code: 0 | 1;
}

/**
 * Formats the result of reading a key. `live` is the number of the key's concurrent versions that have a value, or 1 if
 * that is unknown.
 */
export function formatReadResult(
  key: Uint8Array,
  { values, context }: Omit<Reading, 'met'>,
  live: number,
  isTerminal: boolean,
): CliOutputAndExitCode {
  const [first, ...others] = values;
  const name = quoteBytes(key);
  if (first === undefined) return { out: '', err: `torc: ${name} has no value\n`, code: 1 };
  if (others.length > 0) {
    const list = values.map((value, at) => `${at + 1}) ${quoteBytes(value)}\n`).join('');
    const next = `to replace these versions with one value: torc put KEY VALUE --context ${context.toString()}\n`;
    const head = `torc: ${name} has ${values.length} concurrent values`;
    if (isTerminal) return { out: list, err: `${head}; ${next}`, code: 0 };
    return {
      out: '',
      err: `${head}, but only one can be written to a pipe; use --json to get all of them\n${list}torc: ${next}`,
      code: 1,
    };
  }
  const hidden = live - 1;
  const note = `torc: ${name} has ${live} concurrent versions, and the latest is shown; use --siblings to see all\n`;
  return { out: isTerminal ? `${printableValue(first)}\n` : first, err: hidden > 0 ? note : '', code: 0 };
}
