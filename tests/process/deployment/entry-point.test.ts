/** The arguments that the image's entry point passes on, shown by a `torc` that only prints them. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { root } from '../../../tools/root.ts';

const folder = mkdtempSync(join(tmpdir(), 'torc-entry-point-'));
after(() => rmSync(folder, { recursive: true }));
writeFileSync(join(folder, 'torc'), '#!/bin/sh\nIFS=,; echo "$*"\n', { mode: 0o755 });
const script = readFileSync(join(root, 'packaging/docker/entrypoint.sh'), 'utf8').replace('cd /data', '');

function argumentsOf(command: string, variables: Readonly<Record<string, string>>): string {
  const options = { cwd: folder, env: { ...variables, PATH: folder }, encoding: 'utf8', stdio: 'pipe' } as const;
  return execFileSync('/bin/sh', ['-c', script, 'torc-entrypoint', ...command.split(' ')], options).trim();
}

for (const name of ['VALKEY_EXTRA_FLAGS', 'REDIS_EXTRA_FLAGS', 'REDIS_ARGS']) {
  test(`${name} is appended to the commands that start a node, without expanding wildcards`, () => {
    for (const [command, expected] of [
      ['start', 'start,--requirepass,t*'],
      ['valkey-server', 'start,/dev/null,--requirepass,t*'],
      ['redis-server redis.conf', 'start,redis.conf,--requirepass,t*'],
      ['--protected-mode no', 'start,/dev/null,--protected-mode,no,--requirepass,t*'],
      ['status', 'status'],
    ] as const) {
      assert.equal(argumentsOf(command, { [name]: ' --requirepass  t*\n' }), expected);
    }
  });
}

test('a file that another image would read prevents the start, unless the command names it', () => {
  const variables = { REDIS_OVERRIDES_FILE: 'overrides.conf' };
  assert.equal(argumentsOf('start', variables), 'start');
  writeFileSync(join(folder, 'overrides.conf'), 'requirepass sesame\n');
  for (const command of ['start', 'redis-server'])
    assert.throws(() => argumentsOf(command, variables), { status: 2, stderr: /run redis-server overrides\.conf/ });
  assert.equal(argumentsOf('redis-server overrides.conf', variables), 'start,overrides.conf');
});
