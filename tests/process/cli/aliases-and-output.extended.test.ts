/** Alternative spellings of commands, and commands whose output pipe is closed early. */
import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { packageVersion } from '@torc/cli/version';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

describe('command aliases and output', { timeout: 480_000 }, () => {
  const place = new TorcShellSandbox();
  after(() => place.remove());

  for (const line of ['torc -v', 'torc -V', 'torc version', 'torc --version']) {
    test(`${line} prints the version`, async () => {
      assert.deepEqual(await place.sh(line).then(({ code, text }) => [code, text]), [0, `${packageVersion()}\n`]);
    });
  }

  test('torc help [command] prints the same as torc [command] --help', async () => {
    for (const [typed, meant] of [
      ['torc help', 'torc --help'],
      ['torc help get', 'torc get --help'],
      ['torc help set', 'torc put --help'],
    ] as const) {
      const [one, other] = await Promise.all([place.sh(typed), place.sh(meant)]);
      assert.deepEqual([one.code, one.text, one.err], [0, other.text, '']);
    }
  });

  test('a command exits quietly with 0 when its output pipe is closed', async () => {
    for (const line of [
      'torc nosuch --help',
      'torc start --print-config',
      'torc completion bash',
      'torc start --help',
    ]) {
      const { code, err } = await place.sh(`set -o pipefail; ${line} | true`);
      assert.deepEqual([line, code, err], [line, 0, '']);
    }
  });

  test('torc status and torc info report the disk and memory use of a node after a write', async () => {
    const port = await place.node('--memory', '300mb');
    assert.equal((await place.sh('torc set greeting hello && torc get greeting', port)).text, 'stored\nhello');
    const { text } = await place.sh("torc status --json | jq '.diskBytes > 0 and .engine.tableBytes == 0'", port);
    assert.equal(text, 'true\n', 'what is in the log is on the disk, too');
    assert.match((await place.sh('torc status', port)).text, /^1 key, \d.* [KM]iB on disk, no tables/m);
    const info = (await place.sh('torc info', port)).text;
    assert.match(info, /torc_memory_budget_bytes\D+314572800\b/);
    const dataBytes = Number(/used_memory_dataset\D+(\d+)/.exec(info)?.[1]);
    assert.ok(dataBytes > 0 && dataBytes < 1_000_000, `${dataBytes} for one small key`);
  });
});
