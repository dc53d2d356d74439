/**
 * The manifest of a backup (`docs/internals/formats/backup.md`). It is written last, and names every file that the
 * backup needs, including those that earlier backups wrote. A backup without a manifest does not exist.
 */
import { createHash } from 'node:crypto';
import type { BackupPlanDatabase } from '@torc/server/admin/backup-plan';
import type { BackupPartition } from '@torc/server/backup/backup-partition';
import { BackupError, DamagedBackup } from './backup-error.ts';

const FORMAT_VERSION = 1;

/** A compressed file. */
export interface BackupPart {
  readonly name: string;
  readonly sizeBytes: number;
  readonly rawBytes: number;
  readonly sha256: string;
}

export interface BackedUpPartition extends BackupPartition {
  /** The first layer has all entries, and each further one has the changes to the one before (`layer.ts`). */
  readonly layers: readonly (readonly BackupPart[])[];
  /** The digests of the entries. */
  readonly index: readonly BackupPart[];
  readonly entryCount: number;
  /** The total size of the entries. */
  readonly dataBytes: number;
  /** The number of keys in each database that has any. */
  readonly keys: Readonly<Record<string, number>>;
}

export interface FunctionLibrary {
  readonly name: string;
  readonly source: string;
}

export interface Manifest {
  readonly id: string;
  /** The id of the backup that this one was compared with. */
  readonly base: string | null;
  readonly startedMs: number;
  readonly finishedMs: number;
  readonly release: string;
  /** The key that encrypts all files of the backup, if any does. */
  readonly keyId?: string | undefined;
  readonly clusterId: string | null;
  /** See `store-id.ts`. */
  readonly storeId: number;
  /** Another store that may take the location back. Absent if release 0.2 wrote the backup. */
  readonly originalStoreId?: number | null;
  readonly databases: readonly BackupPlanDatabase[];
  /** The lines of ACL LIST. In these and in the libraries, each character stands for one byte. */
  readonly users: readonly string[];
  readonly libraries: readonly FunctionLibrary[];
  /** The undelivered hints, by member. The backup may lack these writes. */
  readonly hints: Readonly<Record<string, number>>;
  /** The members whose hints are unknown. */
  readonly unreachable: readonly string[];
  /** Shares without keys are omitted. */
  readonly shares: readonly BackedUpPartition[];
  /** Present if the backup is the state of a recovery point. */
  readonly point?: { readonly timeMs: number; readonly emptyShares: readonly BackupPartition[] } | undefined;
}

export type StoreSettings = Pick<Manifest, 'databases' | 'users' | 'libraries'>;

export function encodeManifest(manifest: Manifest): Uint8Array {
  const body = Buffer.from(`torc backup ${FORMAT_VERSION}\n${JSON.stringify(manifest)}\n`);
  return Buffer.concat([body, checksumLine(body)]);
}

/** `path` names the file in errors. */
export function parseManifest(bytes: Uint8Array, path: string): Manifest {
  const file = Buffer.from(bytes);
  const body = file.subarray(0, file.lastIndexOf('\n', -2) + 1);
  const [first = '', json = ''] = body.toString('utf8').split('\n');
  const version = /^torc backup (\d{1,9})$/.exec(first)?.[1];
  if (version === undefined || !checksumLine(body).equals(file.subarray(body.length))) {
    throw new DamagedBackup(`${path} is damaged: its checksum does not match`);
  }
  if (Number(version) !== FORMAT_VERSION) {
    throw new BackupError(`${path} has format version ${version}, which this release cannot read: use a newer one`);
  }
  return JSON.parse(json) as Manifest;
}

export function backupPartsOf(shares: readonly BackedUpPartition[]): BackupPart[] {
  return shares.flatMap(({ layers, index }) => [...layers.flat(), ...index]);
}

export function sha256Of(...chunks: readonly Uint8Array[]): string {
  return chunks.reduce((hash, chunk) => hash.update(chunk), createHash('sha256')).digest('hex');
}

function checksumLine(body: Uint8Array): Buffer {
  return Buffer.from(`sha256 ${sha256Of(body)}\n`);
}
