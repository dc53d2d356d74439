/**
 * Checks that a command that is O(1) or O(log N) in Redis reads and logs few bytes, however large its key is. This
 * holds alone, in a pipeline and in a transaction. The bytes are counted, so a busy machine cannot fail the test.
 *
 * Each key is built once. A call that needs it unchanged gets a new node on a copy-on-write image of the disk, which
 * costs far less than copying the key and collecting the old pages.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from '@torc/commands/command';
import { StoredPages } from '@torc/node/store/collections/stored-pages';
import type { DiskImage } from '@torc/sim/disk/disk';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { PlainClient } from '../../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../../support/simulated-server/resp-world.ts';
import { CHEAP_CALLS, LARGE_FIELD_CALLS, REPLACING_CALLS } from './calls.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

/** The most for one call. The smallest subject has over 200 KiB. */
const MAX_READ_BYTES = 64 * KIB;
const MAX_LOGGED_BYTES = 24 * KIB;

const FORMS: Record<string, (call: string) => string[]> = {
  alone: (call) => [call],
  pipelined: (call) => [call, call, call],
  'in MULTI': (call) => ['MULTI', call, 'EXEC'],
};

interface Sizes {
  /** The number of elements in a collection. */
  readonly items: number;
  /** The node's limit on a value, which the large values nearly reach. */
  readonly valueBytes: number;
}

interface Subject {
  /** Returns the commands that create the key `k`. */
  readonly data: (items: number, value: string) => readonly string[];
  readonly calls?: readonly string[];
  /** Whether a call may read the whole value. */
  readonly isOneRecord?: boolean;
  /** The commands that write it again. `docs/using/data-types.md` lists them. */
  readonly rewriters?: readonly string[];
}

function forItems(items: number, start: string, argsOf: (item: number) => string, perCommand = 2000): string[] {
  return Array.from({ length: Math.ceil(items / perCommand) }, (_, part) => {
    const args = Array.from({ length: perCommand }, (__, n) => argsOf(part * perCommand + n + 1));
    return `${start} ${args.join(' ')}`;
  });
}

const SUBJECTS: Record<string, Subject> = {
  'a string in pages': { data: (_, value) => [`SET k ${value}`, 'APPEND k v'] },
  'a string that was only set': {
    data: (_, value) => [`SET k ${value}`],
    calls: [...CHEAP_CALLS.filter((call) => commandOf(call).isRead), ...REPLACING_CALLS],
    isOneRecord: true,
    rewriters: ['rename', 'renamenx'],
  },
  'a hash': { data: (items) => forItems(items, 'HSET k', (n) => `${n} ${n}`) },
  'a list': { data: (items) => forItems(items, 'RPUSH k', (n) => `${n}`.padEnd(n > 400 ? 10 : 0, '.')) },
  'a set': { data: (items) => forItems(items, 'SADD k', (n) => `${n} member:${n}`) },
  'a sorted set': { data: (items) => forItems(items, 'ZADD k', (n) => `${n} ${n}`) },
  'a sorted set with one score': {
    data: (items) => forItems(items, 'ZADD k', (n) => `0 ${n}`),
    calls: CHEAP_CALLS.filter((call) => /^Z\w*LEX/.test(call)),
  },
  'a stream': {
    data: (items) => [
      ...forItems(items, 'XADD k', (n) => `${n}-0 field value`, 1),
      'XGROUP CREATE k g 0',
      `XREADGROUP GROUP g c COUNT ${Math.min(items, 100_000)} STREAMS k >`,
    ],
  },
  'a hash with a large field': {
    data: (_, value) => [`HSET k 7 1 8 1 9 1 large ${value}`],
    calls: [...CHEAP_CALLS.filter((call) => /^H(?!SCAN|RAND)/.test(call)), ...LARGE_FIELD_CALLS],
  },
};

/** Declares one test for each kind of key. */
export function testCommandCosts(sizes: Sizes): void {
  for (const [name, subject] of Object.entries(SUBJECTS)) {
    test(`cheap calls read and log few bytes of ${name}`, () => check(subject, sizes));
  }
}

async function check(subject: Subject, { items, valueBytes }: Sizes): Promise<void> {
  const { data, calls = [...CHEAP_CALLS, ...REPLACING_CALLS], isOneRecord = false, rewriters = [] } = subject;
  let bench = await Bench.open(valueBytes);
  // The value leaves room for the calls that append.
  const image = await bench.build([...data(items, 'v'.repeat(valueBytes - 100)), 'SADD small 7']);
  const excesses: string[] = [];
  for (const [form, commandsOf] of Object.entries(FORMS)) {
    bench = await Bench.open(valueBytes, image);
    for (const call of calls) {
      if (form === 'in MULTI' && commandOf(call).skipsQueue === true) continue;
      if (REPLACING_CALLS.includes(call)) bench = await Bench.open(valueBytes, image);
      const { readBytes, loggedBytes } = await bench.measure(commandsOf(call));
      const count = form === 'pipelined' ? 3 : 1;
      const readsTooMuch = readBytes > count * MAX_READ_BYTES && !isOneRecord;
      const logsTooMuch = loggedBytes > count * MAX_LOGGED_BYTES && !rewriters.includes(commandOf(call).name);
      if (readsTooMuch || logsTooMuch) excesses.push(`${call}, ${form}: read ${readBytes}, logged ${loggedBytes}`);
      if (call.startsWith('WATCH')) await bench.measure(['UNWATCH']);
    }
  }
  assert.deepEqual(excesses, []);
  bench = await Bench.open(valueBytes, image);
  assert.ok((await bench.measure(['DUMP k'])).readBytes > 3 * MAX_READ_BYTES, 'a whole value exceeds the limit');
}

interface Cost {
  readBytes: number;
  loggedBytes: number;
}

class Bench {
  readonly #world: RespWorld;
  readonly #client: PlainClient;
  #cost: Cost = { readBytes: 0, loggedBytes: 0 };

  static async open(valueBytes: number, image?: DiskImage): Promise<Bench> {
    const engine = { memoryBytes: 1024 * MIB, memtableBytes: 128 * MIB };
    const disk = image === undefined ? {} : { image };
    return new Bench(await RespWorld.open({ engine, disk, valueBytes, hasLedger: false }));
  }

  private constructor(world: RespWorld) {
    const { engine } = world.node;
    const readRecord = engine.read.bind(engine);
    this.#world = world;
    this.#client = new PlainClient(world, 1024 * MIB);
    engine.beforeBatch(() => (this.#cost.loggedBytes += engine.openBytes));
    engine.read = (key, view) => {
      const isFound = readRecord(key, view);
      if (isFound) this.#cost.readBytes += view.end - view.start;
      return isFound;
    };
  }

  /** Runs the commands, and returns an image of the disk that has no log to replay. */
  async build(commands: readonly string[]): Promise<DiskImage> {
    const { disk, node, scheduler } = this.#world;
    await this.#run(commands);
    await scheduler.settle(node.flush());
    await scheduler.settle(node.engine.compact());
    return disk.snapshot();
  }

  async measure(commands: readonly string[]): Promise<Cost> {
    const cost = { readBytes: 0, loggedBytes: 0 };
    // oxlint-disable-next-line typescript/unbound-method -- it is called with `apply`
    const readPage = StoredPages.prototype.read;
    StoredPages.prototype.read = function (...args) {
      const { readBytes } = cost;
      const page = readPage.apply(this, args);
      // A page outside the memtable has also passed through `engine.read`, and must count only once.
      cost.readBytes = readBytes + (page?.length ?? 0);
      return page;
    };
    this.#cost = cost;
    try {
      await this.#run(commands);
    } finally {
      StoredPages.prototype.read = readPage;
    }
    return cost;
  }

  async #run(commands: readonly string[]): Promise<void> {
    const { replies } = this.#client;
    replies.length = 0;
    for (let at = 0; at < commands.length; at += 1000) this.#client.send(...commands.slice(at, at + 1000));
    assert.ok(await this.#world.scheduler.runUntil(() => replies.length === commands.length, 600_000));
    const failure = replies.find((reply) => /syntax error|wrong number|unknown|^OOM|^DAMAGED/.test(reply));
    assert.equal(failure, undefined, `${(commands[1] ?? commands[0])?.slice(0, 100)}: ${failure}`);
  }
}

export function commandOf(call: string): Command {
  const [name = '', subcommand] = call.split(' ');
  const command = COMMANDS.findByFullName(`${name}|${subcommand}`) ?? COMMANDS.findByName(name);
  assert.ok(command !== undefined, `${name} is not a command`);
  return command;
}
