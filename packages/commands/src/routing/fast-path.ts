/**
 * Runs a planned command on its client's connection, without a request: on this node's replica
 * (`@torc/ring/routing/local-command-fast-path`), or as a hint (`@torc/ring/routing/direct-hint-writer`). The plan must
 * have `hasFastPath`.
 */
import { levelAtLeader } from '@torc/base/consistency-level';
import type { RouterApi } from '@torc/ring/request';
import { EngineKey } from '@torc/storage/key';
import type { Call } from '../call.ts';
import { readConsistencyLevelFor, readLevelIn, writeLevelIn } from './levels.ts';
import type { CommandPlan } from './plan.ts';

/** Returns false if the command must be routed. Otherwise execute it, and call `endLocal` or `local.cancel`. */
export function beginLocal(plan: CommandPlan, local: RouterApi['local']): boolean {
  const { call, command, position } = plan;
  const { script, writes } = command;
  if (script === undefined) {
    const level = writes ? plan.level : readConsistencyLevelFor(call, command, position);
    if (!local.begin(call.db, position, writes, level)) return false;
  } else if (!beginLocalScript(plan, local)) return false;
  if (writes) call.session.recentWrites.addLocal(plan.rangeId);
  return true;
}

function beginLocalScript({ call, command, position }: CommandPlan, local: RouterApi['local']): boolean {
  const { db } = call;
  if (levelAtLeader(readLevelIn(call, db)) !== 'quorum' || levelAtLeader(writeLevelIn(call, db)) !== 'quorum')
    return false;
  if (!local.begin(db, position, command.writes, 'quorum')) return false;
  call.origin.localScriptAt = position;
  call.origin.partition = call.ringHost?.leaders.partitionAt(db, position) as number;
  return true;
}

/**
 * Finishes a command that `beginLocal` started on this node. Returns false if the command turned out to need a majority
 * of replicas, so that this node cannot answer it alone. In that case the command has changed nothing, and its reply is
 * discarded.
 */
export function endLocal(call: Call, local: RouterApi['local']): boolean {
  if (local.readsLocalReplica) {
    call.waitBatch = 0;
    call.session.tracking?.readFromReplica();
  }
  if (local.end(call.session.lastInputMs)) return true;
  call.reply.end = call.replyBegin;
  call.session.outbox.truncate(0);
  return false;
}

/** Returns false if the command must be routed. Otherwise execute it, and call `endHint` even if it has to wait. */
export function beginHint({ call, command, level }: CommandPlan): boolean {
  const { args, db, ringHost } = call;
  const arg = command.keys[0];
  if (!command.isHintable(args)) return false;
  const key = new EngineKey().pointAt(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number);
  const keyspace = ringHost?.leaders.directHints.begin(key, level, call.keyspace);
  if (keyspace !== undefined) call.keyspace = keyspace;
  return keyspace !== undefined;
}

/** Returns whether the write was stored. If not, the command's reply is discarded, and WAIT does not count it. */
export function endHint({ call, rangeId }: CommandPlan): boolean {
  const isStored = call.ringHost?.leaders.directHints.end() === true;
  call.keyspace = call.node.keyspace;
  call.waitBatch = 0;
  call.wroteHint = isStored && !call.node.probe.planted('hint-reply-before-sync');
  if (isStored) call.session.recentWrites.addForwarded(rangeId, 1);
  else call.reply.end = call.replyBegin;
  return isStored;
}
