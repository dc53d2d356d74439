/**
 * Tests that a node re-executes its runtime once, keeping its process id, and never if that would close a file
 * descriptor.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { V8_LAUNCH_FLAGS, shouldRelaunch } from '../src/process/relaunch.ts';

test('re-executing Node with V8 flags keeps the pid, stdin and environment, and prints nothing', () => {
  const script = `
    const { relaunchWithV8Flags } = await import('${import.meta.resolve('../src/process/relaunch.ts')}');
    relaunchWithV8Flags();
    const input = (await import('node:fs')).readFileSync(0, 'utf8');
    console.log(process.pid, process.execArgv[0], input, process.env.WORD);`;
  const options = { input: 'in', env: { WORD: 'kept' }, encoding: 'utf8', timeout: 60_000 } as const;
  const { pid, stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script], options);
  assert.deepEqual([stdout, stderr], [`${pid} ${V8_LAUNCH_FLAGS[0]} in kept\n`, '']);
});

test('Node is not re-executed with V8 flags if it has IPC, a /dev/fd argument, a profiler or its own V8 flags', () => {
  const plain = { flags: [], words: ['start', undefined], hasChannel: false };
  assert.equal(shouldRelaunch(plain), true);
  assert.equal(shouldRelaunch({ ...plain, flags: ['--cpu-prof'] }), false);
  assert.equal(shouldRelaunch({ ...plain, hasChannel: true }), false);
  assert.equal(shouldRelaunch({ ...plain, words: ['--config=/dev/fd/63'] }), false);
  assert.equal(shouldRelaunch({ ...plain, flags: ['--max-semi-space-size=16'] }), false);
});
