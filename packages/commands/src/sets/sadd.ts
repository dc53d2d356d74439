/** The commands that add and remove the members of a set. */
import type { SetCollection } from '@torc/collections/types/set';
import { SYNTAX_ERROR } from '../args.ts';
import { argsFitOneBatch, type ArgumentBatchingSpec, runInArgumentBatches } from '../argument-batches.ts';
import type { Call } from '../call.ts';
import {
  argBytes,
  deleteIfEmpty,
  argBytesWithinValueSizeLimit,
  notifyCollectionChange,
  replyWithBulkString,
} from '../collection-access.ts';
import { requireCountWithinReplyLimit } from '../collection-reads/random-entries.ts';
import { removeKey } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import { ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';
import { INTEGER_ONE_REPLY, type CommandTableRow } from '../table/row.ts';
import { newSet, openSet } from './set-access.ts';
import { replyMembers } from './smembers.ts';

const ADDITIONS: ArgumentBatchingSpec<SetCollection> = {
  first: 2,
  width: 1,
  run(call, first, end, set): number {
    let added = 0;
    for (let arg = first; arg < end; arg += 1) if (set.add(argBytesWithinValueSizeLimit(call, arg))) added += 1;
    return added;
  },
  finish(call, added, set): void {
    if (added > 0) notifyCollectionChange(call, 'sadd', 1, set.collection);
    call.reply.integer(added);
  },
};

/** A batch counts the members that the queue stores meanwhile. The last one flushes it, so the sum is exact. */
const QUEUED_ADDITIONS: ArgumentBatchingSpec<SetCollection> = {
  ...ADDITIONS,
  run(call, first, end, set): number {
    const { count } = set;
    for (let arg = first; arg < end; arg += 1) set.queueAdd(argBytesWithinValueSizeLimit(call, arg));
    if (end === call.args.count) set.map.flush();
    return set.count - count;
  },
};

const sadd: CommandTableRow = {
  name: 'sadd',
  writes: true,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['RW', 'insert'] }],
  since: '1.0.0',
  summary: 'Adds members to a set, and returns the number of new ones.',
  complexity: 'O(log N) per member',
  syntax: 'key member ...',
  run(call): void {
    const additions = argsFitOneBatch(call.args) ? ADDITIONS : QUEUED_ADDITIONS;
    runInArgumentBatches(call, additions, openSet(call, 1) ?? newSet(call, 1));
  },
};

const REMOVALS: ArgumentBatchingSpec<SetCollection> = {
  first: 2,
  width: 1,
  run(call, first, end, set): number {
    let removed = 0;
    for (let arg = first; arg < end; arg += 1) if (set.delete(argBytes(call, arg))) removed += 1;
    return removed;
  },
  finish(call, removed, set): void {
    if (removed > 0) finishRemoval(call, set, 'srem');
    call.reply.integer(removed);
  },
};

const srem: CommandTableRow = {
  ...sadd,
  name: 'srem',
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'delete'] }],
  summary: 'Removes members from a set, and returns their number.',
  run(call): void {
    const set = openSet(call, 1);
    if (set === undefined) call.reply.integer(0);
    else runInArgumentBatches(call, REMOVALS, set);
  },
};

const smove: CommandTableRow = {
  ...srem,
  name: 'smove',
  keySpecs: [{ flags: ['RW', 'access', 'delete'] }, { flags: ['RW', 'insert'], first: 2 }],
  summary: 'Moves a member from one set to another.',
  complexity: 'O(log N)',
  syntax: 'source:key destination:key member',
  replyIfChanged: INTEGER_ONE_REPLY,
  run(call): void {
    const { reply } = call;
    const member = argBytes(call, 3);
    const source = openSet(call, 1);
    if (source === undefined) return reply.integer(0);
    if (argBytes(call, 1).equals(argBytes(call, 2))) return reply.integer(source.has(member) ? 1 : 0);
    const existing = openSet(call, 2);
    if (!source.delete(member)) return reply.integer(0);
    finishRemoval(call, source, 'srem');
    const destination = existing ?? newSet(call, 2);
    if (destination.add(member)) notifyCollectionChange(call, 'sadd', 2, destination.collection);
    reply.integer(1);
  },
};

const spop: CommandTableRow = {
  ...srem,
  name: 'spop',
  keySpecs: [{ flags: ['RW', 'access', 'delete'] }],
  tips: ['nondeterministic_output'],
  summary: 'Removes and returns random members of a set.',
  syntax: 'key [count:integer]',
  ...timeSlicedCommandHandler(function* (call) {
    if (call.args.count > 3) return call.reply.error(SYNTAX_ERROR);
    if (call.args.count === 3) return yield* popMany(call);
    const set = openSet(call, 1);
    if (set === undefined) return call.reply.null();
    popMember(call, set);
    finishRemoval(call, set, 'spop');
  }),
};

function* popMany(call: Call): TimeSlicedSteps {
  const { reply } = call;
  const count = call.int64(2);
  if (count === undefined || count < 0) return reply.error('ERR value is out of range, must be positive');
  const set = openSet(call, 1);
  if (set === undefined || count === 0) return reply.set(0);
  if (count >= set.count) {
    yield* replyMembers(call, set);
    notifyKeyspaceEvent(call, 'spop', 1);
    if (removeKey(call, 1)) notifyKeyspaceEvent(call, 'del', 1);
    return;
  }
  requireCountWithinReplyLimit(Number(count));
  reply.set(Number(count));
  for (let popped = 1; popped <= count; popped += 1) {
    popMember(call, set);
    if (popped % ENTRIES_PER_YIELD === 0) yield;
  }
  notifyKeyspaceEvent(call, 'spop', 1);
}

function popMember({ reply, server }: Call, { map }: SetCollection): void {
  map.cursor.seekRank(Math.floor(server.random() * map.count));
  replyWithBulkString(reply, map.field());
  map.remove();
}

function finishRemoval(call: Call, set: SetCollection, event: 'srem' | 'spop'): void {
  notifyKeyspaceEvent(call, event, 1);
  deleteIfEmpty(call, 1, set.collection);
}

export const SADD_COMMANDS: readonly CommandTableRow[] = [sadd, srem, smove, spop];
