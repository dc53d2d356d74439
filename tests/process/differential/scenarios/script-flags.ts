/** Compares, for every command, whether each script flag and each read-only form lets a script call it. */
import assert from 'node:assert/strict';
import { sha1Hex } from '@torc/base/sha1';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import { IN_SCRIPTS_SINCE_7_2 } from '../rules.ts';
import { ReplyComparer, type Scenario } from '../scenario.ts';

/** Calls the command in `args`, and returns its error or `ran`. */
const BODY = "local reply = redis.pcall(unpack(args)) return type(reply) == 'table' and reply.err or 'ran'";
const PLAIN = `local args = ARGV ${BODY}`;

const FLAGS = ['no-writes', 'allow-oom', 'allow-stale', 'no-cluster', 'allow-cross-slot-keys'];
const functionName = (flag: string): string => flag.replaceAll('-', '_');
const LIBRARY = `#!lua name=flags\nlocal function call(_, args) ${BODY} end ${FLAGS.map(
  (flag) => `redis.register_function{function_name = '${functionName(flag)}', callback = call, flags = {'${flag}'}}`,
).join(' ')}`;

const FORMS: readonly (readonly string[])[] = [
  ['EVAL', PLAIN],
  ['EVAL_RO', PLAIN],
  ['EVALSHA_RO', sha1Hex(PLAIN)],
  ...['', ...FLAGS].flatMap((flag) => ['EVAL', 'EVAL_RO'].map((name) => [name, `#!lua flags=${flag}\n${PLAIN}`])),
  ...FLAGS.flatMap((flag) => ['FCALL', 'FCALL_RO'].map((name) => [name, functionName(flag)])),
];

const REFUSALS = /not allowed from script|not allowed from read-only scripts|with write flag using|cannot run '/;

/** The commands that Torc refuses in every script, because they cover all keys. */
const ALL_KEYS = 'flushall swapdb cluster|countkeysinslot cluster|getkeysinslot'.split(' ');

/** Applies the differences that `docs/using/scripts.md` lists to the verdict of Redis. */
function expectedVerdict(name: string, ofRedis: string): string {
  if (ofRedis === 'allowed' && ALL_KEYS.includes(name)) return "cannot run '";
  if (ofRedis === 'allowed' && /^slowlog\|(?!help)/.test(name)) return 'not allowed from script';
  // Redis stores the count in the value. Torc's PFCOUNT writes nothing.
  return name === 'pfcount' && ofRedis === 'not allowed from read-only scripts' ? 'allowed' : ofRedis;
}

function verdictOf(reply: ReplyTree): string {
  return REFUSALS.exec(formatReplyAsOneLine(reply))?.[0] ?? 'allowed';
}

export const SCRIPT_FLAGS_SCENARIO: Scenario = {
  name: 'script flags and read-only forms',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    await judge.same('FUNCTION', 'LOAD', LIBRARY);
    const differences: string[] = [];
    for (const { name, arity } of COMMANDS.rows.flatMap((row) => row.subcommands ?? [row])) {
      // The transcripts compare these with Redis 8.8.
      if (IN_SCRIPTS_SINCE_7_2.has(name)) continue;
      const words = name.split('|');
      while (words.length < Math.abs(arity)) words.push('0');
      const calls = FORMS.map((form) => [...form, '0', ...words]);
      const [torc, redis] = await Promise.all([judge.pair.torc.send(calls), judge.pair.redis.send(calls)]);
      if (formatReplyAsOneLine(redis[0] as ReplyTree).includes('Unknown Redis command')) continue;
      const verdicts = calls.map((_, at) => [torc, redis].map((replies) => verdictOf(replies[at] as ReplyTree)));
      const at = verdicts.findIndex(([ours, theirs = '']) => ours !== expectedVerdict(name, theirs));
      if (at >= 0) differences.push(`${name} in ${FORMS[at]?.join(' ').slice(0, 40)}: ${verdicts[at]?.join(' / ')}`);
    }
    assert.deepEqual(differences, []);
    await judge.same('FUNCTION', 'FLUSH');
    await judge.same('FLUSHALL');
  },
};
