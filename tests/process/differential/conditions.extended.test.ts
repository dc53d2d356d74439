/**
 * Compares the conditional commands with Redis 8.8 and Valkey 9.1, on a standalone node and through a ring's leaders.
 * Every call runs on missing and on existing keys. The values and expiry times that it leaves are compared too.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { MemberWithClient } from '../../support/member-with-client.ts';
import { ConnectionPair, type PairOfReplies, type CommandToSend } from '../../support/differential/pair.ts';
import { SeededRandom } from '@torc/testkit/random-choices';
import { findRedisServerOfVersion, RedisProcess } from '@torc/testkit/processes/redis-process';
import { formatReplyAsOneLine } from '@torc/testkit/clients/reply-tree';

const REDIS = findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8');
const VALKEY = findRedisServerOfVersion('valkey-server', '9.1', 'TORC_VALKEY_9');

/** The digest of the value `old`. */
const DIGEST = '0f3ca07a8cc8bf40';

/** Commands that set up the keys before each call. */
const STATES = [
  [],
  ['SET a old'],
  ['SET a 10', 'SET b old'],
  ['SET a ', 'SET b old PXAT 5000000000000'],
  ['SET a old PXAT 5000000000001'],
];
const INSPECTION = ['MGET a b', 'PEXPIRETIME a', 'PEXPIRETIME b'];

/** A trailing space yields an empty argument. */
const IF_EQUAL = ['IFEQ old', 'ifeq ol', 'IFEQ OLD', 'IFEQ 10', 'IFEQ ', 'IFEQ get'];
const IF_OTHER = ['IFNE old', 'IfNe nx', 'IFNE '].concat(
  ['IFDEQ', 'ifdne'].flatMap((word) =>
    [DIGEST, DIGEST.toUpperCase(), 'z'.repeat(16), DIGEST.slice(1)].map((digest) => `${word} ${digest}`),
  ),
);
const OPTIONS = ['NX', 'XX', 'GET', 'KEEPTTL', 'PERSIST', 'PXAT 4102444800123', 'EXAT 4102444800', 'EX 0', 'PX x'];

/** Returns the command with no option, with each option, and with each ordered pair of options. */
function withOptions(command: string, options: readonly string[]): string[] {
  const once = options.map((option) => `${command} ${option}`);
  return [command, ...once, ...once.flatMap((call) => options.map((option) => `${call} ${option}`))];
}

const MSETEX_CALLS = [
  ...withOptions('MSETEX 2 a 1 b 2', [...OPTIONS, 'IFEQ old']),
  ...['', ' NX', ' XX', ' KEEPTTL'].flatMap((option) => [`MSETEX 1 a nx${option}`, `MSETEX 2 a 1 a 2${option}`]),
  'MSETEX 1 a 1 EXAT 1',
  'MSETEX 1 a',
];

const SUITES = [
  {
    server: REDIS,
    commands: ['delex', 'digest', 'msetex'],
    calls: [
      // Redis sends two replies to a SET that has both GET and a digest of the wrong length. Torc sends only the error.
      ...withOptions('SET a new', [...IF_EQUAL, ...IF_OTHER, ...OPTIONS]).filter(
        (call) => !(call.includes(' GET') && call.includes(` ${DIGEST.slice(1)}`)),
      ),
      ...['IFEQ', 'IFNE', 'IFDEQ', 'IFDNE', 'IFEQ old GET KEEPTTL', 'IFEQ old EXAT 1'].map((end) => `SET a new ${end}`),
      ...[...IF_EQUAL, ...IF_OTHER, 'IFEQ', 'IFEQ old x', 'NX old'].map((condition) => `DELEX a ${condition}`),
      ...['DELEX', 'DIGEST'].flatMap((name) => [name, `${name} a`, `${name} a b`]),
      ...MSETEX_CALLS,
      ...['0', '-1', 'x', '01', '2', '3', '2147483647', '2147483648'].map((count) => `MSETEX ${count} a 1 b`),
    ],
  },
  {
    server: VALKEY,
    commands: ['delifeq'],
    calls: [
      // Valkey rejects a second condition after IFEQ. Torc accepts it, as Redis does.
      ...withOptions('SET a new', [...IF_EQUAL, ...OPTIONS]).filter((call) => !/IFEQ \w* (IFEQ|NX|XX)/i.test(call)),
      ...['', ' old', ' ol', ' OLD', ' 10', ' ', ' old x'].map((value) => `DELIFEQ a${value}`),
      ...MSETEX_CALLS,
    ],
  },
];

/** Well-formed calls whose permissions are compared. Each server is asked only about those in its own suite. */
const VALID_CALLS = [
  ...['', ' IFEQ old', ' IFNE old', ` IFDEQ ${DIGEST}`, ` ifdne ${DIGEST}`].flatMap((condition) => [
    `SET a new${condition}`,
    `DELEX a${condition}`,
  ]),
  'DELIFEQ a old',
  'DIGEST a',
  'MSETEX 1 a nx',
  'MSETEX 2 a 1 b 2 XX',
];

function words(command: string): CommandToSend {
  return command.split(' ');
}

/** Sends the commands, and returns a description of each reply that differs. */
async function differences(pair: ConnectionPair, commands: readonly string[]): Promise<string[]> {
  const replies = await pair.send(commands.map(words));
  return replies.flatMap(({ torc, redis }, at) =>
    formatReplyAsOneLine(torc) === formatReplyAsOneLine(redis)
      ? []
      : [`${commands[at]}: Torc ${formatReplyAsOneLine(torc)}, reference ${formatReplyAsOneLine(redis)}`],
  );
}

/** Runs a call in every state, and returns the differences. */
async function compareCall(pair: ConnectionPair, call: string, isInMulti: boolean): Promise<string[]> {
  const run = isInMulti ? ['MULTI', call, 'EXEC'] : [call];
  const found = await differences(
    pair,
    STATES.flatMap((state) => [...state, ...run, ...INSPECTION, 'DEL a b']),
  );
  return found.length === 0 ? [] : [`${call}\n  ${found.join('\n  ')}`];
}

for (const { server, commands, calls } of SUITES) {
  describe(`the conditional commands of ${server.name}`, { skip: skipUnlessTorc || server.missing }, () => {
    let torc: TorcProcess;
    let ring: MemberWithClient;
    let reference: RedisProcess;
    before(async () => {
      [torc, ring, reference] = await Promise.all([
        TorcProcess.start(),
        MemberWithClient.begin(),
        RedisProcess.startProgram(server.program),
      ]);
    });
    after(() => Promise.all([torc.remove(), ring[Symbol.asyncDispose](), reference[Symbol.asyncDispose]()]));

    test(`${calls.length} calls give the same results on a standalone node, in RESP2`, async () => {
      using pair = await ConnectionPair.open(torc.port, reference.port, 2);
      const problems: string[] = [];
      for (const call of calls) problems.push(...(await compareCall(pair, call, false)));
      assert.deepEqual(problems, []);
    });

    test('a sample of the calls gives the same results on a ring, alone and in MULTI, in RESP3', async () => {
      using pair = await ConnectionPair.open(ring.node.port, reference.port, 3);
      const random = new SeededRandom(1);
      const problems: string[] = [];
      for (let n = 0; n < 80; n += 1) {
        const name = random.pick(['set', ...commands]).toUpperCase();
        const call = random.pick(calls.filter((one) => one.startsWith(name)));
        problems.push(...(await compareCall(pair, call, n % 2 === 0)));
      }
      assert.deepEqual(problems, []);
    });

    test('COMMAND INFO gives the same descriptions', async () => {
      using pair = await ConnectionPair.open(torc.port, reference.port, 2);
      assert.deepEqual(
        await differences(
          pair,
          commands.map((name) => `COMMAND INFO ${name}`),
        ),
        [],
      );
    });

    test('ACL key patterns allow and deny the same calls on Torc and on Redis', async () => {
      using pair = await ConnectionPair.open(torc.port, reference.port, 2);
      for (const keys of ['%R~*', '%W~*', '~a', '~*']) {
        await pair.one('ACL', 'SETUSER', 'u', 'reset', '+@all', keys);
        const valid = VALID_CALLS.filter((call) => calls.includes(call));
        const replies = await pair.send(valid.map((call) => words(`ACL DRYRUN u ${call}`)));
        const allowed = (side: keyof PairOfReplies): string[] =>
          valid.filter((_, at) => replies[at]?.[side].kind === '+');
        assert.deepEqual(allowed('torc'), allowed('redis'), keys);
      }
    });

    if (server !== REDIS) return;
    test('DIGEST agrees for random values of every length up to 300 bytes, and for longer ones', async () => {
      using pair = await ConnectionPair.open(torc.port, reference.port, 2);
      const random = new SeededRandom(2);
      const lengths = [
        ...Array.from({ length: 301 }, (_, n) => n),
        1023,
        1024,
        1025,
        1088,
        1089,
        2048,
        2049,
        1_000_000,
      ];
      const values = lengths.map((length) => Buffer.from(Uint8Array.from({ length }, () => random.int(256))));
      const replies = await pair.send(values.flatMap((value) => [['SET', 'k', value], words('DIGEST k')]));
      assert.deepEqual(
        replies.map(({ torc: ours }) => formatReplyAsOneLine(ours)),
        replies.map(({ redis }) => formatReplyAsOneLine(redis)),
      );
    });
  });
}
