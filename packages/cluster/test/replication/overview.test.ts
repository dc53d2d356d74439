/** Tests the counts of partitions that a node leads, follows or has no leader for. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CommitTracker } from '../../src/replication/leader/commits.ts';
import { LeaderState } from '../../src/replication/leader/leader-state.ts';
import { OutgoingStreams } from '../../src/replication/leader/streams.ts';
import { replicationOverviewOf } from '../../src/replication/overview.ts';
import { Backlog } from '../../src/replication/backlog.ts';
import { ZERO_POSITION } from '../../src/replication/position.ts';
import { Replica } from '../../src/replication/replica.ts';

const TERM = { placement: 1, count: 1, node: 1 };
const INVENTORY = { state: 'whole', commit: ZERO_POSITION, tail: new Uint8Array(0), base: 0 } as const;

function replicaOf(partition: number): Replica {
  return new Replica(
    partition,
    { number: 1, replicas: [1, 2, 3].map((node) => ({ node, counts: true })) },
    0,
    new Backlog({ copyKeys: () => 0 }, ZERO_POSITION),
  );
}

/** Builds a replica that this node leads, with only the followers in `caughtUp` caught up. */
function ledWith(partition: number, serves: boolean, ...caughtUp: readonly number[]): Replica {
  const replica = replicaOf(partition);
  const state = new LeaderState(replica, TERM, 1, 0);
  state.serves = serves;
  replica.promised = TERM;
  replica.copy = { ...replica.copy, state: 'whole', at: { term: TERM, number: 1 } };
  replica.role = { kind: 'candidate', term: TERM, votes: new Map(), dueMs: 0 };
  replica.role = { kind: 'leader', state };
  const streams = caughtUp.map((to) => new OutgoingStreams().open(to, { boot: 1, count: to }));
  for (const stream of streams) {
    stream.setProgress(partition, { phase: 'catching-up', inventory: INVENTORY });
    stream.setProgress(partition, { phase: 'replicating', number: 1 });
    stream.ack(1, 0);
  }
  new CommitTracker().regroup(state, streams, 1);
  state.noteAbsences(1);
  state.writes = 10;
  state.touched = 5;
  return replica;
}

test('the overview counts a partition as leaderless until its leader serves, and lists lagging followers', () => {
  const replicas = [ledWith(1, true, 2, 3), ledWith(2, true, 2), ledWith(3, false), replicaOf(4)];
  const ownStream = { from: 1, name: { boot: 1, count: 0 }, number: 6, committed: 0, horizon: 0 };
  const overview = replicationOverviewOf({ ownStream, replicas: new Map(replicas.map((one) => [one.partition, one])) });
  assert.deepEqual(overview, {
    leads: 2,
    follows: 0,
    leaderless: 2,
    behind: new Map([
      [3, 2],
      [2, 1],
    ]),
    missed: new Map([
      [3, 20],
      [2, 10],
    ]),
    appends: { last: 6, replicated: 1 },
  });
});
