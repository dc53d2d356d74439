/** Tests redis-py and redis-benchmark against a ring of three processes, one of which is killed midway. */
import assert from 'node:assert/strict';
import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { waitUntilReplicasCaughtUp, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { installPrograms } from './installed.ts';

const LIMIT_MS = 60_000;
const { folder, missing: noPython } = installPrograms('python');
const noBenchmark =
  spawnSync('redis-benchmark', ['--version']).status !== 0 && 'redis-benchmark is not installed (Debian: redis-tools)';

class Running {
  readonly child: ChildProcessWithoutNullStreams;
  readonly ended: Promise<unknown>;
  output = '';

  constructor(file: string, ...args: readonly string[]) {
    this.child = spawn(file, args, { timeout: LIMIT_MS * 2, killSignal: 'SIGKILL' });
    this.ended = once(this.child, 'close');
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream.on('data', (chunk: Buffer) => (this.output += chunk.toString('utf8')));
    }
  }

  static python(what: string, port: number): Running {
    return new Running(join(folder, 'venv/bin/python'), join(folder, 'redis-py.py'), what, String(port));
  }

  async done(): Promise<void> {
    await this.ended;
    assert.equal(this.child.exitCode, 0, this.output);
  }
}

describe('third-party clients on a ring', { skip: skipUnlessTorc }, () => {
  let ring: TorcRing;
  before(async () => (ring = await TorcRing.start({ layout: 'sharded' })));
  after(() => ring[Symbol.asyncDispose]());

  test('redis-py works over one connection to one node, in RESP2 and RESP3', { skip: noPython }, async () => {
    await Running.python('single', ring.node(2).port).done();
  });

  test('redis-py discovers the replicas', { skip: noPython }, async () => {
    await Running.python('cluster', ring.node(1).port).done();
  });

  test('redis-py continues when a node is killed, and reads every acknowledged write', { skip: noPython }, async () => {
    const load = Running.python('killed', ring.node(1).port);
    const wrote = (): number =>
      Number(
        load.output
          .match(/wrote \d+/g)
          ?.at(-1)
          ?.slice(6) ?? 0,
      );
    const writes = async (more: number): Promise<void> => {
      const from = wrote();
      await until(`${more} more writes`, LIMIT_MS, () => {
        assert.equal(load.child.exitCode, null, load.output);
        return wrote() >= from + more;
      });
    };
    await writes(400);
    await ring.node(3).kill();
    await writes(400);
    await ring.node(3).restart();
    await ring.waitForNodesUp(1, 3);
    await writes(400);
    load.child.stdin.end('\n');
    await load.done();
    const failed = load.output.match(/^failed .*/gm) ?? [];
    // Commands may fail if they were in flight at the kill, or began before it was detected.
    assert.ok(failed.length <= 40, failed.join('\n'));
  });

  test('redis-benchmark keeps reading when a node is killed, and writes while it is down', {
    skip: noBenchmark,
  }, async () => {
    const port = String(ring.node(1).port);
    const load = (what: string, requests: number): Running =>
      new Running('redis-benchmark', ...`-p ${port} -t ${what} -n ${requests} -r 2000 -c 20 -P 4`.split(' '));
    await waitUntilReplicasCaughtUp(ring.nodes);
    await load('set', 10_000).done();
    // redis-benchmark exits on the first error reply.
    const reads = load('get', 1_000_000_000);
    await until('it reads', LIMIT_MS, () => /GET: rps=[1-9]/.test(reads.output));
    await ring.node(2).kill();
    await ring.waitForFailover();
    const from = reads.output.length;
    await until('it reads on', LIMIT_MS, () => {
      assert.equal(reads.child.exitCode, null, reads.output);
      return (reads.output.slice(from).match(/GET: rps=[1-9]/g)?.length ?? 0) >= 4;
    });
    reads.child.kill();
    await reads.ended;
    await load('set', 10_000).done();
    await ring.node(2).restart();
  });

  test('killing a node during redis-benchmark writes causes at most an error reply, and no hang', {
    skip: noBenchmark,
  }, async () => {
    await waitUntilReplicasCaughtUp(ring.nodes);
    const port = String(ring.node(1).port);
    const writes = new Running('redis-benchmark', ...`-p ${port} -t set -n 40000 -r 2000 -c 20 -P 4`.split(' '));
    await until('it writes', LIMIT_MS, () => /SET: rps=[1-9]/.test(writes.output));
    await ring.node(3).kill();
    await writes.ended;
    // Writes in flight at the kill may or may not have been applied. They get an error reply, on which redis-benchmark
    // exits.
    if (writes.child.exitCode !== 0) assert.match(writes.output, /Error from server: (UNKNOWN|UNAVAILABLE|TIMEOUT)/);
  });
});
