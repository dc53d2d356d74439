/**
 * Runs small programs that use popular client libraries and frameworks in their documented way, and checks their
 * results against a ring. Each program is given the ports of the ring.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RING_LAYOUTS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { pollNumberUntil } from '@torc/testkit/until';
import { empty, forwardEverything, FRAMEWORKS, LIMIT_MS, node, outputOf, python } from './frameworks.ts';
import { installPrograms } from './installed.ts';
import { TESTED_PROGRAMS } from './tested-programs.ts';

const go = installPrograms('go');

describe('programs with client libraries on a ring of three', { skip: skipUnlessTorc }, () => {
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
          assert.equal(await outputOf(language, ring, file, script), 'done');
        });
      }

      test('go-redis: DBSize of a plain client counts the whole ring', { skip: go.missing }, async () => {
        await empty(ring);
        assert.equal(await outputOf(go, ring, './programs', 'single'), '200');
      });

      if (layout !== 'default') return;
      describe('through a follower', () => {
        before(async () => {
          await empty(ring);
          await forwardEverything(ring, 1);
        });

        for (const [name, [language, ...argv]] of Object.entries(FRAMEWORKS)) {
          test(`${name} works with only a host and a port configured`, { skip: language.missing }, async () => {
            assert.equal(await outputOf(language, ring, ...argv), 'done');
          });
        }
      });
    });
  }

  test('go-redis: DBSize of a cluster client is right with --key-scope node', { skip: go.missing }, async () => {
    await using scoped = await TorcRing.start({ layout: 'sharded', flags: ['--key-scope', 'node'] });
    await empty(scoped);
    // The sum is not a snapshot: a partition that changes its leader meanwhile is counted twice or not at all.
    const sum = async (): Promise<number> => Number(await outputOf(go, scoped, './programs', 'cluster'));
    await pollNumberUntil('the sum over all masters is 200', LIMIT_MS / 4, sum, (keys) => keys === 200);
  });
});
