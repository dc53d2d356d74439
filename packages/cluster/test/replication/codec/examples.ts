/** The example messages of `docs/internals/protocols/leader-messages.md`, keyed by heading. */
import { asciiBytes } from '@torc/base/bytes';
import { packEntries } from '../../../src/replication/codec/entries.ts';
import type { Message } from '../../../src/replication/messages.ts';

const OLD = { placement: 3, count: 7, node: 2 };
const NEW = { placement: 3, count: 8, node: 1 };
const STREAM = { boot: 4, count: 2 };
const AT = { term: OLD, number: 1000 };

const NAME = { node: 5, boot: 1, count: 300 };

export const EXAMPLES: Readonly<Record<string, Message>> = {
  append: {
    type: 'append',
    stream: STREAM,
    number: 1001,
    committed: 1000,
    sentMs: 2500.5,
    stamp: 70_000,
    horizon: 50_000,
    left: [],
    entries: packEntries([
      { partition: 9, changes: asciiBytes('changes') },
      { partition: 10, changes: asciiBytes('more') },
    ]),
    requests: [{ partition: 9, id: NAME, reply: asciiBytes(':7') }],
    receipt: { stream: { boot: 3, count: 1 }, number: 77, echoMs: 62.5 },
    probes: [],
    pieces: [],
    catchUps: [
      {
        partition: 12,
        term: NEW,
        since: AT,
        changes: asciiBytes('lacked'),
        requests: [{ id: NAME, stamp: 69_000, reply: new Uint8Array(0) }],
        requestsSince: 60_000,
      },
    ],
    handOvers: [],
    settled: [],
  },
  ack: {
    type: 'ack',
    stream: STREAM,
    number: 1001,
    echoMs: 2500.5,
    condition: 0,
    rejected: [{ partition: 10, term: NEW }],
    inventories: [],
    offers: [],
  },
  ballot: {
    type: 'ballot',
    voteRequests: [9, 10, 12].map((partition) => ({
      partition,
      term: NEW,
      position: AT,
      isPreVote: false,
      released: undefined,
    })),
    votes: [
      {
        partition: 7,
        term: NEW,
        isPreVote: false,
        inventory: { state: 'whole', commit: AT, tail: asciiBytes('keys'), base: 0 },
      },
    ],
    refusals: [{ partition: 8, term: NEW, reason: 'lease', promised: OLD, placement: 3, waitMs: 62.5 }],
  },
  hints: {
    type: 'hints',
    keep: [],
    kept: [],
    give: [{ partition: 9, id: NAME, stamp: 69_500, changes: asciiBytes('record') }],
    taken: [{ id: { ...NAME, count: 299 }, at: AT }],
  },
};
