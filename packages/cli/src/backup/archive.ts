/**
 * The backups in a target. Each has a folder that is named by its id, and ids ascend in the order in which the backups
 * began.
 *
 * 1. A backup writes only into its own folder, so it cannot damage an earlier one.
 * 2. It writes the file `running` first, and deletes that file after it has written its manifest.
 * 3. A folder with neither file holds parts that later backups still need, after its own backup was pruned.
 */
import { randomBytes } from 'node:crypto';
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { type CompressedBlock, totalUncompressedBytes, unpackBlocks } from '@torc/server/backup/block';
import { sumBy } from '../sum-by.ts';
import { BackupError, DamagedBackup } from './backup-error.ts';
import { isEncrypted } from './encrypted-target.ts';
import { type Manifest, type BackupPart, parseManifest, sha256Of } from './manifest.ts';
import { type BackupTargetFileInfo, type BackupTarget, pathIn } from './target.ts';

export const MANIFEST_FILE = 'manifest';
export const BACKUP_RUNNING_MARKER_FILE = 'running';

/** A running backup rewrites its file `running` at this interval. */
export const BACKUP_HEARTBEAT_INTERVAL_MS = 60_000;

const ID = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z-[0-9a-f]{6}$/;
const FILE = /\/(manifest|running|\d+\.(data|index))(\.tmp)?$/;

export interface BackupFolderListing {
  readonly id: string;
  readonly state: 'complete' | 'unfinished' | 'no-manifest';
  readonly files: readonly BackupTargetFileInfo[];
}

export type BackupPartReader = Pick<BackupArchive, 'read' | 'pathOf'>;

export class BackupArchive {
  readonly target: BackupTarget;

  constructor(target: BackupTarget) {
    this.target = target;
  }

  /** Lists the folders, oldest first. Files that Torc did not write are omitted. */
  async folders(): Promise<BackupFolderListing[]> {
    const all = (await this.target.list(ID)).filter(({ name }) => FILE.test(name));
    const folders = [...Map.groupBy(all, ({ name }) => name.slice(0, name.indexOf('/')))].map(
      ([id, files]): BackupFolderListing => {
        const has = (file: string): boolean => files.some(({ name }) => name === `${id}/${file}`);
        const isUnfinished = has(BACKUP_RUNNING_MARKER_FILE) || has(`${BACKUP_RUNNING_MARKER_FILE}.tmp`);
        return { id, files, state: has(MANIFEST_FILE) ? 'complete' : isUnfinished ? 'unfinished' : 'no-manifest' };
      },
    );
    return folders.sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** Returns the backup with this id, or else the newest that was finished. It never falls back to an older one. */
  async choose(id: string | undefined): Promise<Manifest> {
    const folders = await this.folders();
    const { location } = this.target;
    const found = folders.findLast((folder) => (id === undefined ? folder.state !== 'unfinished' : folder.id === id));
    if (found?.state === 'unfinished') throw new BackupError(`the backup ${found.id} is unfinished: choose another`);
    if (found !== undefined) return this.manifest(found.id);
    if (id === undefined) throw new BackupError(`there is no complete backup in ${location}`);
    throw new BackupError(`there is no backup ${id} in ${location}: torc backup list shows the ids`);
  }

  /** Returns the newest manifest that can be read. `onDamaged` receives a message for each newer one. */
  async newestIntact(onDamaged: (message: string) => void): Promise<Manifest | undefined> {
    const { done, value } = await this.intactManifests(await this.folders(), onDamaged).next();
    return done === true ? undefined : value;
  }

  /** Yields the manifests that can be read, newest first. `onDamaged` receives a message for each other one. */
  async *intactManifests(
    folders: readonly BackupFolderListing[],
    onDamaged: (message: string) => void,
  ): AsyncGenerator<Manifest, void> {
    for (const { id } of folders.filter(({ state }) => state === 'complete').reverse()) {
      try {
        yield await this.manifest(id);
      } catch (error) {
        if (!(error instanceof DamagedBackup)) throw error;
        onDamaged(error.message);
      }
    }
  }

  async manifest(id: string): Promise<Manifest> {
    const name = `${id}/${MANIFEST_FILE}`;
    const manifest = parseManifest(await this.get(name), this.pathOf(name));
    if (manifest.id !== id) throw new DamagedBackup(`${this.pathOf(name)} belongs to the backup ${manifest.id}`);
    return manifest;
  }

  async write(name: string, blocks: readonly CompressedBlock[]): Promise<BackupPart> {
    const chunks = encodeBlocks(blocks);
    const [sizeBytes, sha256] = [sumBy(chunks, ({ length }) => length), sha256Of(...chunks)];
    await this.target.put(name, chunks);
    return { name, sizeBytes, rawBytes: totalUncompressedBytes(blocks), sha256 };
  }

  /** Returns the uncompressed contents of a part, or rejects with a `DamagedBackup`. */
  async read({ name, sizeBytes, sha256 }: BackupPart): Promise<Uint8Array> {
    const bytes = await this.get(name);
    const damaged = (problem: string): Error => new DamagedBackup(`${this.pathOf(name)} is damaged: ${problem}`);
    if (bytes.length !== sizeBytes) throw damaged(`it has ${bytes.length} bytes instead of ${sizeBytes}`);
    if (sha256Of(bytes) !== sha256) throw damaged('its checksum does not match');
    return decodeBlocks(this.pathOf(name), bytes);
  }

  pathOf(name: string): string {
    return pathIn(this.target, name);
  }

  /** Returns a whole file, or rejects with a `DamagedBackup`. */
  async get(name: string): Promise<Uint8Array> {
    const bytes = await this.target.get(name);
    if (bytes === undefined) throw new DamagedBackup(`${this.pathOf(name)} is missing`);
    if (isEncrypted(bytes)) throw new BackupError(`${this.pathOf(name)} is encrypted: name its key with --key-file`);
    return bytes;
  }
}

export function encodeBlocks(blocks: readonly CompressedBlock[]): Uint8Array[] {
  return blocks.flatMap(([rawBytes, compressed]) => {
    const header = new ByteWriter(32);
    header.varint(rawBytes);
    header.varint(compressed.length);
    return [header.written, compressed];
  });
}

/** Returns the uncompressed contents. `path` names the bytes in errors. */
export function decodeBlocks(path: string, bytes: Uint8Array): Uint8Array {
  const reader = new ByteReader(path, bytes);
  const blocks: CompressedBlock[] = [];
  while (!reader.isDone) blocks.push([reader.varint(), reader.raw(reader.varint())]);
  return unpackBlocks(blocks);
}

/** Returns the second in which a backup began, in ms since 1970. */
export function timeOfBackupId(id: string): number {
  return Date.parse(id.replace(ID, '$1-$2-$3T$4:$5:$6Z'));
}

/** Returns an id that sorts after all existing ones, even if this machine's clock is behind. */
export function newBackupId(folders: readonly BackupFolderListing[], nowMs: number): string {
  const newestMs = timeOfBackupId(folders.at(-1)?.id ?? '') || 0;
  const time = new Date(Math.max(nowMs, newestMs + 1000)).toISOString().replaceAll(/[-:]|\.\d+/g, '');
  return `${time}-${randomBytes(3).toString('hex')}`;
}

/** Returns a test for whether a part is among the listed files, with its full size. */
export function createPartExistsPredicate(folders: readonly BackupFolderListing[]): (part: BackupPart) => boolean {
  const sizes = new Map(folders.flatMap(({ files }) => files.map(({ name, sizeBytes }) => [name, sizeBytes])));
  return ({ name, sizeBytes }) => sizes.get(name) === sizeBytes;
}
