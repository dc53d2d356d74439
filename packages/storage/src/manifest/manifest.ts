/**
 * The manifest is a checksummed log of edits to the set of tables. It is the only authority on which tables are live.
 *
 * Invariants:
 * 1. The highest-numbered manifest file is current. It was complete and durable before it got its final name, and older
 *    files are deleted only once that name is durable. Startup always writes a new file, because after a failed sync
 *    the data that startup has read may exist only in the page cache.
 * 2. Edits are written and synced asynchronously, one at a time. `contents` changes only once an edit is durable.
 * 3. A clean shutdown writes a final manifest file with only a snapshot, which records where the commit log ends.
 *    Truncation of the manifest or of the log is then detected. Before any new write is logged, startup writes a
 *    manifest without that end position.
 * 4. The manifest permanently stops accepting edits after a failed sync. It also stops if a switch to a new file fails
 *    and it is unknown whether that file got its final name. A full disk does not stop it: the file then ends with its
 *    last complete frame, and later edits may succeed.
 * 5. After `raiseVersion`, no edit is appended to a file of a lower format version.
 */
import { assert } from '@torc/base/assert';
import { DiskError, Refusal } from '@torc/base/errors';
import { FILE_FORMAT_VERSION } from '../commit-log/frame.ts';
import type { LogFilePorts } from '../commit-log/log-file.ts';
import type { CleanShutdownMarker } from '../commit-log/clean-shutdown-marker.ts';
import { manifestName } from '../commit-log/names.ts';
import type { StartupDamagePolicy } from '../commit-log/salvage.ts';
import { applyEdit, withShutdownMarker } from './contents.ts';
import type { ManifestContents, VersionEdit } from './edit.ts';
import { ManifestFile } from './manifest-file.ts';
import { recoverManifest, type RecoveredManifest } from './manifest-recovery.ts';

/** The manifest rolls over to a new file when it exceeds both this size and this multiple of its snapshot's size. */
const ROLL_ABOVE_BYTES = 1024 * 1024;
const ROLL_ABOVE_SNAPSHOTS = 4;

export class Manifest {
  /** The results of recovery on startup. */
  readonly recovered: Omit<RecoveredManifest, 'contents'>;
  readonly #ports: LogFilePorts;
  readonly #rollAboveBytes: number;
  #contents: ManifestContents;
  #file: ManifestFile;
  #number: number;
  #version: number;
  #rollAtBytes = 0;
  /** Numbers of obsolete manifests that have not been deleted yet. */
  #older: readonly number[];
  #stopped: DiskError | undefined;
  /** Resolves when all appends so far have finished. Never rejects. */
  #tail: Promise<unknown> = Promise.resolve();
  #pending = 0;
  #isClosed = false;

  private constructor(ports: LogFilePorts, recovered: RecoveredManifest, rollAboveBytes: number) {
    this.#ports = ports;
    const { contents, ...found } = recovered;
    this.recovered = found;
    this.#contents = withShutdownMarker(contents, undefined);
    this.#rollAboveBytes = rollAboveBytes;
    this.#number = (recovered.numbers.at(-1) ?? 0) + 1;
    this.#version = recovered.version;
    this.#file = ManifestFile.make(ports, manifestName(this.#number), this.#contents, this.#version);
    this.#planRoll();
    this.#older = recovered.numbers;
    if (recovered.salvaged) this.#preserveSalvaged();
    else this.#removeOlder();
  }

  /** Recovers the current manifest and writes a new one. */
  static open(ports: LogFilePorts, policy: StartupDamagePolicy, rollAboveBytes: number = ROLL_ABOVE_BYTES): Manifest {
    return Manifest.begin(ports, recoverManifest(ports, policy), rollAboveBytes);
  }

  /**
   * Writes a new manifest file from contents that have already been recovered. The new file supersedes the old one, so
   * later startups no longer detect damage in the old file. Salvage mode must therefore report all damage before it
   * calls this.
   */
  static begin(ports: LogFilePorts, recovered: RecoveredManifest, rollAboveBytes: number = ROLL_ABOVE_BYTES): Manifest {
    return new Manifest(ports, recovered, rollAboveBytes);
  }

  get contents(): ManifestContents {
    return this.#contents;
  }

  /** Whether the manifest has failed permanently. It is unknown whether its last edit is durable. */
  get isStopped(): boolean {
    return this.#stopped !== undefined;
  }

  get number(): number {
    return this.#number;
  }

  /** The format version that the manifest has, or is about to get. */
  get version(): number {
    return this.#version;
  }

  get bytes(): number {
    return this.#file.endBytes;
  }

  /**
   * Resolves when the edit is durable. Rejects with `DiskError` `full` if there is no space, which may be retried; with
   * another `DiskError` if the manifest has stopped; and with an `InvariantError` if the edit is inconsistent. The
   * caller must not modify the edit meanwhile.
   *
   * If an edit depends on the results of earlier ones, pass a function. It is called after all earlier appends have
   * finished and their callers have resumed.
   */
  append(edit: VersionEdit | (() => VersionEdit)): Promise<void> {
    return this.#enqueue(() => this.#appendNext(edit));
  }

  /** Switches to a file of this format version. If the disk is full, the next edit tries again. */
  raiseVersion(version: number): Promise<void> {
    this.#version = Math.max(this.#version, version);
    return this.#enqueue(async () => {
      if (this.#stopped === undefined && this.#file.version < this.#version) await this.#roll();
    });
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    assert(!this.#isClosed, 'manifest: appended to after close');
    this.#pending += 1;
    const done = this.#tail.then(work);
    this.#tail = Promise.allSettled([done]).then(() => {
      this.#pending -= 1;
    });
    return done;
  }

  /** Resolves when all appends so far have succeeded or failed. */
  async settle(): Promise<void> {
    await this.#tail;
  }

  /**
   * Records a clean shutdown and closes the manifest file. The log must be durable up to `cleanEnd`, and no append may
   * be in progress. If the manifest has failed earlier, the file is closed without recording anything.
   */
  close(cleanEnd?: CleanShutdownMarker): void {
    assert(this.#pending === 0, 'manifest: closed while an append is under way');
    if (this.#isClosed) return;
    this.#isClosed = true;
    try {
      if (this.#stopped === undefined && cleanEnd !== undefined) this.#recordLogEnd(cleanEnd);
      if (this.#stopped === undefined) this.#file.markClosed();
    } catch (error) {
      // Ignore a disk error while closing. No data is lost, but the next startup cannot distinguish a corrupt last edit
      // from a torn write.
      if (!(error instanceof DiskError)) throw error;
    }
    this.#file.close();
  }

  /**
   * Writes a new manifest that records where the commit log ends. If the write fails, the next startup cannot detect a
   * truncated log.
   */
  #recordLogEnd(cleanEnd: CleanShutdownMarker): void {
    const number = this.#number + 1;
    let last: ManifestFile;
    try {
      last = ManifestFile.make(
        this.#ports,
        manifestName(number),
        withShutdownMarker(this.#contents, cleanEnd),
        this.#version,
      );
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#ports.probe.reached('clean-end-not-stated');
      return;
    }
    this.#file.close();
    this.#file = last;
    this.#older = [...this.#older, this.#number];
    this.#number = number;
    this.#removeOlder();
    // Make the deletion of the old manifest durable. Otherwise the old file could reappear after a crash, and startup
    // would silently use it if the new manifest were lost. The old manifest does not record where the commit log ends,
    // so startup would then not detect a truncated log.
    this.#ports.disk.syncDirectory('');
  }

  async #appendNext(given: VersionEdit | (() => VersionEdit)): Promise<void> {
    if (this.#stopped !== undefined)
      throw new Refusal('stopped', `the manifest cannot be written after an earlier error: ${this.#stopped.message}`);
    const edit = typeof given === 'function' ? given() : given;
    const contents = applyEdit(this.#contents, edit);
    const rolls = this.#file.endBytes > this.#rollAtBytes || this.#ports.probe.cruel('manifest-roll');
    if (rolls || this.#file.version < this.#version) await this.#roll();
    await this.#write(edit);
    await this.#orStop(this.#file.sync());
    this.#contents = contents;
  }

  async #write(edit: VersionEdit): Promise<void> {
    try {
      await this.#file.append(edit);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      if (error.code !== 'full') throw this.#stop(error);
      this.#truncatePartial();
      throw error;
    }
  }

  #truncatePartial(): void {
    try {
      this.#file.truncatePartial();
      this.#ports.probe.reached('manifest-cut-back');
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      throw this.#stop(error);
    }
  }

  /**
   * Switches to a new file that starts with a snapshot. If there is no space for it, the old file stays in use, unless
   * its version is too low.
   */
  async #roll(): Promise<void> {
    const number = this.#number + 1;
    let next: ManifestFile;
    try {
      next = await ManifestFile.prepareLater(this.#ports, manifestName(number), this.#contents, this.#version);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      if (error.code !== 'full') throw this.#stop(error);
      if (this.#file.version < this.#version) throw error;
      this.#rollAtBytes = this.#file.endBytes + this.#rollAboveBytes;
      this.#ports.probe.reached('manifest-roll-put-off');
      return;
    }
    // Any failure from here on must put the manifest into its stopped state, in which it accepts no more edits. The new
    // file may already have its final name, and startup would then ignore any edit appended to the old file.
    await this.#orStop(next.publishLater());
    this.#file.close();
    this.#older = [...this.#older, this.#number];
    this.#file = next;
    this.#number = number;
    this.#planRoll();
    this.#ports.probe.reached('manifest-rolled');
    this.#removeOlder();
  }

  #planRoll(): void {
    this.#rollAtBytes = Math.max(this.#rollAboveBytes, ROLL_ABOVE_SNAPSHOTS * this.#file.snapshotBytes);
  }

  /**
   * Deletes obsolete manifests. A failure is harmless, because startup uses the highest-numbered manifest. The next
   * rollover or startup retries the deletion.
   */
  #removeOlder(): void {
    this.#older = this.#older.filter((number) => {
      try {
        this.#ports.disk.remove(manifestName(number));
        return false;
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        return error.code !== 'missing';
      }
    });
  }

  #preserveSalvaged(): void {
    const { disk } = this.#ports;
    for (const number of this.#older) disk.rename(manifestName(number), `salvaged-${manifestName(number)}`);
    this.#older = [];
  }

  async #orStop(work: Promise<void>): Promise<void> {
    try {
      await work;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      throw this.#stop(error);
    }
  }

  #stop(error: DiskError): DiskError {
    this.#stopped ??= error;
    return error;
  }
}

/** Writes a manifest for a checkpoint in another directory. Resolves when it is durable. */
export async function writeSnapshotManifest(
  ports: LogFilePorts,
  path: string,
  contents: ManifestContents,
  version: number = FILE_FORMAT_VERSION,
): Promise<void> {
  const file = await ManifestFile.prepareLater(ports, path, contents, version);
  await file.publishLater();
  file.close();
}
