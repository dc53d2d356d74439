/** Writes the write log of a nemesis run: one line per write with its outcome, grouped by key. */
import { appendFileSync } from 'node:fs';
import type { CounterHistory } from './counter-history.ts';
import type { KeyHistory } from './key-history.ts';
import type { NemesisLoad } from './load.ts';
import type { LinearizabilityLoad } from './linearizability-load.ts';

export function saveWriteLog(file: string, load: NemesisLoad, ordered: LinearizabilityLoad): void {
  const append = (lines: readonly string[]): void => appendFileSync(file, lines.map((line) => `${line}\n`).join(''));
  for (const { history } of load.keys) append(linesOf(history));
  append(load.counters.map(counterLine));
  for (const { lines } of ordered.histories) append(lines);
}

/** Returns the recorded writes to the given keys and their outcomes, formatted as lines of text. */
export function formatRecordedWrites(load: NemesisLoad, keys: ReadonlySet<string>): string[] {
  return [
    ...load.keys.flatMap(({ history }) => (keys.has(history.key) ? linesOf(history) : [])),
    ...load.counters.filter(({ key }) => keys.has(key)).map(counterLine),
  ];
}

function linesOf({ key, writes }: KeyHistory): string[] {
  return writes.map(({ value, outcome, isThroughLeader: isLed, isVoid, sent, over, basis }) => {
    const when = `${timeOf(sent)} to ${over === Infinity ? 'ever' : timeOf(over)}`;
    const seen = basis === undefined ? '' : `, over [${basis.values.join(' ')}]`;
    const way = isLed ? 'through a leader' : 'perhaps as a hint';
    return `${key} ${value ?? 'DEL'} ${way}: ${isVoid ? 'found nothing' : outcome}, ${when}${seen}`;
  });
}

function counterLine({ key, replies, possible }: CounterHistory): string {
  return `${key} INCR: ${possible - replies.length} unknown, acknowledged ${replies.join(' ')}`;
}

function timeOf(micros: number): string {
  return `${new Date(Math.floor(micros / 1000)).toISOString().slice(11, 23)}${String(micros % 1000).padStart(3, '0')}`;
}
