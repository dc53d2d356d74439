/**
 * A command that is O(1) or O(log N) in Redis reads and logs few bytes, however large its key is. This holds alone, in
 * a pipeline and in a transaction. The bytes are counted, so a busy machine cannot fail the test.
 *
 * `TORC_WORK_ITEMS` sets the size of the collections. With 1048576, strings also have their maximum size.
 */
import assert from 'node:assert/strict';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import type { Command } from '@torc/commands/command';
import { StoredPages } from '@torc/node/store/collections/stored-pages';
import { COMMANDS } from '../../../src/admin/server-commands.ts';
import { PlainClient } from '../plain-client.ts';
import { RespWorld } from '../resp-world.ts';
import { CHEAP_CALLS, LARGE_FIELD_CALLS, REPLACING_CALLS, WHOLE_VALUE_COMMANDS } from './calls.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const ITEMS = Number(process.env['TORC_WORK_ITEMS'] ?? 20_000);
const VALUE_BYTES = ITEMS < 1_000_000 ? MIB : 16 * MIB;
/** It leaves room for the calls that append. */
const VALUE = 'v'.repeat(VALUE_BYTES - 100);

/** The most for one call. The smallest subject has over 200 KiB. */
const MAX_READ_BYTES = 64 * KIB;
const MAX_LOGGED_BYTES = 24 * KIB;

const FORMS: Record<string, (call: string) => string[]> = {
  alone: (call) => [call],
  pipelined: (call) => [call, call, call],
  'in MULTI': (call) => ['MULTI', call, 'EXEC'],
};

interface Subject {
  /** The commands that create the key `k`. */
  readonly data: readonly string[];
  readonly calls?: readonly string[];
  /** Whether a call may read the whole value. */
  readonly isOneRecord?: boolean;
  /** The commands that write it again. `docs/using/data-types.md` lists them. */
  readonly rewriters?: readonly string[];
}

function forItems(start: string, argsOf: (item: number) => string, perCommand = 2000): string[] {
  return Array.from({ length: Math.ceil(ITEMS / perCommand) }, (_, part) => {
    const items = Array.from({ length: perCommand }, (__, n) => argsOf(part * perCommand + n + 1));
    return `${start} ${items.join(' ')}`;
  });
}

const SUBJECTS: Record<string, Subject> = {
  'a string in pages': { data: [`SET k ${VALUE}`, 'APPEND k v'] },
  'a string that was only set': {
    data: [`SET k ${VALUE}`],
    calls: [...CHEAP_CALLS.filter((call) => commandOf(call).isRead), ...REPLACING_CALLS],
    isOneRecord: true,
    rewriters: ['rename', 'renamenx'],
  },
  'a hash': { data: forItems('HSET k', (n) => `${n} ${n}`) },
  'a list': { data: forItems('RPUSH k', (n) => `${n}`.padEnd(n > 400 ? 10 : 0, '.')) },
  'a set': { data: forItems('SADD k', (n) => `${n} member:${n}`) },
  'a sorted set': { data: forItems('ZADD k', (n) => `${n} ${n}`) },
  'a stream': {
    data: [
      ...forItems('XADD k', (n) => `${n}-0 field value`, 1),
      'XGROUP CREATE k g 0',
      `XREADGROUP GROUP g c COUNT ${Math.min(ITEMS, 100_000)} STREAMS k >`,
    ],
  },
  'a hash with a large field': {
    data: [`HSET k 7 1 8 1 9 1 large ${VALUE}`],
    calls: [...CHEAP_CALLS.filter((call) => /^H(?!SCAN|RAND)/.test(call)), ...LARGE_FIELD_CALLS],
  },
};

test('every command with a key has a call, or is listed as working on whole values', () => {
  const called = [...CHEAP_CALLS, ...REPLACING_CALLS].map((call) => commandOf(call).name);
  const all = COMMANDS.rows.flatMap((row) => row.subcommands ?? [row]).filter(({ keySpecs }) => keySpecs.length > 0);
  assert.deepEqual(
    [...new Set([...called, ...WHOLE_VALUE_COMMANDS])].toSorted(),
    all.map(({ name }) => name).toSorted(),
  );
});

for (const [name, subject] of Object.entries(SUBJECTS)) {
  test(`cheap calls read and log few bytes of ${name}`, async (context) => {
    const bench = await Bench.open(context);
    const { data, calls = [...CHEAP_CALLS, ...REPLACING_CALLS], isOneRecord = false, rewriters = [] } = subject;
    const restore = ['DEL k {k}out out small', 'COPY original k', 'SADD small 7'];
    await bench.run([...data, 'RENAME k original', ...restore]);
    const excesses: string[] = [];
    for (const [form, commandsOf] of Object.entries(FORMS)) {
      for (const call of calls) {
        if (form === 'in MULTI' && commandOf(call).skipsQueue === true) continue;
        const { readBytes, loggedBytes } = await bench.run(commandsOf(call));
        const count = form === 'pipelined' ? 3 : 1;
        const readsTooMuch = readBytes > count * MAX_READ_BYTES && !isOneRecord;
        const logsTooMuch = loggedBytes > count * MAX_LOGGED_BYTES && !rewriters.includes(commandOf(call).name);
        if (readsTooMuch || logsTooMuch) excesses.push(`${call}, ${form}: read ${readBytes}, logged ${loggedBytes}`);
        if (REPLACING_CALLS.includes(call)) await bench.runAndSettle(restore);
        else if (call.startsWith('WATCH')) await bench.run(['UNWATCH']);
      }
    }
    assert.deepEqual(excesses, []);
    await bench.run(restore);
    assert.ok((await bench.run(['DUMP k'])).readBytes > 3 * MAX_READ_BYTES, 'a whole value exceeds the limit');
  });
}

interface Cost {
  readBytes: number;
  loggedBytes: number;
}

class Bench {
  readonly #world: RespWorld;
  readonly #client: PlainClient;
  #cost: Cost = { readBytes: 0, loggedBytes: 0 };

  static async open(context: TestContext): Promise<Bench> {
    const engine = { memoryBytes: 1024 * MIB, memtableBytes: 128 * MIB };
    return new Bench(context, await RespWorld.open({ engine, valueBytes: VALUE_BYTES, hasLedger: false }));
  }

  private constructor(context: TestContext, world: RespWorld) {
    const { engine } = world.node;
    const readRecord = engine.read.bind(engine);
    // oxlint-disable-next-line typescript/unbound-method -- it is called with `apply`
    const readPage = StoredPages.prototype.read;
    const count = (bytes = 0): void => void (this.#cost.readBytes += bytes);
    this.#world = world;
    this.#client = new PlainClient(world, 1024 * MIB);
    engine.beforeBatch(() => (this.#cost.loggedBytes += engine.openBytes));
    engine.read = (key, view) => {
      const isFound = readRecord(key, view);
      if (isFound) count(view.end - view.start);
      return isFound;
    };
    StoredPages.prototype.read = function (...args) {
      const page = readPage.apply(this, args);
      count(page?.length);
      return page;
    };
    context.after(() => (StoredPages.prototype.read = readPage));
  }

  async run(commands: readonly string[]): Promise<Cost> {
    const { replies } = this.#client;
    replies.length = 0;
    this.#cost = { readBytes: 0, loggedBytes: 0 };
    for (let at = 0; at < commands.length; at += 1000) this.#client.send(...commands.slice(at, at + 1000));
    assert.ok(await this.#world.scheduler.runUntil(() => replies.length === commands.length, 600_000));
    assert.doesNotMatch(replies.join().slice(0, 1000), /syntax error|wrong number|unknown/, commands[1] ?? commands[0]);
    return { ...this.#cost };
  }

  /** Also lets the collector free the old pages, so that its work does not count for the next call. */
  async runAndSettle(commands: readonly string[]): Promise<void> {
    await this.run(commands);
    await this.#world.scheduler.runFor(10_000);
  }
}

function commandOf(call: string): Command {
  const [name = '', subcommand] = call.split(' ');
  const command = COMMANDS.findByFullName(`${name}|${subcommand}`) ?? COMMANDS.findByName(name);
  assert.ok(command !== undefined, `${name} is not a command`);
  return command;
}
