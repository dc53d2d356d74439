/** The settings that the nodes of `torc dev` get from its flags and environment. */
import assert from 'node:assert/strict';
import os from 'node:os';
import { test } from 'node:test';
import type { ServeOptions } from '@torc/server/server';
import { devCommand } from '../../src/commands/dev.ts';
import { readStartConfig, startCommand } from '../../src/commands/start.ts';
import { foundersOf } from '../../src/dev/dev-members.ts';
import { readDevNodeSettings, UNSUPPORTED_SETTINGS } from '../../src/dev/dev-settings.ts';
import { ALL_SETTINGS } from '../../src/settings/start-settings.ts';

const MIB = 1024 * 1024;

/** Returns one option of each node, as `torc start` resolves it. */
function optionOfNodes<Name extends keyof ServeOptions>(
  name: Name,
  flags: string,
  environment: NodeJS.ProcessEnv = {},
): ServeOptions[Name][] {
  const dev = devCommand('');
  assert.deepEqual(dev.parseOptions(flags.split(' ')).unknown, []);
  const { args, secrets } = readDevNodeSettings(dev, environment, foundersOf(dev.opts()));
  assert.doesNotMatch(args.join(), /sesame/);
  return args.map((own) => {
    const start = startCommand();
    assert.deepEqual(start.parseOptions([...own]), { operands: [], unknown: [] });
    return readStartConfig(start, undefined, { ...environment, ...secrets }).plan.start.options[name];
  });
}

test('every setting is a flag of torc dev, or is listed as unsupported', () => {
  const flags = devCommand('').options.map((option) => option.name());
  const missing = ALL_SETTINGS.map(({ name }) => name).filter((name) => !flags.includes(name));
  assert.deepEqual(missing.toSorted(), UNSUPPORTED_SETTINGS.toSorted());
});

test('values, switches and secrets reach every node, and flags override the environment', () => {
  assert.deepEqual(optionOfNodes('clusterEnabled', '--cluster-enabled no'), [false, false, false]);
  assert.deepEqual(optionOfNodes('debugCommand', '--nodes 2 --enable-debug-command'), [true, true]);
  assert.deepEqual(optionOfNodes('salvage', '--nodes 1 --no-salvage', { TORC_SALVAGE: 'yes' }), [false]);
  assert.deepEqual(optionOfNodes('requirepass', '--nodes 2 --requirepass sesame'), ['sesame', 'sesame']);
});

test('the nodes share no port or socket', () => {
  assert.deepEqual(optionOfNodes('sentinelPort', '--sentinel-port 26379'), [26_379, 26_380, 26_381]);
  assert.deepEqual(optionOfNodes('metricsPort', '', { TORC_METRICS_PORT: '9464' }), [9464, 9465, 9466]);
  assert.deepEqual(optionOfNodes('metricsPort', '--metrics-port 0'), [0, 0, 0]);
  assert.deepEqual(optionOfNodes('unixSocket', '', { TORC_UNIXSOCKET: 'a.sock' }), ['a.sock', undefined, undefined]);
  assert.throws(() => optionOfNodes('advertise', '--advertise localhost:7000'), /only a host/);
});

test("the nodes divide the machine's memory among them", ({ mock }) => {
  mock.method(os, 'totalmem', () => 1024 * MIB);
  assert.equal(optionOfNodes('engine', '--nodes 2')[1]?.memoryBytes, 208 * MIB);
  assert.equal(optionOfNodes('engine', '--memory 300mb')[1]?.memoryBytes, 300 * MIB);
});

test('--replicas reaches every node, and needs a host for each replica', () => {
  const counts = optionOfNodes('replicas', '--nodes 4 --replicas 4').map((one) => one?.replicaCount);
  assert.deepEqual(counts, [4, 4, 4, 4]);
  assert.throws(() => optionOfNodes('replicas', '--nodes 6 --shards 2 --replicas 5'), /has 3 of 5: .*raise --nodes/);
  assert.throws(() => optionOfNodes('replicas', '--replicas east=3'), /data centre east has 0 of 3/);
  assert.throws(() => optionOfNodes('replicas', '', { TORC_REPLICAS: '0' }), /expected a number from 1 to 15/);
});
