/**
 * Compares ACL decisions with redis-server. For each of many users, every command that both servers have is checked
 * with ACL DRYRUN. The commands are generated from the command table's syntax, so they include options that change the
 * required access.
 */
import assert from 'node:assert/strict';
import { CATEGORIES } from '@torc/commands/table/description';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { isTestingRedis } from '@torc/testkit/processes/launch';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TempSecretFiles } from '@torc/testkit/clients/acl-client';
import { randomCommand } from '../../support/differential/arguments.ts';
import { ConnectionPair, type CommandToSend } from '../../support/differential/pair.ts';
import { SeededRandom } from '@torc/testkit/random-choices';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { formatReplyAsOneLine } from '@torc/testkit/clients/reply-tree';
import { isTorcOnly } from './rules.ts';

const SHARED_CATEGORIES = CATEGORIES.filter((name) => name !== 'json' && name !== 'search');
const ROWS = COMMANDS.rows.flatMap((row) => row.subcommands ?? [row]).filter(({ name }) => !isTorcOnly(name));

/** One call of each command, with the minimum number of arguments. */
const SHORTEST = ROWS.map(({ name, arity }) => {
  const words = name.split('|');
  return [...words, ...Array.from({ length: Math.abs(arity) - words.length }, () => '1')];
});

/**
 * Intended differences: Torc allows a flush only to a user who may write every key. It also checks the patterns of SORT
 * before the command runs, so DRYRUN reports them.
 */
const STRICTER = /^\$"This user has no permissions to (write|read) every key, as '(flush(db|all)|sort(_ro)?)' does"$/;

/** Redis 7.0 finds no keys in a PFMERGE without sources, so any user can create the destination. Torc checks it. */
function isMergeWithoutSources(command: readonly Buffer[]): boolean {
  return command.length === 2 && String(command[0]) === 'pfmerge';
}

describe('ACL decisions match redis-server', {
  skip: isTestingRedis ? 'Torc is what is compared' : redisServerMissing,
}, () => {
  const files = new TempSecretFiles();
  const [torcFile, redisFile] = [files.write('torc.acl', ''), files.write('redis.acl', '')];
  let torc: TorcProcess;
  let redis: RedisProcess;
  let pair: ConnectionPair;
  before(async () => {
    [torc, redis] = await Promise.all([
      TorcProcess.start('--aclfile', torcFile),
      RedisProcess.start('--aclfile', redisFile),
    ]);
    pair = await ConnectionPair.open(torc.port, redis.port, 2);
  });
  after(async () => {
    pair[Symbol.dispose]();
    await Promise.all([torc.remove(), redis[Symbol.asyncDispose]()]);
    files[Symbol.dispose]();
  });

  async function setUser(rules: readonly string[]): Promise<void> {
    const set = await pair.one('ACL', 'SETUSER', 'u', 'reset', ...rules);
    assert.deepEqual(
      [formatReplyAsOneLine(set.torc), formatReplyAsOneLine(set.redis)],
      ['+"OK"', '+"OK"'],
      rules.join(' '),
    );
  }

  /**
   * Asserts that ACL DRYRUN gives the same result on both servers. Returns the number of commands that were allowed.
   */
  async function compare(commands: readonly CommandToSend[], about: string): Promise<number> {
    const replies = await pair.send(commands.map((command) => ['ACL', 'DRYRUN', 'u', ...command]));
    for (const [at, { torc: ours, redis: theirs }] of replies.entries()) {
      if (STRICTER.test(formatReplyAsOneLine(ours)) && formatReplyAsOneLine(theirs) === '+"OK"') continue;
      // Redis truncates the key name in its reply at a zero byte.
      assert.equal(
        formatReplyAsOneLine(ours).replace(/\\u0000[^']*/, ''),
        formatReplyAsOneLine(theirs),
        `${about}: ${commands[at]?.join(' ')}`,
      );
    }
    return replies.filter(({ redis: theirs }) => theirs.kind === '+').length;
  }

  test('granting or revoking each category has the same effect on every command', async (context) => {
    let allowed = 0;
    for (const category of SHARED_CATEGORIES) {
      for (const rules of [
        ['~*', '&*', `+@${category}`],
        ['~*', '&*', '+@all', `-@${category}`],
      ]) {
        await setUser(rules);
        allowed += await compare(SHORTEST, rules.join(' '));
      }
    }
    context.diagnostic(
      `${SHARED_CATEGORIES.length * 2 * ROWS.length} verdicts on ${ROWS.length} commands, ${allowed} of them allowed`,
    );
    assert.ok(allowed > SHARED_CATEGORIES.length * ROWS.length);
  });

  test('read and write key patterns have the same effect on every command with keys', async () => {
    const random = new SeededRandom(1);
    const keyed = ROWS.filter(({ keySpecs }) => keySpecs.length > 0);
    // A script gets a valid number of keys. Redis truncates an invalid one in this check, and rejects it afterwards.
    const make = (row: (typeof keyed)[number]): Buffer[] => {
      if (row.script === undefined) return randomCommand(row, random);
      return [row.name, 'x', String(random.int(3)), 'a', 'c'].map((word) => Buffer.from(word));
    };
    const madeUp = keyed.flatMap((row) => Array.from({ length: 16 }, () => make(row)));
    // In Redis `%R~*` does not cover the empty key; in Torc it does.
    const commands = madeUp.filter(
      (command) => command.every(({ length }) => length > 0) && !isMergeWithoutSources(command),
    );
    for (const keys of ['', '%R~*', '%W~*', '%R~[a-b]* %W~[b-z]*', '~?', '%R~a* (+@all %W~*)']) {
      await setUser(['+@all', ...keys.split(' ')]);
      await compare(commands, keys);
    }
  });

  test('PFMERGE without sources needs permission for its destination', async () => {
    await setUser(['+@all', '~other']);
    const { torc: verdict } = await pair.one('ACL', 'DRYRUN', 'u', 'PFMERGE', 'visits');
    assert.equal(formatReplyAsOneLine(verdict), `$"This user has no permissions to access the 'visits' key"`);
  });

  test('random sequences of command, subcommand and category rules have the same effect', async () => {
    const random = new SeededRandom(2);
    const targets = [
      '@all',
      '@read',
      '@fast',
      '@admin',
      '@slow',
      'get',
      'client',
      'client|id',
      'config',
      'config|get',
      'select',
    ];
    const words = [...targets.flatMap((target) => [`+${target}`, `-${target}`]), '+select|1', '(+@write ~*)'];
    for (let round = 0; round < 60; round += 1) {
      const rules = ['~*', ...Array.from({ length: 6 }, () => random.pick(words))];
      await setUser(rules);
      await compare(SHORTEST, rules.join(' '));
    }
  });

  test('every command of Redis can be named in a rule', async () => {
    const { redis: names } = await pair.one('COMMAND', 'LIST');
    await setUser(names.parts.map(({ text }) => `+${text}`));
  });

  test('each server loads the ACL file that the other saved', async () => {
    await setUser(
      'on >p ~1 %R~a* &news +@all -@dangerous +hset -client +client|id -xgroup|create (+keys %W~b)'.split(' '),
    );
    await pair.one('ACL', 'SAVE');
    const [ours, theirs] = [readFileSync(torcFile), readFileSync(redisFile)];
    files.write('torc.acl', theirs);
    files.write('redis.acl', ours);
    await pair.one('ACL', 'DELUSER', 'u');
    assert.equal(formatReplyAsOneLine((await pair.one('ACL', 'LOAD')).torc), '+"OK"');
    pair[Symbol.dispose]();
    pair = await ConnectionPair.open(torc.port, redis.port, 2);
    assert.ok((await compare(SHORTEST, 'loaded')) > 50);
  });
});
