/** Tests the autoscaler's command provider, using scripts that the test supplies. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ExternalCommandNodeProvider } from '../../src/autoscale/external-command-node-provider.ts';

const folder = mkdtempSync(join(tmpdir(), 'torc test-'));
// The provider's child processes do not keep the event loop alive, so this timer does.
const alive = setInterval(() => {}, 1000);
after(() => {
  clearInterval(alive);
  rmSync(folder, { recursive: true, force: true });
});

const NODE = { name: 'auto-1', number: 1 };

function providerOf(name: string, script: string, timeoutMs = 60_000): ExternalCommandNodeProvider {
  const path = join(folder, name);
  if (script !== '') writeFileSync(path, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return new ExternalCommandNodeProvider(
    { kind: 'command', prefix: 'auto-', start: path, stop: path, timeoutMs },
    '127.0.0.1:1',
  );
}

test("the provider's programs receive the node name and address, but none of the node's settings", async (t) => {
  process.env['TORC_REQUIREPASS'] = 'secret';
  t.after(() => delete process.env['TORC_REQUIREPASS']);
  const provider = providerOf('tells', 'echo "$# $* [$TORC_REQUIREPASS]" >> "$0.out"');
  await provider.start(NODE);
  await provider.stop(NODE);
  assert.equal(readFileSync(join(folder, 'tells.out'), 'utf8'), '2 auto-1 127.0.0.1:1 []\n1 auto-1 []\n');
});

test('the error of a failed program has its exit code and the end of its stderr', async () => {
  const provider = providerOf('fails', 'seq 1000 >&2; echo no quota >&2; exit 3');
  await assert.rejects(provider.start(NODE), { name: 'ProviderError', message: /exit code 3: .{0,500} no quota$/ });
  await assert.rejects(providerOf('missing', '').start(NODE), { name: 'ProviderError', message: /ENOENT/ });
});

test('a program that takes too long is killed with its children', async () => {
  const provider = providerOf('hangs', '(sleep 1; touch "$0.late") & wait', 50);
  await assert.rejects(provider.start(NODE), /did not exit within 0.05 s/);
  await sleep(1200);
  assert.ok(!existsSync(join(folder, 'hangs.late')));
});
