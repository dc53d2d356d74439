/** The spellings that the command line accepts, and its answers to others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolveCommandAliases, torcProgram } from '../src/program.ts';

test('aliases such as SET, HELP and -V are accepted, also in upper case', () => {
  assert.deepEqual(resolveCommandAliases(['SET', 'K', 'V']), ['put', 'K', 'V']);
  assert.deepEqual(resolveCommandAliases(['GET', 'k']), ['get', 'k']);
  assert.deepEqual(resolveCommandAliases(['HELP', 'set']), ['put', '--help']);
  assert.deepEqual(resolveCommandAliases(['-V']), ['--version']);
  assert.deepEqual(resolveCommandAliases(['nosuch']), ['nosuch']);
});

async function answerTo(line: string): Promise<string> {
  const typed = resolveCommandAliases(line.split(' '));
  const program = await torcProgram('', typed[0]);
  let text = '';
  const write = (more: string): void => void (text += more);
  for (const command of [program, ...program.commands]) command.configureOutput({ writeOut: write, writeErr: write });
  await assert.rejects(program.parseAsync(typed, { from: 'user' }));
  return text;
}

test('a guessed or misspelt word gets advice', async () => {
  for (const [line, advice] of [
    ['restore backups --resume', /^error: unknown command 'restore'\nTo restore a backup, use torc backup restore/],
    ['help restore', /use torc backup restore/],
    ['KEYS *', /use torc scan/],
    ['restart', /SIGTERM/],
    ['stauts', /Did you mean status\?/],
    ['get k --prot=1', /Did you mean --port\?/],
  ] as const)
    assert.match(await answerTo(line), advice);
});

test('no destructive command or option is suggested', async () => {
  const commands = 'remote rename resolve revoke recovery discover replay release dl deploy pub reset rm'.split(' ');
  const options = ['import x --replica', 'recover --accept', 'compact --delete-checkpoint', 'db shard 1 --for'];
  for (const line of [...commands, ...options]) {
    const advice = (await answerTo(line)).split('\n').slice(1, -2).join();
    assert.doesNotMatch(advice, /\b(del|put|recover|remove|replace|accept|delete|force)\b/, line);
  }
});
