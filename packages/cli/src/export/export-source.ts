/**
 * Reads the keys of a node or ring for an export, from the snapshots of a backup (`docs/internals/backups.md`).
 *
 * 1. All keys of a pass come from snapshots that cover each database exactly once. In a ring, they are one joint
 *    snapshot.
 * 2. If a snapshot is lost, or the partitions change, the pass is abandoned, and another starts from the beginning.
 */
import type { BackupPlanPartition, ExportPlan } from '@torc/server/admin/backup-plan';
import { backupPartitionName } from '@torc/server/backup/backup-partition';
import { HASH_RING_POSITION_COUNT } from '@torc/server/backup/digest-list';
import type { ExportBatchReply, ExportItem } from '@torc/wire/export-batch';
import type { NodeEndpoint } from '../ask-node.ts';
import { BackupError, PartitionChangedError, TransientBackupError } from '../backup/backup-error.ts';
import { coversKeyRangeExactly } from '../backup/coverage.ts';
import { withJointSnapshot } from '../backup/joint-snapshot.ts';
import { NodeConnections, type Words } from '../backup/node-connections.ts';
import { retry, RETRY_POLICIES } from '../retry.ts';

/** The number of passes that may fail after they have read keys. The manual states it. */
const MAX_PASSES = 5;

const SHARES_AHEAD = 8;

const OLDER_MEMBER = 'a member runs an older release, which cannot export a snapshot: finish the upgrade first';

export interface KeyReadOptions {
  readonly databases: readonly number[];
  readonly keepsFieldExpiries: boolean;
}

export interface ExportSink {
  add(items: readonly ExportItem[]): Promise<void>;
  /** Discards all items so far. */
  restart(reason: string): Promise<void>;
}

interface Batch {
  readonly items: ExportItem[];
  readonly isLast: boolean;
  /** The request for the batch. Repeating it keeps the snapshot alive. */
  readonly words: Words;
}

export class ExportSource {
  readonly #link: NodeConnections;
  readonly #firstPlan: ExportPlan;

  private constructor(link: NodeConnections, firstPlan: ExportPlan) {
    this.#link = link;
    this.#firstPlan = firstPlan;
  }

  /** Rejects with an `AskError` that explains a wrong address, password or permission. */
  static async connect(endpoint: NodeEndpoint): Promise<ExportSource> {
    const link = new NodeConnections(endpoint, { program: 'export' });
    return new ExportSource(link, await link.firstPlan<ExportPlan>());
  }

  /** Returns the sources of all function libraries. They belong to no database. */
  async libraries(): Promise<Uint8Array[]> {
    const list = (): Promise<unknown> => this.#link.ask(['FUNCTION', 'LIST', 'WITHCODE']);
    const libraries = (await retry(RETRY_POLICIES.exportNode, isTransient, list)) as Uint8Array[][];
    // Each is a list of names and values, which ends with `library_code`.
    return libraries.map((fields) => fields.at(-1) as Uint8Array);
  }

  /** Rejects with a `BackupError`, or with an error of the sink. */
  async readKeys(options: KeyReadOptions, sink: ExportSink): Promise<void> {
    let [failedPasses, hasItems] = [0, false];
    const add = (items: readonly ExportItem[]): Promise<void> => {
      hasItems ||= items.length > 0;
      return sink.add(items);
    };
    const pass = async (isRetry: boolean): Promise<void> => {
      try {
        await this.#readAll(isRetry ? await this.#newPlan() : this.#firstPlan, options, add);
      } catch (error) {
        if (error instanceof BackupError && error.message.includes('ERR unknown command'))
          throw new BackupError(OLDER_MEMBER);
        if (!isTransient(error) || !hasItems) throw error;
        [failedPasses, hasItems] = [failedPasses + 1, false];
        if (failedPasses < MAX_PASSES) await sink.restart(error.message);
        throw error;
      }
    };
    const mayRetry = (error: unknown): boolean => isTransient(error) && failedPasses < MAX_PASSES;
    await retry(RETRY_POLICIES.exportNode, mayRetry, pass, () => failedPasses);
  }

  close(): void {
    this.#link.close();
  }

  /** If the node does not answer, the next attempt asks another member. From here, that may belong to another ring. */
  async #newPlan(): Promise<ExportPlan> {
    try {
      const plan = await this.#link.plan<ExportPlan>();
      if (plan.clusterId === this.#firstPlan.clusterId) return plan;
      throw new TransientBackupError('the node that answered is not a member of the same ring');
    } catch (error) {
      this.#link.turnToNextOf(this.#firstPlan.others);
      throw error;
    }
  }

  async #readAll(plan: ExportPlan, options: KeyReadOptions, add: ExportSink['add']): Promise<void> {
    const { databases } = options;
    const readShares = async ({ shares }: Pick<ExportPlan, 'shares'>): Promise<void> => {
      const pieces = shares.map((share) => ({ ...share, databases: wantedIn(share, options) }));
      if (!coversKeyRangeExactly(pieces, { databases, first: 0, last: HASH_RING_POSITION_COUNT - 1 }))
        throw new PartitionChangedError('the partitions do not cover the databases');
      const ascending = databases.toSorted((a, b) => a - b);
      await this.#readShares(
        ascending.flatMap((db) => shares.filter((one) => wantedIn(one, options)[0] === db)),
        options,
        add,
      );
    };
    await (plan.needsJointSnapshot === true ? withJointSnapshot(this.#link, readShares) : readShares(plan));
  }

  /** A sharded ring has hundreds of shares, so the small ones are read ahead. */
  async #readShares(
    shares: readonly BackupPlanPartition[],
    options: KeyReadOptions,
    add: ExportSink['add'],
  ): Promise<void> {
    const ahead: Promise<ExportItem[] | undefined>[] = [];
    for (const [index, share] of shares.entries()) {
      for (const later of shares.slice(index + ahead.length, index + SHARES_AHEAD)) {
        const reading = this.#readIfOneBatch(later, options);
        // A failure is handled when it is the share's turn.
        reading.catch(() => {});
        ahead.push(reading);
      }
      const whole = await ahead.shift();
      if (whole !== undefined) await add(whole);
      else
        for await (const { items, words } of this.#batchesOf(share, options))
          await this.#link.keepAliveDuring(add(items), words, share);
    }
  }

  /** A larger share is closed again, because its snapshot could expire before its turn. */
  async #readIfOneBatch(share: BackupPlanPartition, options: KeyReadOptions): Promise<ExportItem[] | undefined> {
    const batches = this.#batchesOf(share, options);
    const { value } = await batches.next();
    await batches.return();
    return value?.isLast === true ? value.items : undefined;
  }

  async *#batchesOf(share: BackupPlanPartition, options: KeyReadOptions): AsyncGenerator<Batch, void, void> {
    const link = this.#link;
    const databases = wantedIn(share, options);
    const place = [String(databases[0]), String(share.first)];
    const selection = [databases.join(','), ...(options.keepsFieldExpiries ? ['FIELDEXPIRIES'] : [])];
    const opened =
      share.snapshot === undefined
        ? link.ask([link.command, 'OPEN', ...place, ...selection])
        : link.read(share, [link.command, 'SHARE', ...place, share.snapshot, ...selection]);
    const [snapshot, name] = (await opened) as [Uint8Array, Uint8Array];
    try {
      if (Buffer.from(name).toString() !== backupPartitionName(share))
        throw new PartitionChangedError("the ring's partitions have changed");
      for (let number = 0, hasMore = true; hasMore; number += 1) {
        const words = [link.command, 'READ', ...place, snapshot, String(number)];
        const [isLast, items] = (await link.read(share, words)) as ExportBatchReply;
        hasMore = isLast === 0;
        yield { items, isLast: !hasMore, words };
      }
    } finally {
      await link.releaseSnapshot(share, [link.command, 'CLOSE', ...place, snapshot]);
    }
  }
}

function wantedIn({ databases }: BackupPlanPartition, options: KeyReadOptions): number[] {
  return databases.filter((db) => options.databases.includes(db));
}

function isTransient(error: unknown): error is Error {
  return error instanceof TransientBackupError;
}
