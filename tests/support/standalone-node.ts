/** A standalone node in the test's own process, so that the test can reach its engine. */
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { composeNode } from '@torc/node/compose';
import type { NodeOptions } from '@torc/node/options';
import { RespServer } from '@torc/server/resp/resp-server';
import { NodeRuntime } from '@torc/server/runtime';
import { toRespServerOptions, type ServeOptions } from '@torc/server/server';

interface Settings extends Pick<ServeOptions, 'engine' | 'treeSizes'>, Partial<Pick<NodeOptions, 'buckets'>> {
  /** Replaces the source of the commands' random choices. */
  readonly random?: () => number;
}

export class StandaloneNode implements AsyncDisposable {
  readonly port: number;
  readonly server: RespServer;
  readonly #runtime: NodeRuntime;
  readonly #folder: string;

  private constructor(server: RespServer, runtime: NodeRuntime, folder: string) {
    this.port = server.info.port;
    this.server = server;
    this.#runtime = runtime;
    this.#folder = folder;
  }

  /** If `fixture` is given, the node starts on a copy of that data directory. */
  static async start(settings: Settings = {}, fixture?: URL): Promise<StandaloneNode> {
    const folder = await mkdtemp(join(tmpdir(), 'torc-test-'));
    if (fixture !== undefined) await cp(fixture, join(folder, 'data'), { recursive: true });
    const place = { dataDirectory: join(folder, 'data'), host: '127.0.0.1', port: 0 };
    const options = { ...settings, ...place, maxConnections: 1000, version: '0.1.0' };
    const runtime = await NodeRuntime.acquireSilently(options);
    const { buckets = runtime.options.buckets } = settings;
    const node = await composeNode(runtime.ports, runtime.listener, { ...runtime.options, buckets });
    const resp = toRespServerOptions(options, runtime);
    const server = new RespServer(node, runtime.ports.clock, {
      ...resp,
      ...(settings.random && { random: settings.random }),
    });
    runtime.server = server;
    await server.listen();
    return new StandaloneNode(server, runtime, folder);
  }

  get directory(): string {
    return join(this.#folder, 'data');
  }

  /** Flushes the memtable and empties the caches, so that the next read of any record goes to a table. */
  async evict(): Promise<void> {
    const { engine } = this.server.node;
    await engine.flush();
    engine.parts.records.clear();
    engine.parts.cache.resize(0);
  }

  /** Merges all tables, which purges their tombstones. */
  async compact(): Promise<void> {
    const { engine } = this.server.node;
    await engine.flush();
    await engine.parts.compactor.compactFully({ rewritesBottom: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.server.finish();
    await this.server.idle();
    await this.server.node.close();
    await this.server.close();
    await this.#runtime.close();
    await rm(this.#folder, { recursive: true, force: true });
  }
}
