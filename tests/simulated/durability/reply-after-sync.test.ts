/**
 * Tests that no reply is sent before the writes that it depends on are synced, for every command that has keys. Each
 * command runs in the same event-loop turn in which its keys were written. Its reply must wait for that write batch,
 * whether the command reads or writes.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ValueVersionToWrite } from '@torc/node/store/views';
import { RespDecoder } from '@torc/wire/resp/decoder';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { Command, CommandStep } from '@torc/commands/command';
import { Call } from '@torc/commands/call';
import { execute } from '@torc/commands/execute';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { arityFits } from '@torc/commands/dispatch';
import { Session } from '@torc/commands/session';
import { keyArguments } from '@torc/commands/table/keys';
import { KEYS, randomCommand } from '../../support/differential/arguments.ts';
import { argumentsOf } from '../../support/transcripts/cli-text.ts';
import { EXAMPLES } from '../../process/commands/command-examples.ts';
import { keysOf } from '../../process/differential/collections/argument-generator.ts';
import type { Suite, CommandWords } from '../../process/differential/collections/suite.ts';
import { randomSuiteCommand } from '../../process/differential/collections/suite-command.ts';
import { rowOf, rowsOf, suiteOf, TYPED_SUITES } from '../../process/differential/collections/suites.ts';
import { GENERIC_SUITE } from '../../process/differential/collections/types/generic.ts';
import { LEX_KEY } from '../../process/differential/collections/types/sorted-set.ts';
import { SeededRandom } from '@torc/testkit/random-choices';
import { encodeCommandAsResp } from '@torc/testkit/clients/raw-client';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

/** Limit on generated commands. Many are deliberately invalid, and fail before they access a key. */
const MAX_TRIES = 500;
const STRING_ANSWERS = 20;
const COLLECTION_ANSWERS = 6;

/**
 * Commands whose replies need not wait for a sync. WATCH always replies OK; only EXEC depends on the key. TORC.EXPLAIN
 * reports the current state, durable or not. OBJECT FREQ always returns an error for an existing key. TORC.EVICTABLE
 * reports a setting, and does not read its key.
 */
const RESTS_ON_NOTHING: ReadonlySet<string> = new Set('watch torc.explain object|freq torc.evictable'.split(' '));

/** Errors that reveal stored data, and so must wait like any other reply. */
const DATA_ERROR =
  /^-(WRONGTYPE|NOGROUP|BUSYGROUP|BUSYKEY|ERR no such key|ERR index out of range|ERR could not perform)/;

/** Some elements that generated commands name, and enough long ones to need pages. */
const ELEMENTS = Array.from({ length: 24 }, (_, at) => (at < 12 ? `e${at}` : String(at).padEnd(400, 'x')));

interface Fixture {
  /** Returns the commands that create a collection. */
  create(key: string): readonly CommandWords[];
  /** Returns a command that changes the collection if `unique` is a number that has not been used before. */
  change(key: string, unique: string): CommandWords;
}

const FIXTURES: Readonly<Record<string, Fixture>> = {
  hash: {
    create: (key) => [['HSET', key, ...ELEMENTS.flatMap((field) => [field, '1'])]],
    change: (key, unique) => ['HSET', key, 'e1', unique],
  },
  list: { create: (key) => [['RPUSH', key, ...ELEMENTS]], change: (key, unique) => ['LSET', key, '0', unique] },
  set: { create: (key) => [['SADD', key, ...ELEMENTS]], change: (key, unique) => ['SADD', key, unique] },
  'sorted-set': {
    create: (key) => [['ZADD', key, ...ELEMENTS.flatMap((member, at) => [String(at), member])]],
    change: (key, unique) => ['ZADD', key, unique, 'e1'],
  },
  geo: {
    create: (key) => [['GEOADD', key, ...ELEMENTS.flatMap((member, at) => [String(at / 4), '10', member])]],
    change: (key, unique) => ['GEOADD', key, '10', '10', unique],
  },
  stream: {
    create: (key) => [
      ...ELEMENTS.slice(-12).map((value) => ['XADD', key, '5-*', 'field', value]),
      ['XGROUP', 'CREATE', key, 'g', '0'],
      ['XREADGROUP', 'GROUP', 'g', 'a', 'COUNT', '6', 'STREAMS', key, '>'],
    ],
    change: (key, unique) => ['XGROUP', 'CREATECONSUMER', key, 'g', unique],
  },
  hyperloglog: { create: (key) => [['PFADD', key, 'e1']], change: (key, unique) => ['PFADD', key, unique] },
};

const ROWS = COMMANDS.rows
  .flatMap((row) => row.subcommands ?? [row])
  .filter(({ keySpecs, name }) => keySpecs.length > 0 && !RESTS_ON_NOTHING.has(name));
const GENERIC_ROWS = rowsOf(GENERIC_SUITE).filter(({ group }) => group !== 'string' && group !== 'bitmap');

for (const row of ROWS) {
  const suite = suiteOf(row.name);
  if (row.group === 'json' || row.group === 'search')
    test(`${row.name} replies only after a write to its document is synced to disk`, () => checkOnDocuments(row));
  else if (suite === undefined && row.keys[0] > 0)
    test(`${row.name} replies only after a write to its string is synced to disk`, () => checkOnStrings(row));
  if (suite !== undefined || GENERIC_ROWS.includes(row))
    test(`${row.name} replies only after a write to its collection is synced to disk`, () =>
      checkOnCollections(row, suite ?? GENERIC_SUITE));
}

async function checkOnStrings(row: Command): Promise<void> {
  const world = await RespWorld.open();
  const random = new SeededRandom(11);
  const next = new ValueVersionToWrite();
  let answered = 0;
  for (let n = 0; n < MAX_TRIES && answered < STRING_ANSWERS; n += 1) {
    const args = decode(randomCommand(row, random));
    if (!arityFits(row, args.count)) continue;
    for (const key of KEYS) {
      const bytes = Buffer.from(key, 'latin1');
      world.node.keyspace.write(0, bytes, 0, bytes.length, next.value(Buffer.from('7'), 0, 1, 0));
    }
    if (assertWaits(world, row, args, `try ${n}`)) answered += 1;
    await world.scheduler.runFor(5);
  }
  assert.equal(answered, STRING_ANSWERS, `too few of ${MAX_TRIES} calls succeeded`);
}

/**
 * Runs each generated call on durable collections that have just been changed. The last call runs again after its keys
 * have been deleted. A call counts only if it succeeds on an existing key of the command's own type.
 */
async function checkOnCollections(row: Command, suite: Suite): Promise<void> {
  const world = await RespWorld.open();
  const random = new SeededRandom(11);
  let answered = 0;
  for (let n = 0; n < MAX_TRIES && answered < COLLECTION_ANSWERS; n += 1) {
    const words = randomSuiteCommand(row, suite, random);
    const args = decodeText(words);
    if (!arityFits(row, args.count)) continue;
    const keys = [...new Set(keyArguments(row, args).map((arg) => words[arg] as string))];
    if (keys.length === 0) continue;
    const about = JSON.stringify(words.map((word) => word.slice(0, 40)));

    for (const key of keys) restore(world, key, `${n}.25`);
    await world.scheduler.runFor(5);
    for (const key of keys) assert.ok(change(world, key, `${n}.75`), `cannot change ${key}`);
    const types = keys.map((key) => ask(world, ['TYPE', key]));
    const hasOwnType = types.some((type) => (suite === GENERIC_SUITE ? type !== '+string' : type === `+${suite.type}`));
    if (assertWaits(world, row, args, about) && hasOwnType) answered += 1;
    await world.scheduler.runFor(5);

    if (answered < COLLECTION_ANSWERS) continue;
    for (const key of keys) restore(world, key, `${n}.5`);
    await world.scheduler.runFor(5);
    assert.equal(ask(world, ['DEL', ...keys]), `:${keys.length}`);
    assertWaits(world, row, args, `${about} on deleted keys`);
  }
  assert.equal(answered, COLLECTION_ANSWERS, `too few of ${MAX_TRIES} calls succeeded on a key of the right type`);
}

/** Generated calls would hardly ever have a valid path and value, so this runs the command's documented example. */
async function checkOnDocuments(row: Command): Promise<void> {
  const world = await RespWorld.open();
  const requests = EXAMPLES.find(({ command }) => command === row.name)?.exchanges.map(({ request }) => request) ?? [];
  const at = requests.findIndex((request) => request.startsWith(`${row.name.replace('|', ' ').toUpperCase()} `));
  const words = argumentsOf(requests[at] as string).map(String);
  const create = (): void => requests.slice(0, at).forEach((request) => ask(world, argumentsOf(request).map(String)));
  create();
  assert.ok(assertWaits(world, row, decodeText(words), 'on a new document'));
  create();
  await world.scheduler.runFor(5);
  ask(world, ['DEL', ...keyArguments(row, decodeText(words)).map((arg) => words[arg] as string)]);
  assertWaits(world, row, decodeText(words), 'on a deleted document');
}

function fixtureOf(key: string): Fixture | undefined {
  if (key === LEX_KEY) return FIXTURES['sorted-set'];
  const suite = TYPED_SUITES.find(({ group }) => keysOf(group).includes(key));
  return suite && FIXTURES[suite.group];
}

/** Creates the key's collection again if an earlier command has deleted or replaced it. */
function restore(world: RespWorld, key: string, unique: string): void {
  if (ask(world, ['EXISTS', key]) === ':1' && change(world, key, unique)) return;
  ask(world, ['DEL', key]);
  for (const words of fixtureOf(key)?.create(key) ?? [['SET', key, unique]])
    assert.doesNotMatch(ask(world, words), /^-/);
}

/** Returns whether the change succeeded. A key that belongs to no suite gets a string. */
function change(world: RespWorld, key: string, unique: string): boolean {
  return !ask(world, fixtureOf(key)?.change(key, unique) ?? ['SET', key, unique]).startsWith('-');
}

/** Runs a command, and asserts that its reply waits for the open batch. Returns whether the command succeeded. */
function assertWaits(world: RespWorld, row: Command, args: RespDecoder, about: string): boolean {
  const { line, waitBatch } = run(world, row, args);
  const succeeded = !line.startsWith('-');
  if (succeeded || DATA_ERROR.test(line)) assert.equal(waitBatch, world.node.engine.openBatch, `${about}: ${line}`);
  return succeeded;
}

function ask(world: RespWorld, words: CommandWords): string {
  return run(world, rowOf(words) as Command, decodeText(words)).line;
}

/** Runs a command within the current turn. Returns the first line of its reply, and the batch that it waits for. */
function run({ server }: RespWorld, row: Command, args: RespDecoder): { line: string; waitBatch: number } {
  const reply = new ReplyBuffer();
  const call = new Call(server.info, new Session(reply), args);
  const loaded = call.node.scheduler.newCommand<CommandStep>();
  loaded.step = { kind: 'run' };
  assert.equal(execute(call, row, loaded), undefined);
  const line = Buffer.from(reply.bytes.subarray(0, reply.bytes.indexOf(0x0d))).toString('latin1');
  return { line, waitBatch: call.waitBatch };
}

function decodeText(words: CommandWords): RespDecoder {
  return decode(words.map((word) => Buffer.from(word, 'latin1')));
}

function decode(words: Buffer[]): RespDecoder {
  const decoder = new RespDecoder(DEFAULT_RESP_LIMITS);
  decoder.feed(encodeCommandAsResp(words));
  decoder.next();
  return decoder;
}
