/** Runs a blind write of one key as a hint on its client's connection (`@torc/ring/routing/direct-hint-writer`). */
import type { Level } from '@torc/base/consistency-level';
import { EngineKey } from '@torc/storage/key';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';

/** Returns false if the command must be routed. Otherwise execute it, and call `endHint` even if it has to wait. */
export function beginHint(call: Call, { keys }: Command, level: Level): boolean {
  const { args, db, ringHost } = call;
  if (ringHost === undefined) return false;
  const key = new EngineKey().pointAt(db, args.bytes, args.starts[keys[0]] as number, args.ends[keys[0]] as number);
  const rangeId = ringHost.leaders.rangeIdAt(db, key.position);
  const keyspace = rangeId === undefined ? undefined : ringHost.leaders.directHints.begin(key, level, call.keyspace);
  if (rangeId === undefined || keyspace === undefined) return false;
  call.keyspace = keyspace;
  call.hintRangeId = rangeId;
  return true;
}

/** Returns whether the write was stored. If not, the command's reply is discarded. */
export function endHint(call: Call): boolean {
  const isStored = call.ringHost?.leaders.directHints.end() === true;
  call.keyspace = call.node.keyspace;
  call.waitBatch = 0;
  call.wroteHint = isStored && !call.node.probe.planted('hint-reply-before-sync');
  if (isStored) call.session.recentWrites.addForwarded(call.hintRangeId, 1);
  else call.reply.end = call.replyBegin;
  return isStored;
}
