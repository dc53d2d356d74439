/** Long-running scripts report their progress. The time estimate is tested in `tools/cli/progress.test.ts`. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { test } from 'node:test';
import { root } from '../../../tools/root.ts';

const BEGUN = /: started; progress is printed every \d+ s|to go, until \d\d:\d\d/;

for (const line of [
  'sim/crash.ts',
  'sim/bugs.ts',
  'bench/main.ts engine --rows fill --keys 1000 --stores torc --rounds 1 --values 100',
]) {
  test(`tools/${line} prints a progress line on stderr while it runs`, async () => {
    const args = ['--conditions=torc-src', ...`tools/${line}`.split(' ')];
    const child = spawn(process.execPath, args, { cwd: root, stdio: ['ignore', 'ignore', 'pipe'], timeout: 120_000 });
    let said = '';
    for await (const chunk of child.stderr) {
      said += String(chunk);
      // Let the benchmark finish: it is short, and has to remove its directory.
      if (BEGUN.test(said) && !line.startsWith('bench')) child.kill();
    }
    assert.match(said, BEGUN);
  });
}
