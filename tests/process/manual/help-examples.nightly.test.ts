/**
 * Runs every example in every help text verbatim against a ring, in a shell with `torc` and `jq`. Examples that start
 * nodes are stopped as soon as they are ready.
 */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { torcProgram } from '@torc/cli/program';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

/** Extracts the example commands from a help text in the format of `teach`. */
function examplesOf(help: string): string[] {
  const lines = help.split('\n');
  const from = lines.findIndex((line) => line.includes('Examples:'));
  const to = lines.indexOf('', from);
  return lines.slice(from + 1, to).map((line) => line.trim().split(/ {2,}/)[0] ?? '');
}

/** Examples that may exit with 1, such as those that refer to a key or data centre that does not exist. */
const MAY_FAIL = /^torc del code backup|^eval |^torc dc \w+ east /;

describe('the examples in the help texts', { timeout: 480_000 }, async () => {
  const place = new TorcShellSandbox();
  let port = 0;
  /** Port of the first standby node. The examples refer to the two standbys as ports 7382 and 7383. */
  let standbyPort = 0;
  const program = await torcProgram('');
  const examples = program.commands.map((command) => {
    let help = '';
    command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
    return [command.name(), examplesOf(help)] as const;
  });

  before(async () => {
    port = await place.ring('--partitions', '64');
    // Create the nodes, directories and keys that the examples refer to.
    standbyPort = await freePortRange(2);
    for (const at of [0, 1]) {
      const flags = `--standby --node n${4 + at} --port ${standbyPort + at} --data n${4 + at}`;
      await place.start(/^torc forming/m, 'start', ...flags.split(' '));
    }
    mkdirSync(join(place.folder, 'notes'));
    writeFileSync(join(place.folder, 'redis.conf'), 'maxclients 500\n');
    await place.start(/^torc ready/m, 'start', '--port', '0', '--data', 'data/node-1').then((node) => node.stop());
    const made = await place.sh(
      'torc put greeting hello && torc put user:1:name x && torc put tmp:1 x && torc put code 42 && torc export dump.rdb',
      port,
    );
    assert.equal(made.code, 0, made.err);
  });
  after(() => place.remove());

  for (const [name, lines] of examples) {
    test(`every example in torc ${name} --help runs`, async () => {
      assert.ok(lines.length >= 2, 'a help without examples');
      for (const line of lines) {
        if (/^torc (start|dev)(?!.*--(print-config|config-check))/.test(line)) await startsAndStops(line);
        else {
          // On a busy machine, a node may briefly be considered down, or a partition may be changing leaders.
          const patient = line.startsWith('torc status') ? `until ${line}; do sleep 0.5; done` : line;
          const { code, text, err } = await place.sh(withStandbys(patient), port);
          assert.ok(code === 0 || (code === 1 && MAY_FAIL.test(line)), `${line}\nended with ${code}\n${text}${err}`);
        }
      }
    });
  }

  function withStandbys(line: string): string {
    return line.replaceAll(/:(738[23])\b/g, (_, named) => `:${standbyPort + Number(named) - 7382}`);
  }

  /** Runs a `start` or `dev` example on free ports and in a fresh directory, then stops it. */
  async function startsAndStops(line: string): Promise<void> {
    const [, command = '', ...args] = line.split(' ');
    const isDev = command === 'dev';
    const own = isDev ? String(await freePortRange(6)) : '0';
    const folder = mkdtempSync(join(place.folder, 'data-'));
    const running = await place.start(
      isDev ? /^torc cluster ready/m : /^torc ready/m,
      command,
      ...args,
      '--port',
      own,
      '--data',
      folder,
    );
    assert.equal(await running.stop(), 0, running.output);
  }
});
