/**
 * Resolvers: functions that make one value of several that were written without knowledge of each other. They are given what
 * a read answered, at least one value, the winner by time first, and change nothing else.
 */
import type { NodeBuffer } from './bytes.ts';

/** Makes one value of at least one. Has to give the same whatever the order, or readers will disagree. */
export type Resolver = (values: readonly [NodeBuffer, ...NodeBuffer[]]) => Uint8Array;

/** The one that was written last, as far as clocks can tell. The others are lost with the next write. */
export const latest: Resolver = ([first]) => first;

/**
 * Values are JSON arrays of strings; the answer is their union, sorted. An item that one writer removed comes back when another
 * still had it: a set that only grows is merged without loss, and nothing else is.
 */
export const unionOfSets: Resolver = (values) => {
  const union = new Set<string>();
  for (const value of values) for (const member of membersOf(value)) union.add(member);
  return Buffer.from(JSON.stringify([...union].sort()), 'utf8');
};

function membersOf(value: NodeBuffer): readonly string[] {
  const parsed: unknown = JSON.parse(value.toString('utf8'));
  if (Array.isArray(parsed) && parsed.every((item) => typeof item === 'string')) return parsed;
  throw new TypeError('a set is a JSON array of strings');
}
