/** An in-process cluster of three nodes. In the sharded layout, each node leads a third of the partitions. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { RingOptions } from '@torc/testkit/processes/torc-ring';
import type { ServeOptions } from '@torc/server/server';
import { TestClusterState, InProcessMember } from './in-process-member.ts';

export class InProcessRing implements AsyncDisposable {
  readonly nodes: readonly InProcessMember[];
  readonly #folder: string;

  private constructor(nodes: readonly InProcessMember[], folder: string) {
    this.nodes = nodes;
    this.#folder = folder;
  }

  static async start(
    options: Pick<ServeOptions, 'latencyBudgetMs' | 'treeSizes'> & Pick<RingOptions, 'layout'> = {},
  ): Promise<InProcessRing> {
    const folder = await mkdtemp(join(tmpdir(), 'torc-test-'));
    const beside = new TestClusterState(3);
    const nodes = await Promise.all(
      [1, 2, 3].map((number) =>
        InProcessMember.start({ ...options, dataDirectory: join(folder, `n${number}`) }, beside, number),
      ),
    );
    return new InProcessRing(nodes, folder);
  }

  get port(): number {
    return this.nodes[0]?.port ?? 0;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => node[Symbol.asyncDispose]()));
    await rm(this.#folder, { recursive: true, force: true });
  }
}
