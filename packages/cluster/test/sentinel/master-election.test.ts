/** The rules of the election that a simulated ring rarely reaches. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { oneVoteEach } from '../../src/quorum/ring-majority.ts';
import { type ElectionView, MasterElection, type MasterReport } from '../../src/sentinel/master-election.ts';

const ALL = [1, 2, 3];
const VIEW: ElectionView = {
  members: ALL,
  votes: oneVoteEach(ALL),
  reachable: new Set(ALL),
  fitness: 'in-service',
  wallMs: 0,
};
const REPORT: MasterReport = { sequence: 1, epoch: 5, master: 1, fitness: 'in-service', vote: 0 };

/** The report of member 2 after it has received these reports. */
function reportAfter(
  view: Partial<ElectionView>,
  ...reports: readonly (readonly [from: number, Partial<MasterReport>, bootId?: number])[]
): MasterReport {
  const election = new MasterElection(2);
  for (const [from, report, bootId = 0] of reports) election.receive(from, bootId, { ...REPORT, ...report });
  election.update({ ...VIEW, ...view });
  return election.report;
}

test('a member votes only against a master that is less fit than another member', () => {
  assert.equal(reportAfter({}, [1, { fitness: 'forwarding' }]).vote, 2);
  assert.equal(reportAfter({ fitness: 'forwarding' }, [1, { fitness: 'forwarding' }]).vote, 0);
});

test('a vote against an earlier master does not count', () => {
  assert.equal(reportAfter({}, [1, { fitness: 'maintenance' }], [3, { epoch: 4, vote: 2 }]).master, 1);
  assert.equal(reportAfter({}, [1, { fitness: 'maintenance' }], [3, { vote: 2 }]).master, 2);
});

test('an overtaken report is ignored, but the first one after a restart is not', () => {
  assert.equal(reportAfter({}, [3, { sequence: 9 }], [3, { vote: 2 }]).master, 1);
  assert.equal(reportAfter({}, [3, { sequence: 9 }], [3, { vote: 2 }, 1]).master, 2);
});

test('of two winners of one epoch, the same prevails in either order', () => {
  assert.equal(reportAfter({}, [1, {}], [3, { master: 3 }]).master, 3);
  assert.equal(reportAfter({}, [3, { master: 3 }], [1, {}]).master, 3);
});

test('a new epoch is the current time, but increases even if the clock is behind', () => {
  assert.equal(reportAfter({ wallMs: 100 }, [3, { vote: 2 }]).epoch, 100);
  assert.equal(reportAfter({ wallMs: 1 }, [3, { vote: 2 }]).epoch, 6);
});

test('a majority is counted in votes, not in members', () => {
  assert.equal(reportAfter({ reachable: new Set([2]) }).fitness, 'unavailable');
  assert.equal(reportAfter({ reachable: new Set([2]), votes: new Map(VIEW.votes).set(2, 3) }).master, 2);
});
