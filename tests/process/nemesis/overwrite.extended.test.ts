/**
 * Tests that a retried write does not undo a later one. A value is read and overwritten while the write that created it
 * is still unanswered, and a node involved in that write dies. A ring that failed to recognize the retry would restore
 * the old value over an acknowledged write.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { SimRandom } from '@torc/sim/random';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { NemesisClient } from '@torc/testkit/nemesis/client';
import { checkLinearizability } from '@torc/testkit/nemesis/linearizability-load';
import { KeyPairLinearizabilityHistory } from '@torc/testkit/nemesis/slot-history';

/** Five nodes, so that the node which receives a command need not be a replica of its key. */
const NODES = 5;
const KEYS = 32;
const MAX_ROUNDS = 25;
const LIMIT_MS = 60_000;
/** Shorter than the command deadline, so that the stalled node still retries its pending writes. */
const STALL_MS = 1500;
/**
 * How long the followers are suspended before a fault. This is too short for an election, but long enough for every
 * writer to send.
 */
const HOLD_MS = 120;
/**
 * Sets the clock of the receiving node, n1, five seconds ahead. By timestamps alone, its writes would then win over
 * later ones.
 */
const AHEAD = 'if (process.argv.includes("n1")) { const now = Date.now; Date.now = () => now() + 5000; }';

const random = new SimRandom('overwrite');
let slots = 0;

interface Cast {
  readonly leader: TorcProcess;
  readonly asked: TorcProcess;
  readonly other: TorcProcess;
  /** Histories for unused slots that `leader` leads, and of which `asked` has no replica. */
  readonly histories: readonly KeyPairLinearizabilityHistory[];
}

/** Injects a fault. Its `overwrite` callback resolves when every key has been overwritten, or after `STALL_MS`. */
type Fault = (cast: Cast, overwrite: () => Promise<unknown>) => Promise<void>;

const FAULTS: Readonly<Record<string, Fault>> = {
  'the coordinator is killed': async ({ asked }, overwrite) => {
    await Promise.all([asked.kill(), overwrite()]);
  },
  'the leader is killed': async ({ leader }, overwrite) => {
    await Promise.all([leader.kill(), overwrite()]);
  },
  'the leader is killed, and the coordinator notices late': async ({ leader, asked }, overwrite) => {
    process.kill(asked.pid, 'SIGSTOP');
    await Promise.all([leader.kill(), overwrite()]);
    process.kill(asked.pid, 'SIGCONT');
  },
};

/**
 * Chooses the nodes and slots for a round. Returns `undefined` if no node other than n1 leads enough suitable slots.
 */
async function castOf(ring: TorcRing): Promise<Cast | undefined> {
  const asked = ring.node(1);
  using client = await RawRespClient.connect(asked.port);
  const ranges = (await client.command('CLUSTER', 'SLOTS')) as [number, number, ...[Buffer, number][]][];
  const led = new Map(ring.nodes.slice(1).map((node): [TorcProcess, KeyPairLinearizabilityHistory[]] => [node, []]));
  for (let n = 0; n < 4 * NODES * KEYS; n += 1) {
    const history = new KeyPairLinearizabilityHistory(`overwrite${++slots}`);
    const slot = Number(await client.command('CLUSTER', 'KEYSLOT', history.keys[0]));
    const [, , ...replicas] = ranges.find(([from, to]) => from <= slot && slot <= to) ?? [];
    const ports = replicas.map(([, port]) => port);
    if (ports.includes(asked.port)) continue;
    for (const [leader, histories] of led) {
      if (leader.port !== ports[0] || histories.push(history) < KEYS) continue;
      return { leader, asked, other: ring.node(leader === ring.node(2) ? 3 : 2), histories };
    }
  }
  return undefined;
}

/** One key with its two writers. */
class Contest {
  acknowledged = 0;
  /** True if the second writer read and overwrote the value of the write that was pending at the fault. */
  isHit = false;
  readonly written: Promise<void>;
  readonly #history: KeyPairLinearizabilityHistory;
  #openValue: string | undefined;
  #isOver = false;

  constructor(history: KeyPairLinearizabilityHistory, port: number) {
    this.#history = history;
    this.written = this.#write(port);
  }

  async overwrite(port: number): Promise<void> {
    this.#isOver = true;
    const [key] = this.#history.keys;
    using client = new NemesisClient([port], random, true);
    const answered = (...words: readonly string[]): Promise<readonly unknown[]> =>
      until(words.join(' '), LIMIT_MS, async () => {
        const outcome = await this.#history.call(client, [words]);
        return outcome.kind === 'answered' ? outcome.results : undefined;
      });
    // Replies that had left before the fault have arrived by the time that another node answers.
    await client.ask(['PING']);
    const openValue = this.#openValue;
    const [seen] = await answered('GET', key);
    await answered('SET', key, 'second');
    this.isHit = seen === openValue;
  }

  async #write(port: number): Promise<void> {
    using client = new NemesisClient([port], random, true);
    for (let n = 0; !this.#isOver; n += 1) {
      this.#openValue = `first${n}`;
      const { kind } = await this.#history.call(client, [['SET', this.#history.keys[0], this.#openValue]]);
      if (kind === 'answered') {
        this.acknowledged += 1;
        this.#openValue = undefined;
      }
      await sleep(random.below(6));
    }
  }
}

/** Runs one round with the fault. Returns the number of keys whose pending write was read and overwritten. */
async function round(ring: TorcRing, fault: Fault): Promise<number> {
  const cast = await until('a node leads enough slots', LIMIT_MS, () => castOf(ring));
  const contests = cast.histories.map((history) => new Contest(history, cast.asked.port));
  let overwritten: Promise<unknown> | undefined;
  try {
    await until('all writers write', LIMIT_MS, () => contests.every(({ acknowledged }) => acknowledged >= 5));
  } finally {
    // The next write of each key reaches the followers' sockets, and cannot be committed or answered.
    const followers = ring.nodes.filter((node) => node !== cast.leader && node !== cast.asked);
    for (const { pid } of followers) process.kill(pid, 'SIGSTOP');
    await sleep(HOLD_MS);
    await fault(cast, () => {
      for (const { pid } of followers) process.kill(pid, 'SIGCONT');
      overwritten = Promise.all(contests.map((contest) => contest.overwrite(cast.other.port)));
      return Promise.race([overwritten, sleep(STALL_MS)]);
    });
  }
  await Promise.all([overwritten, ...contests.map(({ written }) => written)]);
  for (const node of ring.nodes) if (!node.isRunning && node.exitStatus === 'SIGKILL') await node.restart();
  for (let number = 1; number <= NODES; number += 1) await ring.waitForNodesUp(number, NODES);
  using reader = new NemesisClient(ring.ports, random, true);
  const disorders = await checkLinearizability(cast.histories, reader);
  assert.equal(
    disorders.length,
    0,
    [...disorders.map(({ text }) => text), ...(disorders[0]?.evidence ?? [])].join('\n'),
  );
  return contests.filter(({ isHit }) => isHit).length;
}

describe('a retried write does not undo a later write when', { skip: skipUnlessTorc }, () => {
  let ring: TorcRing;
  before(async () => {
    process.env['NODE_OPTIONS'] = `--import=data:text/javascript,${encodeURIComponent(AHEAD)}`;
    ring = await TorcRing.start({ nodes: NODES, layout: 'sharded' });
  });
  after(() => ring[Symbol.asyncDispose]());

  for (const [name, fault] of Object.entries(FAULTS)) {
    test(name, async (t) => {
      let hits = 0;
      for (let rounds = 0; hits < KEYS / 4; rounds += 1) {
        assert.ok(rounds < MAX_ROUNDS, 'too few faults met an attempt that was open and had taken effect');
        hits += await round(ring, fault);
      }
      t.diagnostic(`${hits} open attempts were read and overwritten`);
    });
  }
});
