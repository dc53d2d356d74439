/**
 * Compares the verdict of `torc db` with real execution, for the whole command table. Each example of the command
 * reference runs in an unsharded and in a sharded database of a simulated ring: by itself, in transactions and in
 * scripts. The verdict must be `fails` exactly if the sharded database returns an error that the other does not.
 * Otherwise it must be `slower` exactly if the sharded database runs a command across slots.
 */
import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { argsFromValues } from '@torc/commands/args';
import type { Command } from '@torc/commands/command';
import { CrossSlotCall } from '@torc/commands/cross-slot/cross-slot-call';
import { CROSS_DATABASE_ERROR } from '@torc/commands/errors';
import { keyArguments } from '@torc/commands/table/keys';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { SimRing } from '@torc/testkit/sim-ring';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { EXAMPLES } from '../../process/commands/command-examples.ts';

/** Database 1 is the destination in the example of MOVE. */
const [SHARDED, UNSHARDED] = [0, 2];

/** These end or hold up their connection or node, change the ring, or need real files. None has keys. */
const NOT_RUN =
  /^(shutdown|(bg)?save|quit|monitor|client\|(kill|pause|reply)|torc\.(backup|db|change|join|quiesce)(\|.*)?)$/;

/** A search divides this command's keys by the layout, so no client depends on its verdict. */
const NOT_RECORDED = 'torc.documents';

/** Calls that are routed differently from their command's example, usually because they have more keys. */
const MORE_CALLS: readonly string[] = [
  'XREAD BLOCK 1 STREAMS a b 0 0',
  'XREAD STREAMS a b 0 0',
  'XREADGROUP GROUP g c BLOCK 1 STREAMS a b > >',
  'XREADGROUP GROUP g c STREAMS a b > >',
  'SORT a STORE b',
  'SORT a BY b*',
  'SORT_RO a GET b*',
  'SORT {a} BY nosort GET # GET {a}*',
  'GEORADIUS a 0 0 1 km STORE b',
  'GEORADIUSBYMEMBER a m 1 km STOREDIST b',
  'MSETEX 2 a 1 b 2',
  'MSETEX 2 a 1 b 2 NX',
  'SET a 1 NX',
  'EXPIRE a 100 NX',
  'EVAL "#!lua flags=no-cluster\\nreturn 1" 0',
  "EVAL \"#!lua flags=allow-cross-slot-keys\\nreturn redis.call('GET', 'b')\" 1 a",
];

const TWO_DATABASES = /^(MOVE|COPY .* DB) /;

const crossSlotRuns = mock.method(CrossSlotCall.prototype, 'run').mock;

const CALL = 'EVAL "return redis.call(unpack(ARGV))"';

/** The ways to send a call. One that uses keys is also combined with another key. */
function contextsOf(call: string): string[][] {
  const alone = [[call], ['MULTI', call, 'EXEC'], [`${CALL} 0 ${call}`]];
  const { keySpecs, places } = commandOf(call) as Command;
  if (keySpecs.length === 0 && places === undefined) return alone;
  return [
    ...alone,
    ['MULTI', 'GET {t}other', call, 'EXEC'],
    ['WATCH {t}other', 'MULTI', call, 'EXEC'],
    [`${CALL} 1 {t}other ${call}`],
    ['MULTI', `${CALL} 0 ${call}`, 'GET {t}other', 'EXEC'],
  ];
}

interface Case {
  readonly setup: readonly string[];
  readonly call: string;
}

/** Quoted words keep their quotes. */
function wordsOf(request: string): string[] {
  return request.match(/"(\\.|[^"\\])*"|'[^']*'|\S+/g) ?? [];
}

function commandOf(request: string): Command | undefined {
  const [name = '', subcommand] = wordsOf(request);
  return COMMANDS.findByFullName(`${name}|${subcommand}`) ?? COMMANDS.findByName(name);
}

function keyIndexesOf(request: string): number[] {
  const command = commandOf(request);
  return command ? keyArguments(command, argsFromValues(wordsOf(request))) : [];
}

/** Replaces the hash tags of the request's keys. */
function withTag(request: string, tag: string): string {
  const keys = keyIndexesOf(request);
  return wordsOf(request)
    .map((word, at) => (keys.includes(at) ? tag + word.replaceAll(/[{}"]/g, '') : word))
    .join(' ');
}

/** Adds a key if the command takes a list of keys, and the request has fewer than two. */
function withSeveralKeys(request: string): string {
  const spec = commandOf(request)?.keySpecs.find(({ last, countAt }) => last < 0 || countAt !== undefined);
  if (spec === undefined || spec.find !== undefined || keyIndexesOf(request).length > 1) return request;
  const words = wordsOf(request);
  if (spec.countAt !== undefined) words[spec.countAt] = String(Number(words[spec.countAt]) + 1);
  words.splice(spec.first, 0, ...Array<string>(spec.step).fill(`extra${words.length}`));
  return withSeveralKeys(words.join(' '));
}

/** The command's example with its keys in different slots, and with all of them in one. */
function casesOf(command: Command): Case[] {
  const requests = EXAMPLES.find((one) => one.command === command.name)?.exchanges.map(({ request }) => request) ?? [];
  const at = requests.findIndex((request) => commandOf(request) === command);
  assert.ok(at >= 0, `${command.name} has no example`);
  const call = withSeveralKeys(requests[at] as string);
  // Data does not affect routing, but a blocking command must not wait, and a script must exist.
  const setup = command.blocking !== undefined || command.script !== undefined ? requests.slice(0, at) : [];
  const tags = command.keySpecs.length > 0 ? ['', '{t}'] : [''];
  return tags.map((tag) => ({ setup: setup.map((one) => withTag(one, tag)), call: withTag(call, tag) }));
}

function errorsIn(reply: Reply): string[] {
  if (Array.isArray(reply)) return reply.flatMap(errorsIn);
  return reply instanceof ErrorReply ? [reply.text] : [];
}

/** Runs the requests on a new connection, and returns their errors. Some commands have several replies. */
async function errorsOf(ring: SimRing, id: string, db: number, requests: readonly string[]): Promise<string[]> {
  const connection = ring.sim(id).connectRaw();
  connection.send(Buffer.from([`SELECT ${db}`, ...requests, 'RESET', 'ECHO end-of-case', ''].join('\r\n')));
  const hasEnded = (): boolean => {
    const last = connection.received.at(-1);
    return last instanceof Uint8Array && Buffer.from(last).toString() === 'end-of-case';
  };
  assert.ok(await ring.world.scheduler.runUntil(hasEnded, 20_000), `no reply to ${requests.join('; ')}`);
  connection.close();
  return connection.received.flatMap(errorsIn);
}

/** Returns the requests' verdict, and the errors that only the sharded database returns. */
async function compare(ring: SimRing, id: string, setup: readonly string[], requests: readonly string[]) {
  const run = async (db: number): Promise<string[]> => {
    if (setup.length > 0) await errorsOf(ring, id, db, setup);
    return errorsOf(ring, id, db, requests);
  };
  const usual = await run(UNSHARDED);
  crossSlotRuns.resetCalls();
  const sharded = await run(SHARDED);
  const hasCrossed = crossSlotRuns.callCount() > 0;
  const uses = ring.world.members.map(({ running }) => running.node.uses.of(UNSHARDED));
  const fails = uses.some((use) => use.fails !== null);
  const slower = uses.some((use) => use.slower !== null);
  const losesAtomicity = uses.some((use) => use.losesAtomicity !== null);
  // A command such as HOTKEYS START fails when it is repeated, in any database.
  if (!fails && sharded.length > usual.length) usual.push(...(await run(UNSHARDED)));
  const clear = fails || slower || losesAtomicity ? [`TORC.DB CLEARUSES ${UNSHARDED}`] : [];
  const isEmpty = ring.world.members.every(({ running }) => running.node.keyCount === 0);
  assert.deepEqual(await errorsOf(ring, id, UNSHARDED, [...clear, ...(isEmpty ? [] : ['FLUSHALL'])]), []);
  return { fails, slower, hasCrossed, losesAtomicity, usual, added: sharded.filter((error) => !usual.includes(error)) };
}

test('the verdict of every command matches its execution in a sharded database', async () => {
  const buckets = DEFAULT_BUCKETS.slice(0, 3);
  const ring = await SimRing.start({ buckets, unsharded: [1, UNSHARDED], partitionBits: 1, hasFixedLatency: true });
  const commands = COMMANDS.rows
    .flatMap((row) => row.subcommands ?? [row])
    .filter(({ name }) => name !== NOT_RECORDED && !NOT_RUN.test(name));
  const cases = [...commands.flatMap(casesOf), ...MORE_CALLS.map((call) => ({ setup: [], call }))];
  const wrong: string[] = [];
  let [runCount, failureCount, slowerCount] = [0, 0, 0];
  for (const { setup, call } of cases) {
    for (const requests of contextsOf(call)) {
      // The leader and the followers take different paths.
      const { id } = ring.random.pick(ring.world.members);
      const { fails, slower, hasCrossed, losesAtomicity, usual, added } = await compare(ring, id, setup, requests);
      if (usual.some((error) => error.includes(CROSS_DATABASE_ERROR))) continue;
      const name = requests.join('; ');
      runCount += 1;
      failureCount += Number(fails);
      slowerCount += Number(slower);
      // A command on two databases crosses slots in either layout, and an invalid one may not run at all.
      const isComparable = !fails && usual.length === 0 && !TWO_DATABASES.test(call);
      if (isComparable && slower !== hasCrossed) wrong.push(`${name}: is ${slower ? '' : 'not '}said to be slower`);
      if (fails && added.length === 0) wrong.push(`${name}: is said to fail, but does not`);
      if (!fails && added.length > 0) wrong.push(`${name}: is not said to fail, but got ${added[0]}`);
      const keyCount = keyIndexesOf(call).length;
      if (fails || slower || usual.length > 0 || requests[0] !== call || keyCount === 0) continue;
      const { isRead, writes } = commandOf(call) as Command;
      const spansSlots = (isRead || writes) && keyCount > 1 && !call.includes('{t}');
      if (losesAtomicity !== spansSlots) wrong.push(`${name}: the verdict on its atomicity is wrong`);
    }
  }
  assert.deepEqual(wrong, []);
  assert.ok(failureCount > 10 && failureCount < 100, `${failureCount} of ${runCount} cases fail`);
  assert.ok(slowerCount > 500 && slowerCount < runCount / 2, `${slowerCount} of ${runCount} cases are slower`);
});
