/** Unchanged clients get their consistency levels from the operator's settings alone. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { httpPortOf } from '@torc/testkit/clients/http-client';
import { redisCliMissing, redisCliOutput } from '@torc/testkit/clients/redis-cli';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { connect } from 'torc/client';
import { installPrograms } from '../clients/installed.ts';

const python = installPrograms('python');
const options = { skip: skipUnlessTorc || redisCliMissing || python.missing, timeout: 240_000 };

/** Four pairs of write and read levels, with the replies to SET and GET when two of three nodes are up, or one. */
const CASES = [
  { db: 2, write: 3, read: 1, withTwo: 'UNAVAILABLE old', alone: 'UNAVAILABLE old' },
  { db: 3, write: 1, read: 3, withTwo: 'OK withTwo', alone: 'OK UNAVAILABLE' },
  { db: 4, write: 2, read: 2, withTwo: 'OK withTwo', alone: 'UNAVAILABLE UNAVAILABLE' },
  { db: 5, write: 1, read: 1, withTwo: 'OK withTwo', alone: 'OK alone' },
];

const LOCK_PROGRAM = `
import redis, sys
try:
    print(getattr(redis.from_url(sys.argv[1]).lock('job', timeout=600, blocking=False), sys.argv[2])())
except redis.ResponseError as error:
    print(str(error).split()[0])
`;

/** Calls a method of redis-py's lock. */
async function lock({ port }: TorcProcess, db: number, method: 'acquire' | 'locked'): Promise<string> {
  const args = ['-c', LOCK_PROGRAM, `redis://127.0.0.1:${port}/${db}`, method];
  return (await promisify(execFile)('venv/bin/python', args, { cwd: python.folder })).stdout.trim();
}

/** Returns the first word of each reply. */
async function setAndGet({ port }: TorcProcess, db: number, value: string): Promise<string> {
  const ask = async (...words: string[]): Promise<unknown> =>
    (await redisCliOutput(port, '-n', String(db), ...words)).split(' ')[0];
  return [await ask('SET', 'k', value), await ask('GET', 'k')].join(' ');
}

/** To the other nodes, a stopped process looks like a network partition: its connections stay open but silent. */
function freeze({ pid }: TorcProcess): void {
  process.kill(pid, 'SIGSTOP');
}

test('redis-cli gets four combinations of default write and read levels', options, async () => {
  await using ring = await TorcRing.start({ flags: [...FEW_PARTITIONS, '--write-level', 'all'] });
  const node = ring.node(1);
  const check = async (stage: 'withTwo' | 'alone'): Promise<void> => {
    const replies = await Promise.all(CASES.map(({ db }) => setAndGet(node, db, stage)));
    assert.deepEqual(
      replies,
      CASES.map((one) => one[stage]),
    );
  };
  for (const { db, write, read } of CASES) {
    await ring.run(`torc db levels ${db} --write ${write} --read ${read}`, 0, ring.node(2));
    assert.equal(await setAndGet(node, db, 'old'), 'OK old');
  }
  await ring.node(3).kill();
  await ring.waitForFailover();
  await check('withTwo');
  assert.match(await setAndGet(node, 0, 'v'), /^UNAVAILABLE/, "the node's own level");
  await ring.node(2).kill();
  await ring.waitForNodesUp(1, 1);
  await check('alone');
});

test('without a majority, locks fail, but a cache stays available', options, async () => {
  await using ring = await TorcRing.start({ flags: [...FEW_PARTITIONS, '--http-port', '0'] });
  const node = ring.node(1);
  await ring.run('torc db levels 1 --read strict --write strict && torc db levels 2 --read one --write one');
  for (const db of [0, 1]) assert.equal(await lock(node, db, 'acquire'), 'True');
  await using store = await connect({ nodes: [`127.0.0.1:${node.port}`], bucket: 1, discover: false });
  const statusOf = async (query: string): Promise<number> =>
    (await fetch(`http://127.0.0.1:${httpPortOf(node)}/v1/keys/job?${query}`)).status;
  for (const other of ring.nodes.slice(1)) freeze(other);
  await ring.waitForNodesUp(1, 1);

  assert.equal(await lock(node, 0, 'locked'), 'UNAVAILABLE', 'no setting is needed');
  assert.deepEqual(await Promise.all([lock(node, 1, 'locked'), lock(node, 1, 'acquire')]), [
    'UNAVAILABLE',
    'UNAVAILABLE',
  ]);
  assert.equal(await setAndGet(node, 2, 'cached'), 'OK cached');
  assert.deepEqual([await statusOf('db=1&level=one'), await statusOf('db=1')], [200, 503]);
  assert.equal(await store.command(['EXISTS', 'job'], { level: 'sloppy' }), 1);
  const failure = { code: /^(unavailable|timed-out|unknown)$/ };
  await Promise.all([assert.rejects(store.delete('job'), failure), assert.rejects(store.get('job'), failure)]);
  assert.equal(await statusOf('db=1&level=one'), 200, 'the delete has left no hint');
});

test(
  'levels survive a restore and a conversion to a ring, and a standalone node rejects levels that need two replicas',
  options,
  async () => {
    await using source = await TorcRing.start({ flags: FEW_PARTITIONS });
    await source.run('torc db levels 1-2 --write strict && torc db levels 3 --read 2 && torc backup create backups');
    await using target = new TorcRing();
    const node = await target.startStandalone();
    await target.run('torc db levels 2 --read one');
    const { err } = await source.run('torc backup restore backups', 0, node);
    assert.match(
      err,
      /database 2 .* the target has its own\n.*database 3 .* needs 2 replicas, but a standalone node has 1/,
    );
    assert.match((await target.run('torc db levels')).text, /WRITE\n +1 +default +strict\n +2 +one +default\n\n/);
    await source.run('torc backup restore backups --replace', 0, node);
    await node.kill();
    await node.restart();
    const { port } = await target.join('n2', '--read-level', 'one');
    assert.equal(await redisCliOutput(port, '-n', '2', 'TORC.LEVEL'), 'read\none\nwrite\nstrict');
    for (const check of ['', '--config-check']) {
      const refused = await target.place.sh(`torc start --port 0 --data other --write-level two ${check}`);
      assert.match(refused.err, /--write-level two needs 2 replicas, but a standalone node has 1/);
    }
  },
);
