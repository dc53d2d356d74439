/**
 * Restarts and kills nodes under Java and PHP libraries in their default configuration, and checks them while each node
 * is down and after it has returned. The programs answer these requests, or print `failed: …`:
 *
 * - `LIBRARY KEY` increments a counter through Sentinel, reads it, and prints both results.
 * - `open PORT` and `close PORT` create and discard the client-side caches that use a node.
 * - `read PORT LIBRARY KEY…` prints the values that one of those caches returns.
 *
 * The caches of a node are discarded when that node stops, as an application must do with Redis too. All other caches
 * are kept.
 */
import assert from 'node:assert/strict';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { agreedMaster } from './agreed-master.ts';
import { installPrograms, JAVA_ARGUMENTS } from './installed.ts';
import { LineProgram } from './line-program.ts';
import { skipUnlessPredis, startPredis } from './predis.ts';

const LIMIT_MS = 60_000;
/** The promised two seconds, and a margin for a busy machine. The simulator checks the exact bound. */
const MAX_STALE_MS = 5000;
const CACHES = ['Lettuce', 'Lettuce-BCAST', 'Redisson'];
const KEYS = ['a', 'b', 'c', 'd', 'e'];

const java = installPrograms('java');

export const skipUnlessInstalled: string | boolean = skipUnlessTorc || java.missing || skipUnlessPredis;

interface RestartPlan {
  readonly nodeCount: number;
  /** The layout of database 0. */
  readonly layout: 'sharded' | 'unsharded';
  /** How often the master is killed after the rolling restart. */
  readonly killCount: number;
}

export async function checkRestarts({ nodeCount, layout, killCount }: RestartPlan): Promise<void> {
  await using ring = await TorcRing.start({
    nodes: nodeCount,
    flags: ['--unsharded', layout === 'sharded' ? '1-15' : '0-15'],
  });
  await agreedMaster(ring);
  using clients = new Clients(ring);
  for (const node of ring.nodes) await clients.setCaches('open', node);
  await clients.check();
  const restart = async (node: TorcProcess, how: 'stop' | 'kill'): Promise<void> => {
    await node[how]();
    await clients.setCaches('close', node);
    await clients.check();
    await node.restart();
    await waitUntilReplicasCaughtUp(ring.nodes);
    await clients.setCaches('open', node);
    await clients.check();
  };
  for (const node of ring.nodes) await restart(node, 'stop');
  for (let kills = 0; kills < killCount; kills += 1) await restart(await agreedMaster(ring), 'kill');
}

class Clients implements Disposable {
  readonly #ring: TorcRing;
  readonly #java: LineProgram;
  readonly #php: LineProgram;
  readonly #counters = new Map<string, number>();
  #round = 0;

  constructor(ring: TorcRing) {
    const ports = ring.ports.map(String);
    this.#ring = ring;
    this.#java = new LineProgram(java.folder, ['java', ...JAVA_ARGUMENTS, 'RestartProbe', ...ports]);
    this.#php = startPredis(ports);
  }

  async setCaches(action: 'open' | 'close', { port }: TorcProcess): Promise<void> {
    assert.equal(await this.#java.ask(`${action} ${port}`), 'OK');
  }

  async check(): Promise<void> {
    this.#round += 1;
    const master = await agreedMaster(this.#ring);
    await this.#checkCounter(this.#java, 'Jedis');
    await this.#checkCounter(this.#java, 'Redisson');
    await this.#checkCounter(this.#php, 'Predis');
    await this.#ring.waitForFailover();
    const value = `round-${this.#round}`;
    using writer = await RawRespClient.connect(master.port);
    // A write can time out on a busy machine.
    const write = async (key: string): Promise<boolean> =>
      replyToText(await writer.command('SET', key, value)) === 'OK';
    for (const key of KEYS) await until(`${key} is set`, LIMIT_MS, () => write(key));
    const staleUntilMs = performance.now() + MAX_STALE_MS;
    for (const { port } of this.#ring.nodes.filter(({ isRunning }) => isRunning)) {
      for (const library of CACHES) await this.#checkCache(`${port} ${library}`, value, staleUntilMs);
    }
  }

  [Symbol.dispose](): void {
    for (const program of [this.#java, this.#php]) program[Symbol.dispose]();
  }

  /** A request may fail while the library looks for the new master. It is repeated, as an application would do. */
  async #checkCounter(program: LineProgram, library: string): Promise<void> {
    let answer = '';
    const [written = 0, read] = await until(`${library} works in round ${this.#round}`, LIMIT_MS, async () => {
      answer = await program.ask(`${library} counter:${library}`);
      return answer.startsWith('failed') ? undefined : answer.split(' ').map(Number);
    }).catch((error: unknown) => assert.fail(`${String(error)}; ${answer}`));
    assert.ok(written > (this.#counters.get(library) ?? 0), `${library} has lost an increment: ${answer}`);
    assert.equal(read, written, `${library} has not read its own write`);
    this.#counters.set(library, written);
  }

  async #checkCache(cache: string, value: string, staleUntilMs: number): Promise<void> {
    await until(`${cache} reads ${value}`, LIMIT_MS, async () => {
      const mayBeStale = performance.now() < staleUntilMs;
      const answer = await this.#java.ask(`read ${cache} ${KEYS.join(' ')}`);
      const isCurrent = answer.split(' ').every((read) => read === value);
      assert.ok(isCurrent || mayBeStale, `the cache ${cache} returns ${answer} instead of ${value}`);
      return isCurrent;
    });
  }
}
