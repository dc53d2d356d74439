/**
 * Runs small programs that use popular client libraries in their documented way, and checks their results against a
 * ring.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { RING_LAYOUTS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until, pollNumberUntil } from '@torc/testkit/until';
import { installPrograms, type InstalledPrograms } from './installed.ts';
import { TESTED_PROGRAMS } from './tested-programs.ts';

const LIMIT_MS = 120_000;

async function outputOf({ folder }: InstalledPrograms, file: string, program: string, ring: TorcRing): Promise<string> {
  const args = [program, ...ring.ports.map(String)];
  const { stdout } = await promisify(execFile)(file, args, { cwd: folder, timeout: LIMIT_MS, killSignal: 'SIGKILL' });
  return stdout.trim();
}

async function empty(ring: TorcRing): Promise<void> {
  using client = await RawRespClient.connect(ring.node(1).port);
  await until('the ring is empty', LIMIT_MS, async () => (await client.command('FLUSHALL')) === 'OK');
}

describe('programs with client libraries on a ring of three', { skip: skipUnlessTorc }, () => {
  const [node, python, go] = [installPrograms('node'), installPrograms('python'), installPrograms('go')];
  for (const layout of RING_LAYOUTS) {
    describe(`in the ${layout} layout`, () => {
      let ring: TorcRing;
      before(async () => {
        ring = await TorcRing.start({ layout });
        await empty(ring);
      });
      after(() => ring[Symbol.asyncDispose]());

      for (const { name, covers, environment, script } of TESTED_PROGRAMS) {
        if (script === undefined) continue;
        const [language, file] = environment === 'python' ? [python, 'venv/bin/python'] : [node, process.execPath];
        test(`${name} works: ${covers}`, { skip: language.missing }, async () => {
          assert.equal(await outputOf(language, file, script, ring), 'done');
        });
      }

      test('go-redis: DBSize of a plain client counts the whole ring', { skip: go.missing }, async () => {
        await empty(ring);
        assert.equal(await outputOf(go, './dbsize', 'single', ring), '200');
      });
    });
  }

  test('go-redis: DBSize of a cluster client is right with --key-scope node', { skip: go.missing }, async () => {
    await using scoped = await TorcRing.start({ layout: 'sharded', flags: ['--key-scope', 'node'] });
    await empty(scoped);
    // The sum is not a snapshot: a partition that changes its leader meanwhile is counted twice or not at all.
    const sum = async (): Promise<number> => Number(await outputOf(go, './dbsize', 'cluster', scoped));
    await pollNumberUntil('the sum over all masters is 200', LIMIT_MS / 4, sum, (keys) => keys === 200);
  });
});
