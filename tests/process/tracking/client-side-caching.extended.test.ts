/** rueidis, redis-py and node-redis cache what they read, and keep no stale value while a leader is killed. */
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { type CachingProgram, checkLeaderKill, checkStandaloneNode } from '../clients/cached-reads.ts';
import { installPrograms } from '../clients/installed.ts';

const [go, node, python] = [installPrograms('go'), installPrograms('node'), installPrograms('python')];
const options = { skip: skipUnlessTorc || go.missing || node.missing || python.missing, timeout: 300_000 };

/** rueidis finds out by itself that the server is a cluster, and then connects to every node. */
const PROGRAMS: readonly CachingProgram[] = [
  { name: 'rueidis', cwd: go.folder, command: ['./programs', 'rueidis-cache'] },
  { name: 'redis-py', cwd: python.folder, command: ['venv/bin/python', 'cached-reads.py', 'single'], db: 1 },
  { name: 'node-redis', cwd: node.folder, command: [process.execPath, 'cached-reads.mjs', 'single'], db: 1 },
];
const CLUSTER_PROGRAMS: readonly CachingProgram[] = [
  { name: 'redis-py, cluster', cwd: python.folder, command: ['venv/bin/python', 'cached-reads.py', 'cluster'] },
  { name: 'node-redis, cluster', cwd: node.folder, command: [process.execPath, 'cached-reads.mjs', 'cluster'] },
];

test('client libraries cache and invalidate on a standalone node', options, () => checkStandaloneNode(PROGRAMS));

// Database 0 is sharded, so that the cluster clients have several masters.
test('client libraries keep no stale value of either layout when a leader is killed', options, () =>
  checkLeaderKill([...PROGRAMS, ...CLUSTER_PROGRAMS], 1),
);
