/** `torc backup create`: copies every share, and then writes the manifest. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Plan, PlannedShare } from '@torc/server/admin/backup-plan';
import { shareName } from '@torc/server/backup/share';
import { packageVersion } from '../version.ts';
import type { WorkState } from '../work-progress.ts';
import { readLibraries, readUsers } from './access.ts';
import { type Archive, HEARTBEAT_MS, MANIFEST, newId, presentIn, RUNNING } from './archive.ts';
import { BackupError, DamagedBackup } from './backup-error.ts';
import { inParallel } from './in-parallel.ts';
import { type Manifest, manifestBytes, type Part, partsOf, type StoredShare, totalOf } from './manifest.ts';
import { type NodeLink, withRetries } from './node-link.ts';
import { type CopyPorts, ShareCopy } from './share-copy.ts';

const SHARES_AT_ONCE = 4;
/** A share with this many layers is copied whole again, which limits the memory and time of a restore. */
const MAX_LAYERS = 16;
/** Hints get this many pauses to reach their leaders before they are reported. */
const HINT_PAUSES = 6;
const HINT_PAUSE_MS = 500;

export interface CreateOptions {
  readonly isFull: boolean;
  note(line: string): void;
}

export class BackupCreation implements CopyPorts {
  readonly link: NodeLink;
  readonly archive: Archive;
  readonly #options: CreateOptions;
  /** The latest attempt for each share. */
  readonly #copies = new Map<PlannedShare, Pick<ShareCopy, 'dataBytes' | 'keys'>>();
  #id = '';
  #partCount = 0;
  #expectedKeys = 0;

  constructor(link: NodeLink, archive: Archive, options: CreateOptions) {
    this.link = link;
    this.archive = archive;
    this.#options = options;
  }

  get progress(): WorkState {
    const copies = [...this.#copies.values()];
    const doneBytes = totalOf(copies, ({ dataBytes }) => dataBytes);
    const doneKeys = totalOf(copies, ({ keys }) => totalOf(Object.values(keys), Number));
    const totalBytes = doneKeys === 0 ? undefined : doneBytes * Math.max(1, this.#expectedKeys / doneKeys);
    return { doneBytes, totalBytes, detail: `${doneKeys.toLocaleString('en-US')} keys` };
  }

  async run(): Promise<Manifest> {
    const { archive, link } = this;
    const startedMs = Date.now();
    const plan = await this.#planAfterHints();
    const [users, libraries] = await withRetries(() => Promise.all([readUsers(link), readLibraries(link)]));
    this.#expectedKeys = totalOf(plan.databases, ({ keys }) => keys);
    const id = (this.#id = newId(await archive.folders(), startedMs));
    const manifest = await this.#whileRunning(async () => {
      const { base, bases } = await this.#findBases();
      const copied = await inParallel(plan.shares, SHARES_AT_ONCE, (one) => this.#copy(one, bases.get(shareName(one))));
      const shares = copied.filter((share) => share !== undefined);
      const isPresent = presentIn(await archive.folders());
      const lost = partsOf(shares).find((part) => !isPresent(part));
      if (lost !== undefined) throw new BackupError(`${archive.pathOf(lost.name)} was deleted during the backup`);
      const keysIn = (db: number): number => totalOf(shares, ({ keys }) => keys[db] ?? 0);
      const databases = plan.databases.map((database) => ({ ...database, keys: keysIn(database.db) }));
      const { clusterId, hints, unreachable } = plan;
      const head = { id, base, startedMs, finishedMs: Date.now(), release: packageVersion(), clusterId };
      return { ...head, databases, users, libraries, hints, unreachable, shares };
    });
    await archive.target.put(`${id}/${MANIFEST}`, manifestBytes(manifest));
    await this.#deleteAllBut([`${id}/${MANIFEST}`, ...partsOf(manifest.shares).map(({ name }) => name)]);
    if (Object.keys(plan.hints).length === 0) await link.reportDone(plan);
    return manifest;
  }

  store(kind: 'data' | 'index', raw: Uint8Array): Promise<Part> {
    this.#partCount += 1;
    return this.archive.write(`${this.#id}/${String(this.#partCount).padStart(6, '0')}.${kind}`, raw);
  }

  /** A hint that is delivered before the first snapshot is in the backup. Later deliveries may or may not be. */
  async #planAfterHints(): Promise<Plan> {
    let plan = await this.link.firstPlan();
    for (let pauses = 0; pauses < HINT_PAUSES && Object.keys(plan.hints).length > 0; pauses += 1) {
      await sleep(HINT_PAUSE_MS);
      plan = await withRetries(() => this.link.plan());
    }
    return plan;
  }

  /** Runs `work` while the file `running` keeps `torc backup prune` away. If it fails, its files are deleted. */
  async #whileRunning<T>(work: () => Promise<T>): Promise<T> {
    const mark = (): Promise<void> =>
      this.archive.target.put(`${this.#id}/${RUNNING}`, Buffer.from(`${new Date().toISOString()}\n`));
    await mark();
    let marked: Promise<unknown> = Promise.resolve();
    const heartbeat = setInterval(() => {
      marked = Promise.allSettled([marked.then(mark)]);
    }, HEARTBEAT_MS);
    const result = work();
    const [{ status }] = await Promise.allSettled([result]);
    clearInterval(heartbeat);
    await marked;
    if (status === 'rejected') await this.#deleteAllBut([]);
    return result;
  }

  /** Returns the shares of the newest backup that can be extended. Pruning always keeps that backup. */
  async #findBases(): Promise<{ base: string | null; bases: ReadonlyMap<string, StoredShare> }> {
    const folders = await this.archive.folders();
    const newest = folders.findLast(({ state }) => state === 'complete');
    const none = { base: null, bases: new Map() };
    if (this.#options.isFull || newest === undefined) return none;
    try {
      const isPresent = presentIn(folders);
      const { shares } = await this.archive.manifest(newest.id);
      const whole = shares.filter((share) => partsOf([share]).every(isPresent));
      if (whole.length < shares.length)
        this.#options.note(`the backup ${newest.id} lacks files: copying their keys again`);
      return { base: newest.id, bases: new Map(whole.filter(isWorthExtending).map((one) => [shareName(one), one])) };
    } catch (error) {
      if (!(error instanceof DamagedBackup)) throw error;
      this.#options.note(`${error.message}: making a full backup`);
      return none;
    }
  }

  async #copy(share: PlannedShare, base: StoredShare | undefined): Promise<StoredShare | undefined> {
    try {
      return await withRetries(async () => {
        const copy = new ShareCopy(this, share, base);
        this.#copies.set(share, copy);
        const stored = await copy.run();
        this.#copies.set(share, { dataBytes: copy.dataBytes, keys: copy.keys });
        return stored;
      });
    } catch (error) {
      if (!(error instanceof DamagedBackup) || base === undefined) throw error;
      this.#options.note(`${error.message}: copying its keys again`);
      return this.#copy(share, undefined);
    }
  }

  /** Cleans up this backup's folder, the file `running` last. A failure is harmless, because pruning does it too. */
  async #deleteAllBut(kept: readonly string[]): Promise<void> {
    const { target } = this.archive;
    const running = `${this.#id}/${RUNNING}`;
    const skipped = new Set([...kept, running]);
    try {
      const own = (await this.archive.folders()).find(({ id }) => id === this.#id);
      for (const { name } of own?.files ?? []) if (!skipped.has(name)) await target.delete(name);
      await target.delete(running);
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      this.#options.note(error.message);
    }
  }
}

/** Once the layers are twice the size of the data, a whole copy lets pruning free more than it costs. */
function isWorthExtending({ layers, dataBytes }: StoredShare): boolean {
  return layers.length < MAX_LAYERS && totalOf(layers.flat(), ({ rawBytes }) => rawBytes) < 2 * dataBytes;
}
