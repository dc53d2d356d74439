/** Reads a snapshot of a live server or, one master after the other, of a Redis Cluster. */
import { SLOT_COUNT } from '@torc/base/position';
import type { Reply } from '@torc/wire/resp/reply';
import { ImportError } from '../import-error.ts';
import { type DatabaseSize, databaseSizes } from './database-sizes.ts';
import { ReplicationLink } from './replication-link.ts';
import { infoField, type SourceServer, ServerConnection, textOfReply } from './server-connection.ts';
import type { RdbEventBatches, ReadProgress, ImportSource } from './source.ts';

interface SlotRange {
  readonly from: number;
  readonly to: number;
  readonly host: string;
  readonly port: number;
}

const RESHARDING = 'the cluster is moving slots, so its snapshots could miss keys: import again when that has finished';

export class ServerSource implements ImportSource {
  readonly server: SourceServer;
  readonly isCluster: boolean;
  readonly databases: DatabaseSize[] = [];

  private constructor(server: SourceServer, isCluster: boolean) {
    this.server = server;
    this.isCluster = isCluster;
  }

  static async open(server: SourceServer): Promise<ServerSource> {
    const isCluster = infoField(await askOnce(server, 'INFO', 'cluster'), 'cluster_enabled') === '1';
    const source = new ServerSource(server, isCluster);
    for (const master of isCluster ? source.#mastersOf(await source.#stableRanges()) : [server]) {
      source.databases.push(...databaseSizes(await askOnce(master, 'INFO', 'keyspace')));
    }
    return source;
  }

  async *read(progress: ReadProgress, stop: AbortSignal): RdbEventBatches {
    if (!this.isCluster) return yield* snapshotOf(this.server, progress, stop);
    const ranges = await this.#stableRanges();
    for (const master of this.#mastersOf(ranges)) {
      progress.totalBytes = undefined;
      yield* snapshotOf(master, progress, stop);
    }
    if (JSON.stringify(await this.#stableRanges()) !== JSON.stringify(ranges)) {
      throw new ImportError("the cluster's slots or masters changed meanwhile, so keys may be missing: import again");
    }
  }

  /** Returns the masters' slots. Throws unless each slot has exactly one owner. */
  async #stableRanges(): Promise<readonly SlotRange[]> {
    const reply = (await askOnce(this.server, 'CLUSTER', 'SLOTS')) as readonly [number, number, [Reply, number]][];
    const ranges = reply
      .map(([from, to, [host, port]]) => ({ from, to, host: textOfReply(host) || this.server.host, port }))
      .sort((a, b) => a.from - b.from);
    if (ranges.reduce((sum, { from, to }) => sum + to - from + 1, 0) !== SLOT_COUNT) {
      throw new ImportError('some slots of the cluster have no master: repair it with redis-cli --cluster fix');
    }
    for (const master of this.#mastersOf(ranges)) {
      // Only a slot's own master shows that it is migrating.
      if (textOfReply(await askOnce(master, 'CLUSTER', 'NODES')).includes('->-')) throw new ImportError(RESHARDING);
    }
    return ranges;
  }

  #mastersOf(ranges: readonly SlotRange[]): readonly SourceServer[] {
    return [...new Map(ranges.map(({ host, port }) => [`${host} ${port}`, { ...this.server, host, port }])).values()];
  }
}

async function* snapshotOf(server: SourceServer, progress: ReadProgress, stop: AbortSignal): RdbEventBatches {
  const link = new ReplicationLink(server);
  try {
    yield* link.snapshot(progress, false, stop);
  } finally {
    link.close();
  }
}

async function askOnce(server: SourceServer, name: string, argument: string): Promise<Reply> {
  const connection = await ServerConnection.open(server);
  try {
    return await connection.ask(name, argument);
  } finally {
    connection.close();
  }
}
