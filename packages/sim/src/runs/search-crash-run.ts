/**
 * Crashes a standalone node again and again at random disk operations, while it builds, uses and drops an index. Every
 * search must find exactly the documents that the node has, including the write just before it.
 */
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import type { PlantedBug } from '@torc/base/ports/probe';
import { composeNode } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from '@torc/node/options';
import { KeyReadResultView, ValueVersionToWrite } from '@torc/node/store/views';
import { problemOfRows } from '../checkers/index-rows.ts';
import { SimClock } from '../clock.ts';
import { SimulatedCrash } from '../crash.ts';
import { SimDisk } from '../disk/disk.ts';
import { CRASH_TIMINGS_IN_OPERATION } from '../disk/operations.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';
import { Scheduler } from '../scheduler.ts';
import { createEnginePorts } from './engine-setup.ts';

const CRASHES = 6;
const MAX_OPERATIONS_BEFORE_CRASH = 200;
const KEYS: readonly string[] = Array.from({ length: 30 }, (_, n) => `d${n % 3 === 0 ? '{tag}' : ''}${n}`);
const COLORS = ['red', 'tan', 'sky'];
const DEFINITION = 'ON JSONSTRING PREFIX 1 d SCHEMA $.color AS color TAG'.split(' ');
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

export function runSearchCrashes(seed: number, planted: readonly PlantedBug[] = []): Promise<readonly string[]> {
  return new SearchCrashRun(seed, planted).run();
}

class SearchCrashRun {
  readonly #random: SimRandom;
  readonly #scheduler = new Scheduler();
  readonly #probe: SimCoverageAndFaultProbe;
  #clock = new SimClock(this.#scheduler, { wallStartMs: 1_800_000_000_000 });
  #disk: SimDisk;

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
      let problem = await this.#search(node, random);
      await this.#scheduler.runFor(1000);
      problem ??= problemOfRows(node, 0);
      const operation = disk.operations + 1 + random.below(MAX_OPERATIONS_BEFORE_CRASH);
      disk.armCrash({ operation, moment: random.pick(CRASH_TIMINGS_IN_OPERATION) });
      try {
        while (problem === undefined) problem = await this.#step(node, random);
        return [`after ${round} crashes, ${problem}`];
      } catch (error) {
        if (!(error instanceof SimulatedCrash)) throw error;
      }
      this.#clock = new SimClock(this.#scheduler, { wallStartMs: clock.wallMs() });
      this.#disk = disk.restart('dropped', { clock: this.#clock });
    }
    return [];
  }

  async #step(node: TorcNode, random: SimRandom): Promise<string | undefined> {
    const [key, value] = [asciiBytes(random.pick(KEYS)), asciiBytes(`{"color":"${random.pick(COLORS)}"}`)];
    const next = new ValueVersionToWrite().value(value, 0, value.length, 0);
    node.withLoaded(() => node.keyspace.write(0, key, 0, key.length, random.chance(0.2) ? next.deletion() : next));
    const dice = random.below(60);
    if (dice === 0) await this.#settle(node.indexes.drop(() => true));
    else if (dice < 3) await this.#settle(node.flush());
    else if (dice < 8) node.engine.commitNow();
    else if (dice < 25) await this.#settle(node.engine.pause());
    else if (dice < 45) return this.#search(node, random);
    return undefined;
  }

  async #search(node: TorcNode, random: SimRandom): Promise<string | undefined> {
    if (node.indexes.find(0, 'i') === undefined)
      await this.#settle(node.indexes.create({ db: 0, name: 'i', id: 1 + random.uint32(), args: DEFINITION }, false));
    const color = random.pick(COLORS);
    const [indexId, args] = [node.indexes.find(0, 'i')?.id ?? 0, [`@color:{${color}}`, 'LIMIT', '0', '100']];
    const scope = { db: 0, positions: [{ from: 0, to: 0xffffffff }], check(): void {} };
    const task = { kind: 'scan', command: 'search', indexId, args, spareCount: 0, statistics: undefined } as const;
    const answer = await this.#settle(node.search.answer(scope, task));
    if (answer.kind === 'building') return undefined;
    const found = answer.kind === 'partial' ? answer.records.map(([name]) => String(name)).sort() : [answer.kind];
    const view = new KeyReadResultView();
    const stored = KEYS.filter((key) => {
      const isLive = node.withLoaded(() => node.keyspace.read(0, asciiBytes(key), 0, key.length, view));
      return isLive && latin1Text(view.bytes, view.valueStart, view.valueEnd).includes(color);
    });
    this.#probe.reached('judged: searches');
    return found.join() === stored.sort().join() ? undefined : `a search finds [${found.join()}] of [${stored.join()}]`;
  }

  #settle<T>(work: Promise<T>): Promise<T> {
    return this.#scheduler.settle(this.#disk.alive(work));
  }
}
