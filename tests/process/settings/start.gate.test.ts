/** `torc start` as a real process: its help, a configuration file, `--config-check`, and invalid settings. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { ALL_SETTINGS } from '@torc/cli/settings/start-settings';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

describe('torc start', { timeout: 600_000 }, () => {
  const place = new TorcShellSandbox();
  after(() => place.remove());

  test('--help names every setting with its default', async () => {
    const { code, text } = await place.sh('torc start --help');
    assert.equal(code, 0);
    const help = text.replaceAll(/\s+/g, ' ');
    for (const { name, valueName, defaultValue } of ALL_SETTINGS) {
      assert.ok(help.includes(`--${name} ${valueName === undefined ? '' : `<${valueName}>`}`), name);
      const says = typeof defaultValue === 'object' ? defaultValue.description : defaultValue;
      if (valueName !== undefined && says !== undefined)
        assert.ok(help.includes(`default: ${says})`), `${name}: ${says}`);
    }
    assert.ok(!text.includes('\u001b'), 'no colours where there is no terminal');
  });

  for (const [line, message] of [
    ['torc start --memory 1,5gb', /--memory.*expected a size from 1mb to 1024gb/s],
    ['torc start --memory 100mb --memtable 50mb', /less than three memtables of 50mb/],
    ['torc start --codec zstd', /Allowed choices are none, lz4, deflate/],
    ['TORC_FILTER_BITS=41 torc start', /TORC_FILTER_BITS: invalid value "41" for filter-bits: .* from 0 to 40/],
    ['torc start --config nowhere.toml', /nowhere\.toml: there is no such file/],
  ] as const) {
    test(`${line} exits with 2, and creates no data directory`, async () => {
      const { code, text, err } = await place.sh(line);
      assert.deepEqual([code, text], [2, '']);
      assert.match(err, message);
      assert.ok(!existsSync(join(place.folder, 'data')));
    });
  }

  test('ignores the TORC_PORT variable that Kubernetes sets for a service named torc', async () => {
    const links = { TORC_PORT: 'tcp://10.96.0.12:6379', TORC_METRICS_PORT: 'tcp://10.96.0.13:80' };
    const { code, text } = await place.sh('torc start --print-config', 1, links);
    assert.equal(code, 0);
    assert.match(text, /^port = 7379 +# default$/m);
    assert.match(text, /^# metrics-port = … +# not set$/m);
    const { err } = await place.sh('torc get k --port 1', 1, links);
    assert.doesNotMatch(err, /TORC_PORT/);
  });

  test('applies the settings of the --config file', async () => {
    writeFileSync(join(place.folder, 'torc.toml'), 'max-value-bytes = 100\n');
    const port = await place.node('--config', join(place.folder, 'torc.toml'));
    const large = await place.sh('head -c 101 /dev/zero | torc put k', port);
    assert.equal(large.code, 1);
    assert.match(large.err, /value too long \(at most 100/);
  });

  test('--config-check creates no data directory, and rejects a file in its place', async () => {
    const fresh = await place.sh('torc start --config-check --data fresh');
    assert.deepEqual([fresh.code, fresh.err], [0, '']);
    assert.match(
      fresh.text,
      /^configuration is valid: a standalone node on 127\.0\.0\.1:1, using a new directory fresh\n$/,
    );
    assert.ok(!existsSync(join(place.folder, 'fresh')));
    const file = await place.sh('touch file; torc start --config-check --data file');
    assert.deepEqual([file.code, file.text], [2, '']);
    assert.match(file.err, /^error: the data directory file cannot be used: .*not a directory/);
  });

  test('--config-check reports a truncated commit log with the same message as a real start', async () => {
    const node = await place.start(/^torc ready/m, 'start', '--port', '0', '--data', 'd');
    const port = Number(/^torc ready resp=\S+:(\d+)/m.exec(node.output)?.[1]);
    assert.equal((await place.sh('torc put a 1', port)).code, 0);
    const beside = await place.sh('torc start --config-check --data d');
    assert.equal(beside.code, 0, beside.err);
    assert.equal(await node.stop(), 0);
    const before = readdirSync(join(place.folder, 'd'));
    const whole = await place.sh('torc start --config-check --data d');
    assert.match(whole.text, /^configuration is valid: a standalone node/, whole.err);
    assert.deepEqual(readdirSync(join(place.folder, 'd')), before, 'nothing is written');
    const log = join(place.folder, 'd', before.filter((name) => /^log-\d+$/.test(name)).at(-1) ?? '');
    truncateSync(log, statSync(log).size - 30);
    const checked = await place.sh('torc start --config-check --data d');
    const started = await place.sh('torc start --port 0 --data d');
    assert.deepEqual([checked.code, started.code], [2, 1]);
    const [, problem = ''] = /^torc: (.*)$/m.exec(started.err) ?? [];
    assert.match(problem, /its end is missing.*--salvage/);
    assert.ok(checked.err.startsWith(`error: ${problem}\n`), checked.err);
    const salvaged = await place.sh('torc start --config-check --data d --salvage');
    assert.equal(salvaged.code, 0, salvaged.err);
  });
});
