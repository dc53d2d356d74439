/** The folder of a backup that is being created. It ends up with a manifest and the parts that this names, or empty. */
import {
  type BackupArchive,
  BACKUP_HEARTBEAT_INTERVAL_MS,
  MANIFEST_FILE,
  createPartExistsPredicate,
  BACKUP_RUNNING_MARKER_FILE,
} from './archive.ts';
import { BackupError, LockedFile } from './backup-error.ts';
import { inParallel } from './in-parallel.ts';
import { type Manifest, encodeManifest, backupPartsOf } from './manifest.ts';

const FILES_AT_ONCE = 8;

export class BackupFolder {
  readonly id: string;
  readonly #archive: BackupArchive;
  readonly #note: (line: string) => void;
  #partCount = 0;

  constructor(archive: BackupArchive, id: string, note: (line: string) => void) {
    this.id = id;
    this.#archive = archive;
    this.#note = note;
  }

  nextPartName(kind: 'data' | 'index'): string {
    this.#partCount += 1;
    return `${this.id}/${String(this.#partCount).padStart(6, '0')}.${kind}`;
  }

  /** Runs `writeParts` while the file `running` keeps `torc backup prune` away, and stores the resulting manifest. */
  async fill(writeParts: () => Promise<Manifest>): Promise<Manifest> {
    const mark = (): Promise<void> =>
      this.#archive.target.put(`${this.id}/${BACKUP_RUNNING_MARKER_FILE}`, [
        Buffer.from(`${new Date().toISOString()}\n`),
      ]);
    await mark();
    let marking: Promise<unknown> | undefined;
    const heartbeat = setInterval(() => {
      marking ??= Promise.allSettled([mark()]).then(() => (marking = undefined));
    }, BACKUP_HEARTBEAT_INTERVAL_MS);
    let kept: string[] = [];
    try {
      const manifest = await writeParts();
      kept = await this.#commit(manifest);
      return manifest;
    } finally {
      clearInterval(heartbeat);
      await marking;
      await this.#deleteAllBut(kept);
    }
  }

  /** Returns the names of the backup's files. */
  async #commit(manifest: Manifest): Promise<string[]> {
    const archive = this.#archive;
    const parts = backupPartsOf(manifest.shares);
    const isPresent = createPartExistsPredicate(await archive.folders());
    const lost = parts.find((part) => !isPresent(part));
    if (lost !== undefined) {
      throw new BackupError(`${archive.pathOf(lost.name)} was deleted during the backup: run it again`);
    }
    await archive.target.put(`${this.id}/${MANIFEST_FILE}`, [encodeManifest(manifest)]);
    return [`${this.id}/${MANIFEST_FILE}`, ...parts.map(({ name }) => name)];
  }

  /**
   * A manifest may exist although writing it failed. It is deleted first, and the file `running` last. A failure is
   * harmless, because pruning also cleans up.
   */
  async #deleteAllBut(kept: readonly string[]): Promise<void> {
    const { target } = this.#archive;
    const [manifest, running] = [`${this.id}/${MANIFEST_FILE}`, `${this.id}/${BACKUP_RUNNING_MARKER_FILE}`];
    const skipped = new Set([...kept, running]);
    // An upload with an unknown outcome could complete after the clean-up. The folder would then look like a finished
    // backup that has lost its manifest, so leave it marked as running.
    if (kept.length === 0 && target.hasUnansweredWrites === true) {
      return this.#note(
        `an upload to ${this.#archive.pathOf(this.id)} may still arrive: torc backup prune will clean up`,
      );
    }
    try {
      if (!skipped.has(manifest)) await target.delete(manifest);
      const own = (await this.#archive.folders()).find(({ id }) => id === this.id);
      const unneeded = (own?.files ?? []).filter(({ name }) => !skipped.has(name));
      await inParallel(unneeded, FILES_AT_ONCE, ({ name }) => target.delete(name));
      await target.delete(running);
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      // In a bucket that locks every object, the `running` marker can never be deleted. After a successful backup, that
      // is not worth a warning.
      if (kept.length === 0 || !(error instanceof LockedFile)) this.#note(error.message);
    }
  }
}
