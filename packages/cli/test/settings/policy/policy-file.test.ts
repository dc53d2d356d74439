/** Parsing of autoscaler policy files, including common mistakes. Parsing starts no process and opens no connection. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { type AutoscaleSettings, DEFAULT_POLICY } from '@torc/server/autoscale/autoscale-settings';
import { readPolicyFile } from '../../../src/settings/policy/policy-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'torc-policy-'));
after(() => rmSync(folder, { recursive: true, force: true }));
writeFileSync(join(folder, 'run.sh'), '', { mode: 0o755 });
writeFileSync(join(folder, 'plain.txt'), '');

function read(content: string | Buffer, advises = false): AutoscaleSettings {
  writeFileSync(join(folder, 'policy.toml'), content);
  return readPolicyFile(join(folder, 'policy.toml'), advises);
}

test("an empty file and the manual's example both give the default policy", () => {
  const page = readFileSync(new URL('../../../../../docs/operating/autoscaling.md', import.meta.url), 'utf8');
  assert.deepEqual(read(''), { policy: DEFAULT_POLICY, provider: undefined, joinTimeoutMs: 600_000 });
  assert.deepEqual(read(/```toml\n(.*?)```/s.exec(page)?.[1] ?? 'none'), read(''));
});

test('encoding, line endings, spaces and the case of values do not change the parsed policy', () => {
  const clean =
    '[grow]\np99 = "20ms"\ndisk = "off"\n[provider]\nkind = "command"\nstart = "run.sh"\nstop = "./run.sh"\n';
  const wanted = read(clean);
  assert.deepEqual(wanted.policy.grow.thresholds, { eventLoop: 0.6, p99Ms: 20 });
  assert.equal(wanted.provider?.kind === 'command' && wanted.provider.start, join(folder, 'run.sh'));
  const typed = `\uFEFF${clean.replace('20ms', '20 MS').replace('off', 'OFF').replace('command', 'Command ')}`;
  const windows = typed.replaceAll('\n', '\r\n\r\n');
  for (const content of [windows, Buffer.from(windows, 'utf16le')]) assert.deepEqual(read(content), wanted);
});

test('each kind of invalid policy setting is reported with its remedy', () => {
  const kubernetes = '[provider]\nkind = "kubernetes"\nnamespace = "shop"\nstatefulset = "torc"\n';
  const mistakes: readonly (readonly [string, RegExp])[] = [
    ['max_nodes = 5', /max_nodes: unknown setting; did you mean max-nodes\?/],
    ['min-nodes = 5\nmax-nodes = 4', /max-nodes: must be at least min-nodes/],
    ['every = "1ms"', /every: expected a duration from 100ms to 1h/],
    ['may-shard = "16"', /may-shard: invalid databases "16"/],
    ['grow = 3', /grow: expected a table/],
    ['[grow]\ndisk = 70%', /line 2: invalid TOML: .*needs quotes/],
    [
      '[grow]\ndisk = 0.7\np99 = 20',
      /grow.disk: expected a percentage .*\n.*grow.p99: expected a duration with a unit/,
    ],
    ['[grow]\nevent-loop = "25%"', /shrink.event-loop: must be below grow.event-loop/],
    ['[provider]', /provider.kind: this setting is required/],
    ['[provider]\nkind = "cloud"', /one of process, kubernetes, command/],
    [
      '[provider]\nkind = "process"\nprefix = "../x"',
      /prefix: .*\n.*first-port: this setting is required.\n.*directory: this setting is/,
    ],
    ['[provider]\nkind = "command"\nstart = "gone.sh"\nstop = "plain.txt"', /there is no file .*\n.*may not run/],
    [kubernetes, /provider.server: this setting is required/],
    [`${kubernetes}server = "http://api.invalid"`, /requires https/],
    [`${kubernetes}server = "https://me:pw@api.invalid"`, /without a user/],
    [`${kubernetes.replace('shop', '../x')}server = "https://api.invalid"`, /namespace: expected a Kubernetes name/],
  ];
  for (const [content, message] of mistakes) assert.throws(() => read(content), { name: 'SettingsError', message });
  assert.throws(() => readPolicyFile(join(folder, 'none.toml')), /there is no such file$/);
});

test('may-shard takes one database or a list', () => {
  assert.deepEqual(read('may-shard = 0').policy.mayShard, [0]);
  assert.deepEqual(read('may-shard = "0,2-3"').policy.mayShard, [0, 2, 3]);
});

test('the [provider] table of an autoscaling policy is ignored with --advise', () => {
  assert.equal(read('[provider]\nkind = "command"\nstart = "gone.sh"', true).provider, undefined);
});
