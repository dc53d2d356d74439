/**
 * Compares the commands on collections with redis-server: with default, tiny and cold pages, and on a ring of three
 * in both layouts.
 *
 * `TORC_DIFFERENTIAL_GROUPS=hash,set` selects suites, and `TORC_DIFFERENTIAL_SETUPS=tiny` selects setups. `TORC_SEED`
 * repeats a run, and `TORC_DIFFERENTIAL_COMMANDS` sets its length.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { TINY_TREE_SIZE_LIMITS_FOR_TESTS } from '@torc/collections/pages/tree-size-limits';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { InProcessRing } from '../../../support/in-process-ring.ts';
import { StandaloneNode } from '../../../support/standalone-node.ts';
import { Coverage } from '../coverage.ts';
import { findRedisServerOfVersion, RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import type { RingLayout } from '@torc/testkit/processes/torc-ring';
import { SEED } from '@torc/testkit/seed';
import { runSuite, type SuiteRunOptions } from './suite-run.ts';
import type { Suite } from './suite.ts';
import { rowsOf, SUITES } from './suites.ts';

type Servers = AsyncDisposable & Pick<SuiteRunOptions, 'torcPorts' | 'beforeBatch'>;

interface Setup {
  readonly name: string;
  readonly protocol: 2 | 3;
  /** The number of calls for each command of a suite. */
  readonly callsEach: number;
  start(): Promise<Servers>;
}

const REDIS_8 = findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8');

const EXTRA_ROUNDS = 20;
const EXTRA_CALLS_EACH = 35;

const TINY = { treeSizes: TINY_TREE_SIZE_LIMITS_FOR_TESTS };

const SETUPS: readonly Setup[] = [
  { name: 'default', protocol: 3, callsEach: 35, start: () => standalone({}, false) },
  { name: 'tiny', protocol: 2, callsEach: 55, start: () => standalone(TINY, false) },
  { name: 'cold', protocol: 3, callsEach: 10, start: () => standalone(TINY, true) },
  { name: 'ring', protocol: 2, callsEach: 10, start: () => ring('sharded') },
  { name: 'default-ring', protocol: 3, callsEach: 10, start: () => ring('default') },
];

async function standalone(settings: Partial<typeof TINY>, isCold: boolean): Promise<Servers> {
  const node = await StandaloneNode.start(settings);
  const servers = { torcPorts: [node.port], [Symbol.asyncDispose]: () => node[Symbol.asyncDispose]() };
  return isCold ? { ...servers, beforeBatch: () => node.evict() } : servers;
}

async function ring(layout: RingLayout): Promise<Servers> {
  const led = await InProcessRing.start({ ...TINY, layout });
  return {
    torcPorts: led.nodes.map(({ port }) => port),
    [Symbol.asyncDispose]: () => led[Symbol.asyncDispose](),
  };
}

function isSelected(variable: string, name: string): boolean {
  return process.env[variable]?.split(',').includes(name) ?? true;
}

const suites = SUITES.filter(
  (suite) => isSelected('TORC_DIFFERENTIAL_GROUPS', suite.group) && rowsOf(suite).length > 0,
);
const setups = SETUPS.filter(({ name }) => isSelected('TORC_DIFFERENTIAL_SETUPS', name));

describe('collection commands match redis-server', { skip: skipUnlessTorc || redisServerMissing }, () => {
  const coverage = new Coverage();
  let redis7: RedisProcess;
  let redis8: RedisProcess | undefined;
  before(async () => {
    // Redis checks the timeouts of blocked clients `hz` times a second.
    redis7 = await RedisProcess.start('--hz', '500');
    if (REDIS_8.missing === false) redis8 = await RedisProcess.startProgram(REDIS_8.program, '--hz', '500');
  });
  after(() => Promise.all([redis7[Symbol.asyncDispose](), redis8?.[Symbol.asyncDispose]()]));
  const redisPortFor = ({ needsRedis8 }: Suite): number =>
    (needsRedis8 === true ? (redis8 as RedisProcess) : redis7).port;

  for (const setup of setups) {
    describe(`${setup.name} setup, RESP${setup.protocol}`, () => {
      let servers: Servers;
      before(async () => {
        servers = await setup.start();
      });
      after(() => servers[Symbol.asyncDispose]());

      for (const suite of suites) {
        const commands = Number(process.env['TORC_DIFFERENTIAL_COMMANDS'] ?? setup.callsEach * rowsOf(suite).length);
        const { needsRedis8 = false } = suite;
        test(
          `${commands} random ${suite.group} commands give the same results, seed ${SEED}`,
          { skip: needsRedis8 && REDIS_8.missing },
          () =>
            runSuite({
              ...servers,
              suite,
              redisPort: redisPortFor(suite),
              protocol: setup.protocol,
              seed: SEED,
              stream: SETUPS.indexOf(setup),
              commands,
              coverage,
              comparesEvents: servers.torcPorts.length === 1,
            }),
        );
      }
    });
  }

  const isPartial = setups.length < SETUPS.length;
  test(`every command succeeded at least once, seed ${SEED}`, { skip: isPartial || REDIS_8.missing }, async () => {
    await using servers = await standalone({}, false);
    for (const suite of suites) {
      const names = rowsOf(suite).map(({ name }) => name);
      // With an unlucky seed, a command that is rarely valid has only failed so far, and its suite runs for longer.
      for (let round = 0; round < EXTRA_ROUNDS && coverage.missing(new Set(), names).length > 0; round += 1) {
        await runSuite({
          torcPorts: servers.torcPorts,
          suite,
          redisPort: redisPortFor(suite),
          protocol: 2,
          seed: SEED,
          stream: SETUPS.length + round,
          commands: EXTRA_CALLS_EACH * names.length,
          coverage,
          comparesEvents: true,
        });
      }
      assert.deepEqual(coverage.missing(new Set(), names), []);
    }
  });
});
