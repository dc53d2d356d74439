/** Reads the full record of a key, and formats version identifiers (dots) and replica names for replies. */
import { type Dot, nodeOfDot } from '@torc/base/record/dot';
import type { TorcRecord } from '@torc/base/record/record';
import { PAGED_STRING } from '@torc/base/record/value-type';
import type { TorcNode } from '@torc/node/node';
import type { Call } from '../call.ts';
import { TorcLimitError, VERSIONS_ACROSS_SLOTS } from '../errors.ts';
import { countHitOrMiss, readKey, readString } from '../key-access.ts';

/** Returns this node's record, with all versions, of the key in argument 1. */
export function localVersionsOfKey(call: Call): TorcRecord | undefined {
  const { args, keyspace, db } = call;
  if (call.origin.crossSlot !== undefined) throw new TorcLimitError(VERSIONS_ACROSS_SLOTS);
  readKey(call, 1);
  return keyspace.record(db, args.bytes, args.starts[1] as number, args.ends[1] as number);
}

/** Like `localVersionsOfKey`, with a whole string in place of the head of a paged one. Counts a hit or a miss. */
export function lookUpVersions(call: Call): TorcRecord | undefined {
  const record = localVersionsOfKey(call);
  const isPaged = record?.siblings[0]?.type === PAGED_STRING && readString(call, 1);
  countHitOrMiss(call, 1, call.view.live);
  if (!isPaged || record.siblings[0] === undefined) return record;
  const { type: _, ...version } = record.siblings[0];
  return { ...record, siblings: [{ ...version, value: call.view.bytes }, ...record.siblings.slice(1)] };
}

export function versionDotText(node: TorcNode, dot: Dot): string {
  return `${node.nameOf(nodeOfDot(dot))}:${dot.stamp}`;
}

/**
 * Converts numeric node ids to member names, for the reply field `homes`, which lists a key's replicas. Returns an
 * empty list on a standalone node.
 */
export function nodeIdsToMemberNames(node: TorcNode, actors: readonly number[]): string[] {
  return node.member === undefined ? [] : actors.map((actor) => node.nameOf(actor));
}
