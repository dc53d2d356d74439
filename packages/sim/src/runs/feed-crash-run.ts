/**
 * Crashes a standalone node with a change feed again and again, at random disk operations. Each key is written once.
 * After each restart, the reader's cursor must be valid, and the feed must have named exactly the keys that exist.
 */
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import type { PlantedBug } from '@torc/base/ports/probe';
import { composeNode } from '@torc/node/compose';
import { type FeedCursor, pageOf } from '@torc/node/feed/feed-page';
import type { TorcNode } from '@torc/node/node';
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from '@torc/node/options';
import { ValueVersionToWrite } from '@torc/node/store/views';
import { SimClock } from '../clock.ts';
import { SimulatedCrash } from '../crash.ts';
import { SimDisk } from '../disk/disk.ts';
import { CRASH_TIMINGS_IN_OPERATION } from '../disk/operations.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';
import { Scheduler } from '../scheduler.ts';
import { createEnginePorts } from './engine-setup.ts';

const CRASHES = 8;
const MAX_OPERATIONS_BEFORE_CRASH = 80;
const SILENT = { durable(): void {}, refused(): void {}, stopped(): void {} };
const OPTIONS: NodeOptions = {
  ...DEFAULT_NODE_OPTIONS,
  engine: {
    ...DEFAULT_NODE_OPTIONS.engine,
    reserveBytes: 0,
    aheadBytes: 0,
    memtableBytes: 1 << 20,
    memoryBytes: 1 << 24,
  },
};

export function runFeedCrashes(seed: number, planted: readonly PlantedBug[] = []): Promise<readonly string[]> {
  return new FeedCrashRun(seed, planted).run();
}

class FeedCrashRun {
  readonly #random: SimRandom;
  readonly #scheduler = new Scheduler();
  readonly #probe: SimCoverageAndFaultProbe;
  readonly #named: string[] = [];
  #clock = new SimClock(this.#scheduler, { wallStartMs: 1_800_000_000_000 });
  #disk: SimDisk;
  #cursor: FeedCursor | undefined;
  #written = 0;

  constructor(seed: number, planted: readonly PlantedBug[]) {
    this.#random = new SimRandom(seed);
    this.#probe = new SimCoverageAndFaultProbe({ random: this.#random.fork('probe'), cruelty: 0.2, planted });
    this.#disk = new SimDisk({ clock: this.#clock, random: this.#random.fork('disk') });
  }

  async run(): Promise<readonly string[]> {
    for (let round = 0; round <= CRASHES; round += 1) {
      const [clock, disk, random] = [this.#clock, this.#disk, this.#random.fork(`round ${round}`)];
      disk.onCrash(() => clock.kill());
      const node = await this.#settle(
        composeNode(createEnginePorts({ clock, disk, probe: this.#probe, random }), SILENT, OPTIONS),
      );
      if (round === 0) await this.#settle(node.feeds.editAll(0, { action: 'start', keepSeconds: 3600 }));
      const problem = (await this.#read(node)) ?? (await this.#compare(node));
      if (problem !== undefined) return [`after ${round} crashes, ${problem}`];
      const operation = disk.operations + 1 + random.below(MAX_OPERATIONS_BEFORE_CRASH);
      disk.armCrash({ operation, moment: random.pick(CRASH_TIMINGS_IN_OPERATION) });
      try {
        for (;;) await this.#step(node, random);
      } catch (error) {
        if (!(error instanceof SimulatedCrash)) throw error;
      }
      this.#clock = new SimClock(this.#scheduler, { wallStartMs: clock.wallMs() });
      this.#disk = random.chance(0.3)
        ? disk.restartProcess({ clock: this.#clock })
        : disk.restart('dropped', { clock: this.#clock });
    }
    return [];
  }

  async #step(node: TorcNode, random: SimRandom): Promise<void> {
    const key = asciiBytes(`key${(this.#written += 1)}`);
    node.withLoaded(() =>
      node.keyspace.write(0, key, 0, key.length, new ValueVersionToWrite().value(key, 0, key.length, 0)),
    );
    const dice = random.below(20);
    if (dice === 0) await this.#settle(node.flush());
    else if (dice < 3) node.engine.commitNow();
    else if (dice < 10) await this.#settle(node.engine.pause());
    else if (dice < 14) await this.#read(node);
  }

  async #read(node: TorcNode): Promise<string | undefined> {
    const query = { after: this.#cursor?.places, prefix: new Uint8Array(0), maxKeys: Infinity, maxBytes: Infinity };
    const page = pageOf(0, this.#cursor, [await this.#settle(node.feeds.readAll(0, query))]);
    if (typeof page === 'string') return `the feed is ${page}`;
    this.#cursor = page.cursor;
    this.#named.push(...page.changes.map(({ key }) => latin1Text(key)));
    return undefined;
  }

  async #compare(node: TorcNode): Promise<string | undefined> {
    const stored: string[] = [];
    const walk = node.keys(0, { from: 0, to: 0xffffffff, maxKeys: Infinity }, ({ bytes, start, end }) => {
      stored.push(latin1Text(bytes.subarray(start, end)));
      return false;
    });
    await this.#settle(Promise.resolve(walk));
    if (stored.sort().join() === this.#named.toSorted().join()) return undefined;
    return `the node has ${stored.length} keys, but the feed has named ${this.#named.length}`;
  }

  #settle<T>(work: Promise<T>): Promise<T> {
    return this.#scheduler.settle(this.#disk.alive(work));
  }
}
