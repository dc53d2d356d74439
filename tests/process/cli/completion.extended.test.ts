/** Tests the completion scripts in real shells. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { torcProgram } from '@torc/cli/program';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

function missing(shell: string): string | false {
  return spawnSync(shell, ['--version']).status === 0 ? false : `${shell} is not installed`;
}

describe('torc completion', { timeout: 480_000 }, () => {
  const place = new TorcShellSandbox();
  mkdirSync(join(place.folder, 'a directory'));
  before(() => place.sh('torc completion bash > torc.bash; torc completion fish > torc.fish'));
  after(() => place.remove());

  async function inBash(...words: readonly string[]): Promise<string[]> {
    const list = words.map((word) => `'${word}'`).join(' ');
    const line = `eval "$(<torc.bash)"; COMP_WORDS=(torc ${list}); COMP_CWORD=${words.length}; _torc; printf '%s\\n' "\${COMPREPLY[@]}"`;
    const { text, err } = await place.sh(line);
    assert.equal(err, '');
    return text.split('\n').filter((word) => word !== '');
  }

  test('bash completes commands, options, option values and directories', async () => {
    const program = await torcProgram('');
    const names = program.commands.map((command) => command.name());
    assert.deepEqual(await inBash(''), [...names, '--help', '--version']);
    assert.deepEqual(await inBash('s'), ['start', 'status', 'scan']);
    assert.deepEqual(await inBash('start', '--compa'), ['--compaction-rate', '--compaction-threads']);
    assert.deepEqual(await inBash('start', '--codec', ''), ['none', 'lz4', 'deflate']);
    assert.deepEqual(await inBash('get', '--level', 'each'), ['each_quorum']);
    assert.deepEqual(await inBash('completion', ''), ['bash', 'zsh', 'fish']);
    assert.deepEqual(await inBash('fsck', 'a'), ['a directory']);
    assert.deepEqual(await inBash('start', '--data', 'a'), ['a directory']);
    assert.deepEqual(await inBash('start', '--port', ''), []);
  });

  test('zsh loads the script, and receives valid option specifications', { skip: missing('zsh') }, async () => {
    // Stubs zsh's completion functions to print the specifications that they receive.
    const line = `torc completion zsh > _torc.zsh; zsh -fc 'compdef() { :; }; _arguments() { print -l -- "$@"; }; _describe() { print -l -- $commands; }; source ./_torc.zsh; CURRENT=2; words=(torc ""); _torc; CURRENT=3; words=(torc start ""); _torc'`;
    const { code, text, err } = await place.sh(line);
    assert.deepEqual([code, err], [0, '']);
    assert.match(text, /^get:Print the value of a key$/m);
    assert.match(
      text,
      /^--codec\[compression of tables in all sorted runs except the oldest\]:codec:\(none lz4 deflate\)$/m,
    );
    assert.match(text, /^--data\[data directory\]:data:_files -\/$/m);
  });

  test('fish completes commands, options and option values', { skip: missing('fish') }, async () => {
    const asked = async (typed: string): Promise<string> => {
      const { text, err } = await place.sh(`fish --no-config -c 'source torc.fish; complete -C "${typed}"'`);
      assert.equal(err, '');
      return text;
    };
    assert.match(await asked('torc g'), /^get\tPrint the value of a key\n$/);
    assert.match(await asked('torc start --codec '), /^deflate\t.*\nlz4\t.*\nnone\t.*\n$/);
    assert.match(await asked('torc start --memt'), /^--memtable\t/);
  });
});
