/** DEL, UNLINK, EXISTS, TOUCH and TYPE. */
import { TYPE_NAMES } from '@torc/base/record/value-type';
import { type ArgumentBatchingSpec, runInArgumentBatches } from '../argument-batches.ts';
import type { Call } from '../call.ts';
import { deleteKey, inspectKey, touchKey } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { INTEGER_ONE_REPLY, type CommandTableRow } from '../table/row.ts';

const DELETIONS: ArgumentBatchingSpec = { first: 1, width: 1, run: deleteKeys, finish: replyCount };
const LOOKUPS: ArgumentBatchingSpec = { first: 1, width: 1, run: countKeys, finish: replyCount };
const TOUCHES: ArgumentBatchingSpec = { ...LOOKUPS, run: touchKeys };

function deleteKeys(call: Call, first: number, end: number): number {
  let removed = 0;
  for (let at = first; at < end; at += 1) {
    if (!deleteKey(call, at)) continue;
    removed += 1;
    notifyKeyspaceEvent(call, 'del', at);
  }
  return removed;
}

function countKeys(call: Call, first: number, end: number): number {
  let found = 0;
  for (let at = first; at < end; at += 1) if (inspectKey(call, at)) found += 1;
  return found;
}

function touchKeys(call: Call, first: number, end: number): number {
  for (let at = first; at < end; at += 1) touchKey(call, at);
  return countKeys(call, first, end);
}

function replyCount({ reply }: Call, count: number): void {
  reply.integer(count);
}

const del: CommandTableRow = {
  name: 'del',
  writes: true,
  keySpecs: [{ flags: ['RM', 'delete'], last: -1 }],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  since: '1.0.0',
  summary: 'Deletes keys and returns how many existed.',
  complexity: 'O(N)',
  syntax: 'key ...',
  isHintable: true,
  isSeparable: true,
  acrossSlots: 'sum',
  replyIfChanged: (args) => (args.count === 2 ? INTEGER_ONE_REPLY : undefined),
  run: (call) => runInArgumentBatches(call, DELETIONS, undefined),
};

const unlink: CommandTableRow = {
  ...del,
  name: 'unlink',
  flags: ['fast'],
  since: '4.0.0',
  summary: 'Deletes keys, as DEL does.',
  complexity: 'O(1)',
};

const exists: CommandTableRow = {
  name: 'exists',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO'], last: -1 }],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  since: '1.0.0',
  summary: 'Counts the given keys that exist; a key named twice counts twice.',
  complexity: 'O(N)',
  syntax: 'key ...',
  acrossSlots: 'sum',
  run: (call) => runInArgumentBatches(call, LOOKUPS, undefined),
};

const touch: CommandTableRow = {
  ...exists,
  name: 'touch',
  since: '3.2.1',
  summary: 'Counts the given keys that exist, and makes them less likely to be evicted.',
  run: (call) => runInArgumentBatches(call, TOUCHES, undefined),
};

const type: CommandTableRow = {
  name: 'type',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO'] }],
  since: '1.0.0',
  summary: 'Returns the type of a key, or `none` if it does not exist.',
  syntax: 'key',
  run(call): void {
    call.reply.status(inspectKey(call, 1) ? TYPE_NAMES[call.view.type] : 'none');
  },
};

export const DEL_COMMANDS: readonly CommandTableRow[] = [del, unlink, exists, touch, type];
