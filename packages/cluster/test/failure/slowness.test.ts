import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ThreadWaits } from '@torc/base/ports/clock';
import {
  type ComparedMember,
  SlownessJudge,
  type SlownessReport,
  type SlownessWindow,
} from '../../src/failure/slowness.ts';
import { decodeGossip, encodeGossip } from '../../src/gossip/codec.ts';
import { initialGossipEntry } from '../../src/gossip/entries.ts';

type Changes = Partial<Omit<SlownessWindow, 'waits'> & ThreadWaits>;

const SYNC = { ms: 1, bytes: 100, isConfirmed: false, isDiskBusy: false };
const STARVED = { runningMs: 100, processCpuMs: 100, runQueueMs: 800 };

function windowOf(changes: Changes): SlownessWindow {
  const cpu = { runningMs: 50, processCpuMs: 50, runQueueMs: 5, cpuPool: 1, cpuQuotaPercent: 0 };
  const waits = { ...cpu, pausedMs: 0, longestLagMs: 1, ...changes };
  return {
    elapsedMs: 1000,
    loggedBytes: 0,
    fastestSync: SYNC,
    fastestRoundTripMs: 1,
    lateAnswers: [],
    ...changes,
    waits,
  };
}

function peer(changes: Partial<SlownessReport> = {}, isInSameDc = true): ComparedMember {
  const delays = { disk: 2, paused: 0, cpu: 20, network: 2, loss: 2 };
  return { report: { delays, cpuPool: 2, cpuQuotaPercent: 0, ...changes }, isInSameDc };
}

class Member {
  readonly #judge = new SlownessJudge();
  #nowMs = 0;

  /** Returns the report after this many equal seconds. */
  run(seconds: number, changes: Changes, others = [peer(), peer()]): SlownessReport {
    const report = this.#judge.judge(windowOf(changes), others, (this.#nowMs += 1000));
    return seconds > 1 ? this.run(seconds - 1, changes, others) : report;
  }
}

const both = (...args: Parameters<typeof peer>): ComparedMember[] => [peer(...args), peer(...args)];
const slowDisk = { fastestSync: { ...SYNC, ms: 100 } };
const late = (delaysMs: number[], bytes = 1000): Changes => ({ lateAnswers: delaysMs.map((ms) => ({ ms, bytes })) });
const slowDiskPeer = peer({ delays: { disk: 90 } });

const CASES: readonly (readonly [string, string | undefined, Changes, ComparedMember[]?])[] = [
  ['pauses', 'paused', { pausedMs: 300 }],
  ['pauses that all members have', undefined, { pausedMs: 800 }, both({ delays: { paused: 30 } })],
  ['a noisy neighbour', 'cpu', STARVED],
  ['cores that all members share', undefined, STARVED, both({ cpuPool: 1 })],
  ['its own threads on its only core', undefined, { runningMs: 400, processCpuMs: 1000, runQueueMs: 600 }],
  ['short waits of an idle process', undefined, { runningMs: 10, processCpuMs: 10, runQueueMs: 100 }],
  ['a quota that only it has', 'cpu', { ...STARVED, cpuQuotaPercent: 10 }],
  ['a smaller quota', 'cpu', { ...STARVED, cpuQuotaPercent: 10 }, both({ cpuQuotaPercent: 20 })],
  [
    'the quota of all members',
    undefined,
    { ...STARVED, pausedMs: 500, cpuQuotaPercent: 10 },
    both({ cpuQuotaPercent: 10 }),
  ],
  ['slow syncs', 'disk', slowDisk],
  [
    'slow syncs on the event loop',
    'disk',
    { fastestSync: { ...SYNC, ms: 100, isConfirmed: true }, longestLagMs: 100, pausedMs: 900 },
  ],
  ['syncs behind long turns', undefined, { ...slowDisk, longestLagMs: 90 }],
  ['syncs of large values', undefined, { fastestSync: { ...SYNC, ms: 300, bytes: 16 << 20 } }],
  ['syncs during a compaction', undefined, { fastestSync: { ...SYNC, ms: 120, isDiskBusy: true } }],
  ['slow syncs, like one of two others', 'disk', slowDisk, [peer(), slowDiskPeer]],
  ['slow syncs, like two of four others', undefined, slowDisk, [...both(), slowDiskPeer, slowDiskPeer]],
  ['slow syncs while no other member writes', undefined, slowDisk, both({ delays: {} })],
  ['slow round trips', 'network', { fastestRoundTripMs: 50 }],
  ['round trips behind long turns', undefined, { fastestRoundTripMs: 150, longestLagMs: 100 }],
  ['slower round trips than another data centre', undefined, { fastestRoundTripMs: 50 }, both({}, false)],
  ['late answers on both links', 'loss', late([200, 600])],
  ['late answers from other data centres', 'loss', late([200, 600]), both({}, false)],
  ['late answers on one of two links', undefined, late([0, 600])],
  ['late answers on two of four links', undefined, late([0, 600, 0, 600])],
  ['late answers behind its own traffic', undefined, late([900, 900], 1_000_000)],
  ['late answers behind long turns', undefined, { ...late([300, 300]), longestLagMs: 150 }],
  ['late answers that all members get', undefined, late([600, 600]), both({ delays: { loss: 200 } })],
];

for (const [name, cause, changes, others] of CASES) {
  test(`a member with ${name} is ${cause === undefined ? 'not slow' : `slow: ${cause}`}`, () => {
    const member = new Member();
    assert.equal(member.run(3, changes, others).verdict, undefined);
    assert.equal(member.run(1, changes, others).verdict?.cause, cause);
  });
}

test('a delay of over half the minimum keeps a member slow, but does not make it slow', () => {
  const [member, borderline] = [new Member(), { fastestSync: { ...SYNC, ms: 30 } }];
  assert.equal(member.run(20, borderline).verdict, undefined);
  member.run(4, slowDisk);
  assert.equal(member.run(60, borderline).verdict?.isRecovering, false);
});

test('the probation doubles with each relapse up to a limit, and is short again after a long time in health', () => {
  const member = new Member();
  const probationSeconds = (): number => {
    member.run(4, slowDisk);
    let seconds = 0;
    for (let { verdict } = member.run(1, {}); verdict !== undefined; { verdict } = member.run(1, {}))
      if (verdict.isRecovering) seconds += 1;
    return seconds + 1;
  };
  assert.deepEqual(Array.from({ length: 8 }, probationSeconds), [10, 20, 40, 80, 160, 320, 640, 640]);
  member.run(600, {});
  assert.equal(probationSeconds(), 10);
});

test('slow round trips count as loss only if some recent ones were fast', () => {
  const [member, delayed] = [new Member(), { ...late([400, 400]), fastestRoundTripMs: 200 }];
  assert.equal(member.run(4, delayed).verdict?.cause, 'network');
  assert.equal(member.run(1, late([400, 400])).verdict?.cause, 'loss');
});

test('gossip carries the reports of healthy, slow and recovering members', () => {
  const [member, entry] = [new Member(), initialGossipEntry(1)];
  for (const slowness of [member.run(1, {}), member.run(4, slowDisk), member.run(6, {}), member.run(4, late([200]))]) {
    const message = { type: 'ping', third: 0, entries: [{ ...entry, facts: { ...entry.facts, slowness } }] } as const;
    assert.deepEqual(decodeGossip(encodeGossip(message)), message);
  }
});
