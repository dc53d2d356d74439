/**
 * CLUSTER COUNTKEYSINSLOT and GETKEYSINSLOT. A slot's keys are stored contiguously, because keys are sorted by their
 * hash ring position, whose top bits are the slot.
 */
import type { EagerSteps } from '@torc/base/eager';
import { SLOT_COUNT } from '@torc/base/position';
import type { ReplyValue } from '@torc/wire/resp/reply-buffer';
import { NOT_AN_INTEGER } from '../../args.ts';
import type { Call } from '../../call.ts';
import { collectAclReadableKeys, defineEagerCommandHandlers } from '../../keys/walk.ts';
import { renderError, type ReplyRenderer } from '../../render.ts';
import { RING_POSITIONS_PER_SLOT } from '../../routing/slot-map.ts';
import type { Subcommand } from '../../table/row.ts';
import { clampToSafeInteger, type Int64 } from '../../values/int64.ts';

export const clusterCountkeysinslot: Subcommand = {
  summary: 'Counts the keys of a slot.',
  syntax: 'slot:integer',
  timesAsyncWork: true,
  databases: (_args, db) => [db],
  ...defineEagerCommandHandlers((call) => keysOfSlot(call, MAX_KEYS, 'ERR Invalid slot', (keys) => keys.length)),
};

export const clusterGetkeysinslot: Subcommand = {
  tips: ['nondeterministic_output'],
  summary: 'Returns keys of a slot.',
  complexity: 'O(log(N))',
  syntax: 'slot:integer count:integer',
  timesAsyncWork: true,
  databases: (_args, db) => [db],
  ...defineEagerCommandHandlers((call) =>
    keysOfSlot(call, call.int64(3), 'ERR Invalid slot or number of keys', (keys) => keys),
  ),
};

/** Limits on the number and total size of the keys collected for one reply. */
const MAX_KEYS = 1_000_000;
const MAX_BYTES: number = 64 * 1024 * 1024;

/** Collects a limited number of keys of the slot in argument 2. */
function* keysOfSlot(
  call: Call,
  maxKeys: Int64 | undefined,
  outOfRange: string,
  replyOf: (keys: Uint8Array[]) => ReplyValue,
): EagerSteps<ReplyRenderer> {
  const slot = call.int64(2);
  if (slot === undefined || maxKeys === undefined) return renderError(NOT_AN_INTEGER);
  if (slot < 0 || slot >= SLOT_COUNT || maxKeys < 0) return renderError(outOfRange);
  const from = clampToSafeInteger(slot) * RING_POSITIONS_PER_SLOT;
  const wanted = Math.min(MAX_KEYS, clampToSafeInteger(maxKeys));
  let found: Uint8Array[] = [];
  let foundBytes = 0;
  const failed = yield* collectAclReadableKeys(
    call,
    { from, to: from + RING_POSITIONS_PER_SLOT - 1, ignoresKeyScope: true },
    {
      add(bytes, start, end) {
        if (wanted > 0) found.push(bytes.slice(start, end));
        foundBytes += end - start;
        return found.length >= wanted || foundBytes >= MAX_BYTES;
      },
      reset() {
        [found, foundBytes] = [[], 0];
      },
    },
  );
  return failed ?? ((reply) => reply.value(replyOf(found)));
}
