/**
 * CLUSTER COUNTKEYSINSLOT and GETKEYSINSLOT. A slot's keys are stored contiguously, because keys are sorted by their
 * hash ring position, whose top bits are the slot.
 */
import { SLOT_COUNT } from '@torc/base/position';
import { NOT_AN_INTEGER } from '@torc/commands/args';
import type { Call } from '@torc/commands/call';
import { asyncCommand, eachKey } from '@torc/commands/keys/walk';
import { renderError, type ReplyRenderer } from '@torc/commands/render';
import { POSITIONS_PER_SLOT } from '@torc/commands/routing/slot-map';
import type { Subcommand } from '@torc/commands/table/row';
import { clampToSafe, type Int64 } from '@torc/commands/values/int64';
import type { ReplyValue } from '@torc/wire/resp/reply-buffer';

export const clusterCountkeysinslot: Subcommand = {
  summary: 'Counts the keys of a slot.',
  syntax: 'slot:integer',
  databases: (_args, db) => [db],
  ...asyncCommand((call) => keysOfSlot(call, MAX_KEYS, 'ERR Invalid slot', (keys) => keys.length)),
};

export const clusterGetkeysinslot: Subcommand = {
  tips: ['nondeterministic_output'],
  summary: 'Returns keys of a slot.',
  complexity: 'O(log(N))',
  syntax: 'slot:integer count:integer',
  databases: (_args, db) => [db],
  ...asyncCommand((call) => keysOfSlot(call, call.int64(3), 'ERR Invalid slot or number of keys', (keys) => keys)),
};

/** Limits on the number and total size of the keys collected for one reply. */
const MAX_KEYS = 1_000_000;
const MAX_BYTES: number = 64 * 1024 * 1024;

/** Collects a limited number of keys of the slot in argument 2. */
async function keysOfSlot(
  call: Call,
  maxKeys: Int64 | undefined,
  outOfRange: string,
  replyOf: (keys: Uint8Array[]) => ReplyValue,
): Promise<ReplyRenderer> {
  const slot = call.int64(2);
  if (slot === undefined || maxKeys === undefined) return renderError(NOT_AN_INTEGER);
  if (slot < 0 || slot >= SLOT_COUNT || maxKeys < 0) return renderError(outOfRange);
  const from = clampToSafe(slot) * POSITIONS_PER_SLOT;
  const wanted = Math.min(MAX_KEYS, clampToSafe(maxKeys));
  const found: Uint8Array[] = [];
  let foundBytes = 0;
  const failed = await eachKey(call, { from, to: from + POSITIONS_PER_SLOT - 1 }, (bytes, start, end) => {
    if (wanted > 0) found.push(bytes.slice(start, end));
    foundBytes += end - start;
    return found.length >= wanted || foundBytes >= MAX_BYTES;
  });
  return failed ?? ((reply) => reply.value(replyOf(found)));
}
