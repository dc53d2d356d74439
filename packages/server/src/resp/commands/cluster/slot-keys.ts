/** The keys of one slot, for CLUSTER COUNTKEYSINSLOT and GETKEYSINSLOT: they stand together, since the slot is on top. */
import { positionOf, SLOT_COUNT } from '@torc/base/position';
import type { RingApi } from '@torc/node/api/ring-api';
import { NOT_AN_INTEGER } from '../../command.ts';
import { clampToSafe, type Int64 } from '../../values/int64.ts';
import { answerError, failure } from '../../ring/outcomes.ts';
import type { Render } from '../../ring/parked-replies.ts';
import { walkKeys } from '../../ring/walk-keys.ts';
import type { Session } from '../../session.ts';
import type { Row } from '../../table/row.ts';

export const clusterCountkeysinslot: Row = {
  name: 'cluster|countkeysinslot',
  arity: 3,
  flags: ['stale'],
  since: '3.0.0',
  summary: 'Answers how many keys a slot has.',
  syntax: 'slot:integer',
  begin: (session) => keysOfSlot(session, Number.MAX_SAFE_INTEGER, 'ERR Invalid slot'),
  run(session): void {
    const { reply } = session;
    const found = session.brought as readonly Uint8Array[] | string;
    if (typeof found === 'string') return reply.error(found);
    reply.integer(found.length);
  },
  comesAfterAll: true,
  onRing: (session, ring) =>
    keysOfSlotThere(session, ring, Number.MAX_SAFE_INTEGER, 'ERR Invalid slot', ({ length }) => (reply) => {
      reply.integer(length);
    }),
};

export const clusterGetkeysinslot: Row = {
  name: 'cluster|getkeysinslot',
  arity: 4,
  flags: ['stale'],
  tips: ['nondeterministic_output'],
  since: '3.0.0',
  summary: 'Answers keys of a slot.',
  complexity: 'O(log(N))',
  syntax: 'slot:integer count:integer',
  begin: (session) => keysOfSlot(session, session.int64(3), 'ERR Invalid slot or number of keys'),
  run(session): void {
    const { reply } = session;
    const found = session.brought as readonly Uint8Array[] | string;
    if (typeof found === 'string') return reply.error(found);
    reply.array(found.length);
    for (const key of found) reply.bulk(key, 0, key.length);
  },
  comesAfterAll: true,
  onRing: (session, ring) =>
    keysOfSlotThere(session, ring, session.int64(3), 'ERR Invalid slot or number of keys', (keys) => (reply) => {
      reply.array(keys.length);
      for (const key of keys) reply.bulk(key, 0, key.length);
    }),
};

const POSITIONS_PER_SLOT: number = 2 ** 18;

/** No answer has more keys, nor is made of more bytes of them. */
const MOST_KEYS = 1_000_000;
const MOST_BYTES: number = 64 * 1024 * 1024;

/**
 * Copies of the keys of the slot that argument 2 names, at most `most`; what is wrong with the question, as a
 * string: `wrong`, when it is a number out of range.
 */
async function keysOfSlot(
  session: Session,
  most: Int64 | undefined,
  wrong: string,
): Promise<readonly Uint8Array[] | string> {
  const asked = parse(session, most, wrong);
  if (typeof asked === 'string') return asked;
  const { from, to, wanted } = asked;
  const found: Uint8Array[] = [];
  if (wanted === 0) return found;
  const range = { from, to, most: Infinity };
  let foundBytes = 0;
  await session.node.keys(session.db, range, ({ bytes, start, end }) => {
    found.push(bytes.slice(start, end));
    foundBytes += end - start;
    return found.length >= wanted || foundBytes >= MOST_BYTES;
  });
  return found;
}

/** The same on a ring: `done` makes the reply of the keys. */
async function keysOfSlotThere(
  session: Session,
  ring: RingApi,
  most: Int64 | undefined,
  wrong: string,
  done: (keys: readonly Uint8Array[]) => Render,
): Promise<Render> {
  const asked = parse(session, most, wrong);
  if (typeof asked === 'string') return answerError(asked);
  const { from, to, wanted } = asked;
  const found: Uint8Array[] = [];
  let foundBytes = 0;
  const take = (keys: readonly Uint8Array[]): boolean => {
    for (const key of keys) {
      if (found.length >= wanted || foundBytes >= MOST_BYTES || positionOf(key, 0, key.length) > to) return true;
      found.push(key);
      foundBytes += key.length;
    }
    return false;
  };
  const failed = await walkKeys(session, ring, { db: session.db, from, take });
  return failed === undefined ? done(found) : failure(failed);
}

interface Asked {
  /** Positions, both included. */
  readonly from: number;
  readonly to: number;
  readonly wanted: number;
}

function parse(session: Session, most: Int64 | undefined, wrong: string): Asked | string {
  const slot = session.int64(2);
  if (slot === undefined || most === undefined) return NOT_AN_INTEGER;
  if (slot < 0 || slot >= SLOT_COUNT || most < 0) return wrong;
  const from = clampToSafe(slot) * POSITIONS_PER_SLOT;
  return { from, to: from + POSITIONS_PER_SLOT - 1, wanted: Math.min(MOST_KEYS, clampToSafe(most)) };
}
