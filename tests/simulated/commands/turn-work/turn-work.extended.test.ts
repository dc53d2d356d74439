/**
 * No command does more than a fixed amount of work in one event-loop turn, whether it runs alone, in a transaction or
 * in a script. The work is counted, not timed, so a busy machine cannot fail the test.
 *
 * `TORC_WORK_ITEMS` sets the size of the collections and calls. With 1048576, each call is as large as the limits
 * allow, and the test takes about an hour.
 *
 * Some work stays in one turn, and is not counted: parsing a command, applying its write set, copying its finished
 * reply, and the commands in `UNSLICED_COMMANDS`. `docs/reference/limits.md` lists the same cases.
 */
import assert from 'node:assert/strict';
import process from 'node:process';
import { after, before, describe, test } from 'node:test';
import type { Command } from '@torc/commands/command';
import { MAX_WATCHED_KEYS } from '@torc/commands/transaction';
import { ErrorReply, type Reply, ReplyReader, replyToText } from '@torc/testkit/clients/reply-reader';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { FakeSocket } from '../../../support/simulated-server/fake-socket.ts';
import { RespWorld } from '../../../support/simulated-server/resp-world.ts';
import {
  BACKGROUND_COMMANDS,
  type Case,
  CONSTANT_WORK_COMMANDS,
  NESTING_COMMANDS,
  SINGLE_VALUE_COMMANDS,
  SUITES,
  UNSLICED_COMMANDS,
  DATA_INDEPENDENT_COMMANDS,
} from './cases.ts';
import { WorkMeter } from './work-meter.ts';

const DEFAULT_ITEMS = 40_000;
const ITEMS = Number(process.env['TORC_WORK_ITEMS'] ?? DEFAULT_ITEMS);

/**
 * The budget of a run is 20 ms, which the meter turns into 20,000 operations. The rest is for the step that exceeds the
 * budget, and for the first slice, which follows in the same turn.
 */
const MAX_TURN_OPERATIONS = 30_000;

/** Lua's `unpack` returns fewer than 8,000 values. */
const MAX_SCRIPT_ARGS = 7990;
/** It does not return an array, because the meter would count the encoding, which a real node does in a worker. */
const SCRIPT = "local reply = redis.call(unpack(ARGV)) return type(reply) == 'table' and (reply.ok or #reply) or reply";

/** A blocking command may have 1,024 keys, and each case has one besides its items. */
const MAX_BLOCKING_ITEMS = 1023;

const SETUP_ITEMS = 2000;
const GIB: number = 1024 * 1024 * 1024;

/** The errors with which a call may end if it is larger than by default. */
const OVER_LIMIT = /^(ERR|EXECABORT) .*(exceed|at most|more than|too (large|long|many))/;

type Words = readonly string[];

const FORMS = {
  alone: (words: Words): Words[] => [words],
  'in MULTI': (words: Words): Words[] => [['MULTI'], words, ['EXEC']],
  'in a script': (words: Words): Words[] => [['EVAL', SCRIPT, '0', ...words]],
};
type Form = keyof typeof FORMS;

test('every command has a test of its work per event-loop turn, or is listed as exempt', () => {
  const tested = Object.values(SUITES).flatMap(({ cases }) => cases.map((one) => commandOf(caseOf(one)).name));
  const listed = [
    ...new Set(tested),
    ...CONSTANT_WORK_COMMANDS,
    ...SINGLE_VALUE_COMMANDS,
    ...NESTING_COMMANDS,
    ...DATA_INDEPENDENT_COMMANDS,
    ...BACKGROUND_COMMANDS,
    ...UNSLICED_COMMANDS,
  ];
  const all = COMMANDS.rows.flatMap((row) => row.subcommands ?? [row]).filter(({ name }) => !name.endsWith('|help'));
  assert.deepEqual(listed.toSorted(), all.map(({ name }) => name).toSorted());
});

for (const [name, { data, cases }] of Object.entries(SUITES)) {
  describe(`the work per event-loop turn is bounded: ${name}`, () => {
    let bench: Bench;
    before(async () => {
      bench = await Bench.open();
      for (const template of data) await bench.prepare(template);
    });
    after(() => bench.meter.close());
    for (const one of cases.map(caseOf)) {
      for (const form of formsOf(commandOf(one))) test(`${one.call}, ${form}`, () => check(bench, one, form));
    }
  });
}

test('WATCH with too many keys fails without looking any of them up', async () => {
  const bench = await Bench.open();
  const reply = await bench.run([expand('WATCH [k#]', 1, MAX_WATCHED_KEYS + 1)]);
  bench.meter.close();
  assert.ok(reply instanceof ErrorReply && reply.message.startsWith('ERR too many watched keys'));
  assert.equal(bench.meter.take().total, 0);
});

async function check(bench: Bench, one: Case, form: Form): Promise<void> {
  const { call, reply, isSublinear = false } = one;
  const maxItems = one.mayBlock === true && form === 'alone' ? MAX_BLOCKING_ITEMS : one.maxItems;
  const items = Math.min(ITEMS, maxItems ?? Infinity, fittingItems(call, form));
  await bench.run([['DEL', 'copy', 'out']]);
  if (/\bcopy\b/.test(call)) await bench.prepare('COPY big copy');
  for (const template of one.before ?? []) await bench.prepare(template);
  const dump = call.includes('$dump') ? replyToText(await bench.run([['DUMP', 'big']])) : '';
  const words = expand(call, 1, items).map((word) => (word === '$dump' ? dump : word));

  bench.meter.take();
  const last = await bench.run(FORMS[form](words));
  const { total, longestTurn } = bench.meter.take();

  assert.ok(longestTurn <= MAX_TURN_OPERATIONS, `${longestTurn} of ${total} operations ran in one turn`);
  const answer = form === 'in MULTI' && Array.isArray(last) ? last[0] : last;
  if (answer instanceof ErrorReply) {
    return assert.ok(ITEMS > DEFAULT_ITEMS && OVER_LIMIT.test(answer.message), answer.message);
  }
  if (reply !== undefined) assert.equal(replyToText(answer), reply.replace('$n', String(items)));
  assert.ok(isSublinear || total >= items / 2, `the meter has seen only ${total} operations for ${items} items`);
}

class Bench {
  readonly meter: WorkMeter;
  readonly #world: RespWorld;
  readonly #socket: FakeSocket;
  readonly #reader = new ReplyReader();
  readonly #replies: Reply[] = [];

  /** The reply ledger would hide the accesses to keys from the meter. */
  static async open(): Promise<Bench> {
    return new Bench(
      await RespWorld.open({ engine: { memoryBytes: 2 * GIB, memtableBytes: GIB / 4 }, hasLedger: false }),
    );
  }

  private constructor(world: RespWorld) {
    this.#world = world;
    this.meter = new WorkMeter(world.clock);
    this.#socket = new FakeSocket({ highWaterMark: GIB, onSent: (bytes) => this.#reader.push(bytes) });
    world.server.accept(this.#socket.asSocket());
  }

  /** Runs a template for all items, a few at a time. If it is all in brackets, each item is a command of its own. */
  async prepare(template: string): Promise<void> {
    const items = template.includes('[') ? ITEMS : 1;
    for (let first = 1; first <= items; first += SETUP_ITEMS) {
      const last = Math.min(items, first + SETUP_ITEMS - 1);
      const commands = template.startsWith('[')
        ? Array.from({ length: last - first + 1 }, (_, index) => expand(template, first + index, first + index))
        : [expand(template, first, last)];
      const reply = await this.run(commands);
      assert.ok(!(reply instanceof ErrorReply), `${template}: ${reply instanceof ErrorReply && reply.message}`);
    }
  }

  /** Returns the reply of the last command. */
  async run(commands: readonly Words[]): Promise<Reply | undefined> {
    const replies = this.#replies;
    const encode = (words: Words): string =>
      `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
    replies.length = 0;
    const input = Buffer.from(commands.map(encode).join(''), 'latin1');
    this.#socket.push(input);
    const isAnswered = (): boolean => {
      for (let reply = this.#reader.next(); reply !== undefined; reply = this.#reader.next()) replies.push(reply);
      return replies.length === commands.length;
    };
    assert.ok(await this.#world.scheduler.runUntil(isAnswered, 600_000), 'a command was not answered');
    // The next command starts in a turn of its own.
    await this.#world.scheduler.settle(this.#world.node.engine.pause());
    return replies.at(-1);
  }
}

function caseOf(one: Case | string): Case {
  return typeof one === 'string' ? { call: one } : one;
}

function commandOf({ call }: Case): Command {
  const [name = '', subcommand] = call.split(' ');
  const command = COMMANDS.findByFullName(`${name}|${subcommand}`) ?? COMMANDS.findByName(name);
  assert.ok(command !== undefined, `${name} is not a command`);
  return command;
}

/** A command with asynchronous work, such as KEYS, cannot be nested. */
function formsOf({ begin, coversDatabase, flags, runsInScripts }: Command): Form[] {
  if (flags.includes('no_multi') || (begin !== undefined && coversDatabase !== true)) return ['alone'];
  return runsInScripts ? ['alone', 'in MULTI', 'in a script'] : ['alone', 'in MULTI'];
}

/** The number of items for which the call has the most arguments that are allowed. */
function fittingItems(call: string, form: Form): number {
  const fixed = expand(call, 1, 0).length;
  const maxArgs = form === 'in a script' ? MAX_SCRIPT_ARGS : DEFAULT_RESP_LIMITS.args;
  return Math.floor((maxArgs - fixed) / (expand(call, 1, 1).length - fixed));
}

/** Returns the words of a template for the items from `first` to `last`. */
function expand(template: string, first: number, last: number): string[] {
  const text = template.replaceAll('$n', String(last)).replaceAll('$half', String(last >>> 1));
  const words: string[] = [];
  for (const [word, repeated] of text.matchAll(/\[(.*?)\]|\S+/g)) {
    if (repeated === undefined) words.push(word);
    const parts = repeated?.split(' ') ?? [];
    for (let item = first; item <= last && parts.length > 0; item += 1) {
      for (const part of parts) words.push(part.replace('#', String(item)));
    }
  }
  return words;
}
