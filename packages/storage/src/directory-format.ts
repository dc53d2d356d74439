/**
 * The format version of a data directory (`docs/internals/formats/commit-log.md`). It rises with the first record that
 * an earlier release cannot read, so that this release refuses the directory.
 */
import { COLLECTION_RECORD_FORMAT_VERSION, VALUE_TYPE_SHIFT } from '@torc/base/record/codec';
import { JSON_DOCUMENT, PAGED_STRING } from '@torc/base/record/value-type';
import type { CommitLog } from './commit-log/commit-log.ts';
import {
  FILE_FORMAT_VERSION,
  FORMAT_VERSION_OF_RELEASE_0_4,
  FORMAT_VERSION_WITH_COLLECTIONS,
  FORMAT_VERSION_OF_RELEASE_0_7,
} from './commit-log/frame.ts';

export class DirectoryFormat {
  #version: number;
  readonly #log: CommitLog;
  readonly #waiting: { readonly minVersion: number; readonly listener: () => void }[] = [];
  readonly #raiseManifestVersion: (version: number) => void;

  constructor(version: number, log: CommitLog, raiseManifestVersion: (version: number) => void) {
    this.#version = version;
    this.#log = log;
    this.#raiseManifestVersion = raiseManifestVersion;
  }

  get version(): number {
    return this.#version;
  }

  /** Raises the version to at least `version`. The open batch and the next manifest edit wait for such files. */
  raise(version: number): void {
    if (version <= this.#version) return;
    this.#version = version;
    this.#log.raiseVersion(version);
    this.#raiseManifestVersion(version);
    for (const { minVersion, listener } of this.#waiting.splice(0)) this.whenAtLeast(minVersion, listener);
  }

  /** Calls `listener` once, now or in the middle of the write that raises the version that far. */
  whenAtLeast(minVersion: number, listener: () => void): void {
    if (this.#version >= minVersion) listener();
    else this.#waiting.push({ minVersion, listener });
  }

  /** Raises the version as far as the record at offset `at` requires. Call it before the record is logged. */
  allowRecord(words: DataView, at: number): void {
    this.raise(formatVersionOfRecord(words.getUint8(at), words.getUint8(at + 1)));
  }
}

/** Returns the oldest version of a directory that may hold a record. The arguments are the record's first two bytes. */
export function formatVersionOfRecord(recordVersion: number, flags: number): number {
  if (recordVersion !== COLLECTION_RECORD_FORMAT_VERSION) return FILE_FORMAT_VERSION;
  const type = flags >>> VALUE_TYPE_SHIFT;
  if (type === JSON_DOCUMENT) return FORMAT_VERSION_OF_RELEASE_0_7;
  return type === PAGED_STRING ? FORMAT_VERSION_OF_RELEASE_0_4 : FORMAT_VERSION_WITH_COLLECTIONS;
}
