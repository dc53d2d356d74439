/** Compares publish and subscribe: confirmations, messages, subscriber mode, PUBSUB, ACL rules and keyspace events. */
import assert from 'node:assert/strict';
import { KEYS, randomCommand } from '../../../support/differential/arguments.ts';
import type { RespConnection, CommandToSend } from '../../../support/differential/pair.ts';
import { SeededRandom } from '@torc/testkit/random-choices';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import { ReplyComparer, type Scenario, type ScenarioContext } from '../scenario.ts';
import { RANDOM_RUN_COMMANDS } from '../random-commands.ts';

/** `''` stands for an empty argument. */
function commandsOf(text: string): string[][] {
  return text
    .trim()
    .split(/\s*[;\n]\s*/)
    .map((command) => command.split(' ').map((word) => word.replace("''", '')));
}

/** Sends the commands and a PING, and returns everything that arrives before the reply to that PING. */
async function untilPong(connection: RespConnection, commands: readonly CommandToSend[]): Promise<string[]> {
  const found: string[] = [];
  let [next] = await connection.send([...commands, ['PING', 'the end']], 1);
  for (; !formatReplyAsOneLine(next as ReplyTree).includes('"the end"'); [next] = await connection.send([], 1)) {
    found.push(formatReplyAsOneLine(next as ReplyTree));
  }
  return found;
}

/** Compares all output of a connection. */
async function sameOutput(judge: ReplyComparer, text = ''): Promise<string[]> {
  const commands = text === '' ? [] : commandsOf(text);
  const { torc, redis } = judge.pair;
  const [ours, theirs] = await Promise.all([untilPong(torc, commands), untilPong(redis, commands)]);
  assert.deepEqual(ours, theirs, text);
  for (const [name = ''] of commands) judge.noted(name.toLowerCase());
  return ours;
}

async function same(judge: ReplyComparer, text: string): Promise<void> {
  for (const command of commandsOf(text)) await judge.same(...command);
}

export const PUBSUB_SCENARIO: Scenario = {
  name: 'publish and subscribe',
  async run(context) {
    using publisher = await ReplyComparer.open(context);
    using first = await ReplyComparer.open(context);
    using second = await ReplyComparer.open(context);
    await sameOutput(first, 'UNSUBSCRIBE; PUNSUBSCRIBE; SUNSUBSCRIBE; UNSUBSCRIBE a b; SUBSCRIBE; PSUBSCRIBE');
    await sameOutput(first, "SUBSCRIBE a b a ''; PSUBSCRIBE a* [bc]x; SSUBSCRIBE a; SSUBSCRIBE s; SUBSCRIBE c");
    await sameOutput(first, 'PING; PING a; PING a b; GET x; GET; NOPE; CLIENT GETNAME; ECHO a; PUBSUB NUMPAT');
    await sameOutput(second, 'SUBSCRIBE a; PSUBSCRIBE a*');
    await same(
      publisher,
      `PUBLISH a 1; PUBLISH ab 2; PUBLISH cx ''; PUBLISH '' 3; PUBLISH none 4; SPUBLISH a 5; SPUBLISH ab 6; PUBLISH s 7
      PUBLISH a; SPUBLISH a b c; SELECT 1; PUBLISH b \r\0\xff; SELECT 0; MULTI; PUBLISH a 8; SET k v; PUBLISH a 9; EXEC
      MULTI; PUBLISH a discarded; DISCARD; MULTI; PUBLISH a aborted; NOPE; EXEC; MULTI; PUBLISH a alone; EXEC
      WATCH k; DEL k; MULTI; PUBLISH a watched; EXEC; PUBSUB; PUBSUB NOPE; PUBSUB HELP; PUBSUB NUMPAT; PUBSUB NUMPAT x
      PUBSUB CHANNELS b; PUBSUB CHANNELS x*; PUBSUB CHANNELS a b; PUBSUB NUMSUB; PUBSUB NUMSUB a b none a
      PUBSUB SHARDCHANNELS s*; PUBSUB SHARDCHANNELS a b; PUBSUB SHARDNUMSUB; PUBSUB SHARDNUMSUB a b`,
    );
    await publisher.same('PUBLISH', 'b', 'large'.repeat(50_000));
    assert.equal((await sameOutput(first)).length, 14);
    assert.equal((await sameOutput(second)).length, 9);
    const { torc, redis } = await publisher.both('CLIENT', 'LIST', 'TYPE', 'pubsub');
    const fields = ({ text }: ReplyTree): unknown => text?.match(/flags=.* ssub=\d+/g);
    assert.deepEqual(fields(torc), fields(redis));
    await sameOutput(first, "UNSUBSCRIBE '' b x c; UNSUBSCRIBE; PUNSUBSCRIBE a*; PUNSUBSCRIBE; GET x; SUNSUBSCRIBE s");
    await sameOutput(first, 'SUNSUBSCRIBE; GET x; MULTI; SUBSCRIBE m; EXEC; RESET; GET x');
    await same(publisher, 'CLIENT KILL TYPE pubsub');
    await Promise.all([second.pair.torc.ended(), second.pair.redis.ended()]);
    await same(publisher, 'PUBLISH m 1; PUBSUB CHANNELS; PUBSUB SHARDCHANNELS');
    await compareChannelRules(publisher, context);
  },
};

async function compareChannelRules(admin: ReplyComparer, context: ScenarioContext): Promise<void> {
  using user = await ReplyComparer.open(context);
  await same(
    admin,
    `ACL LOG RESET; ACL SETUSER p on nopass ~* +@all; ACL DRYRUN p PUBLISH a b; ACL DRYRUN p UNSUBSCRIBE a
    ACL SETUSER s on nopass +ping +@pubsub -spublish &news:* &one (+spublish &two); ACL DRYRUN s PSUBSCRIBE news:a*`,
  );
  await same(user, 'AUTH p x; GET x; PUBLISH a b; SUBSCRIBE a; PSUBSCRIBE *; MULTI; SPUBLISH a b; EXEC');
  await same(admin, 'ACL LOG 2; ACL SETUSER p &a');
  await same(user, 'MULTI; PUBLISH a b');
  await same(admin, 'ACL SETUSER p resetchannels');
  const { torc, redis } = await user.both('EXEC');
  for (const reply of [torc, redis]) user.is(reply, /NOPERM/, 'EXEC checks the channels again');
  await same(user, 'AUTH s x; PUBLISH news:1 a; PUBLISH two a; SPUBLISH two a; SPUBLISH one a; PUBSUB NUMSUB two');
  await sameOutput(user, 'SUBSCRIBE one two; SSUBSCRIBE two; PSUBSCRIBE news:a*; PSUBSCRIBE news:*; SUBSCRIBE news:1');
  await same(admin, 'ACL SETUSER s resetchannels &news:*; PUBLISH news:1 kept');
  assert.equal((await sameOutput(user)).length, 2);
  await same(admin, 'ACL SETUSER s resetchannels &news:1');
  await Promise.all([user.pair.torc.ended(), user.pair.redis.ended()]);
  await same(admin, 'ACL DELUSER p s; ACL LOG RESET');
}

const WRITES = RANDOM_RUN_COMMANDS.filter(({ writes }) => writes);
const READS = RANDOM_RUN_COMMANDS.filter(({ flags }) => flags.includes('readonly'));

export const KEYSPACE_EVENTS_SCENARIO: Scenario = {
  name: 'keyspace events',
  async run(context) {
    using writer = await ReplyComparer.open(context);
    using subscriber = await ReplyComparer.open(context);
    const setting = 'notify-keyspace-events';
    for (const classes of ['', 'AKE', 'Kg$', 'xE', 'g$lshzxetdK', 'E', 'q', 'mEnK$', 'Am', 'Eg$']) {
      await same(writer, `CONFIG SET ${setting} ${classes || "''"}; CONFIG GET ${setting}`);
    }
    await same(writer, `FLUSHALL; CONFIG SET ${setting} KEg$mn`);
    await sameOutput(subscriber, 'PSUBSCRIBE __key*');
    const random = new SeededRandom(context.protocol);
    const seen = new Set<string>();
    for (let count = 0; count < 900; count += 1) {
      const kind = random.pick(count % 4 === 1 ? READS : WRITES);
      const command = count % 8 === 0 ? ['SET', random.pick(KEYS), '1', 'EX', '9000'] : randomCommand(kind, random);
      const { torc, redis } = await writer.both(...command);
      const [ours, theirs] = await Promise.all([
        untilPong(subscriber.pair.torc, []),
        untilPong(subscriber.pair.redis, []),
      ]);
      // If a BITFIELD step overflows, the value may still grow. Torc counts that as a change, and Redis does not.
      const hasOverflowed = torc.parts.some((part) => part.kind === '_' || part.text === undefined);
      // Redis may look a key up before it finds that an argument is invalid.
      const compared = (events: string[]): string[] => events.filter((e) => torc.kind !== '-' || !/keymiss/.test(e));
      if (formatReplyAsOneLine(torc) === formatReplyAsOneLine(redis) && !hasOverflowed)
        assert.deepEqual(compared(ours), compared(theirs), JSON.stringify(command.map(String)));
      else await writer.same('FLUSHALL');
      for (const event of ours) seen.add(/__keyevent@\d+__:(\w+)/.exec(event)?.[1] ?? 'keyspace');
    }
    assert.ok(seen.size >= 16, [...seen].join());
    await same(writer, `FLUSHALL; CONFIG SET ${setting} Ex; SET brief 1 PX 1`);
    const [ours, theirs] = await Promise.all([subscriber.pair.torc.send([], 1), subscriber.pair.redis.send([], 1)]);
    assert.deepEqual(ours.map(formatReplyAsOneLine), theirs.map(formatReplyAsOneLine));
    await same(writer, `CONFIG SET ${setting} ''`);
  },
};
