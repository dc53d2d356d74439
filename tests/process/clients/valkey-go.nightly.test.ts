/** valkey-go with its defaults caches what it reads, and keeps no stale value while a leader is killed. */
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { checkLeaderKill, checkStandaloneNode } from './cached-reads.ts';
import { installPrograms } from './installed.ts';

const { folder, missing } = installPrograms('go');
const options = { skip: skipUnlessTorc || missing, timeout: 300_000 };
const PROGRAMS = [{ name: 'valkey-go', cwd: folder, command: ['./programs', 'valkey-cache'] }];

test('valkey-go caches and invalidates on a standalone node', options, () => checkStandaloneNode(PROGRAMS));

test('valkey-go keeps no stale value of an unsharded database when its leader is killed', options, () =>
  checkLeaderKill(PROGRAMS, 0),
);

test('valkey-go keeps no stale value of a sharded database when a leader is killed', options, () =>
  checkLeaderKill(PROGRAMS, 1),
);
