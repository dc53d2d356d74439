/**
 * Copies databases to an export file, key by key.
 *
 * 1. Each key is written as it was at one moment. If a key changes between two of its parts, the file is truncated to
 *    the key's start, and the key is read again.
 * 2. Memory is bounded by `READ_AHEAD_KEYS` first parts, whatever the size of a key.
 */
import { CodecError } from '@torc/base/errors';
import { TorcError } from '@torc/client/api/errors';
import type { ExportFile } from './export-file.ts';
import type { ExportFormat } from './export-format.ts';
import type { ExportSource, DumpedValueChunk } from './export-source.ts';

/** The data that an export can leave out. The last two affect a whole key. */
export type OmittedDataKind =
  | 'field-expiries'
  | 'siblings'
  | 'libraries'
  | 'refused-library'
  | 'changing'
  | 'unreadable';

export interface DataOmittedFromExport {
  readonly kind: OmittedDataKind;
  readonly key?: { readonly db: number; readonly name: Uint8Array };
  readonly detail: string;
}

export interface ExportListener {
  onLoss(loss: DataOmittedFromExport): void;
  /** The key is in the file, but not every server can read it. */
  onWarning(key: { readonly db: number; readonly name: Uint8Array }, detail: string): void;
}

const READ_AHEAD_KEYS = 128;
const MAX_ATTEMPTS = 5;

/** The reply if a stream's entries do not fit into nodes of the usual size. */
const NEEDS_SMALL_NODES = /too large to dump/;

export class Exporter {
  keyCount = 0;
  libraryCount = 0;
  readonly #file: ExportFile;
  readonly #format: ExportFormat;
  readonly #listener: ExportListener;
  readonly #options: readonly string[];

  constructor(file: ExportFile, format: ExportFormat, listener: ExportListener) {
    this.#file = file;
    this.#format = format;
    this.#listener = listener;
    this.#options = format.keepsFieldExpiries ? ['FIELDEXPIRIES'] : [];
  }

  async copyLibraries(source: ExportSource): Promise<void> {
    try {
      for (const code of await source.libraries()) {
        const detail = this.#format.libraryProblem(code);
        if (detail !== undefined) {
          this.#listener.onLoss({ kind: 'refused-library', detail });
          continue;
        }
        await this.#file.append(this.#format.library(code));
        this.libraryCount += 1;
      }
    } catch (error) {
      if (!(error instanceof TorcError && error.code === 'denied')) throw error;
      this.#listener.onLoss({ kind: 'libraries', detail: `function libraries were not exported: ${error.message}` });
    }
  }

  async copyKeys(source: ExportSource): Promise<void> {
    for await (const names of source.keyPages()) {
      const firstParts: Promise<DumpedValueChunk | undefined>[] = [];
      for (const [index, name] of names.entries()) {
        // Requests are added in bursts, so that many share a write to the socket.
        if (firstParts.length <= READ_AHEAD_KEYS / 2) {
          for (const later of names.slice(index + firstParts.length, index + READ_AHEAD_KEYS)) {
            const part = source.part(later, this.#options);
            // A failure is handled when it is the key's turn.
            part.catch(() => {});
            firstParts.push(part);
          }
        }
        await this.#copyKey(source, name, firstParts.shift());
      }
    }
  }

  async #copyKey(
    source: ExportSource,
    name: Uint8Array,
    readAhead?: Promise<DumpedValueChunk | undefined>,
  ): Promise<void> {
    const key = { db: source.db, name };
    const startBytes = this.#file.sizeBytes;
    const restoreFormat = this.#format.savepoint();
    let options = this.#options;
    let loss: DataOmittedFromExport | undefined;
    for (let attempt = 1; attempt <= MAX_ATTEMPTS && loss?.kind !== 'unreadable'; attempt += 1) {
      try {
        const first = await ((attempt === 1 ? readAhead : undefined) ?? source.part(name, options));
        if (first === undefined || (await this.#copyValue(source, name, options, first))) return;
        loss = { kind: 'changing', key, detail: 'not exported: it kept changing while it was read; stop its writers' };
      } catch (error) {
        if (error instanceof CodecError || (error instanceof TorcError && error.code === 'damaged')) {
          loss = { kind: 'unreadable', key, detail: `not exported: ${error.message}` };
        } else if (error instanceof TorcError && NEEDS_SMALL_NODES.test(error.message)) {
          options = [...this.#options, 'SMALLNODES'];
        } else throw error;
      }
      restoreFormat();
      await this.#file.truncate(startBytes);
    }
    if (loss !== undefined) this.#listener.onLoss(loss);
  }

  /** Returns false if the key has changed since `first`. */
  async #copyValue(
    source: ExportSource,
    name: Uint8Array,
    options: readonly string[],
    first: DumpedValueChunk,
  ): Promise<boolean> {
    const { expiresAtMs, expiringFieldCount, siblingCount } = first;
    const key = { db: source.db, name, expiresAtMs };
    const warned = { first: '', count: 0 };
    const encode = this.#format.key(key, (detail) => {
      if (warned.count++ === 0) warned.first = detail;
    });
    await this.#file.append(encode(first.bytes));
    for (let cursor = first.next; cursor !== undefined; ) {
      const part = await source.part(name, options, cursor);
      if (part === undefined) return false;
      await this.#file.append(encode(part.bytes));
      cursor = part.next;
    }
    this.keyCount += 1;
    if (warned.count > 0) {
      this.#listener.onWarning(
        key,
        warned.count === 1 ? warned.first : `${warned.first} (the first of ${warned.count})`,
      );
    }
    if (siblingCount > 1) {
      this.#listener.onLoss({
        kind: 'siblings',
        key,
        detail: `only the newest of its ${siblingCount} siblings was exported`,
      });
    }
    if (expiringFieldCount > 0 && !this.#format.keepsFieldExpiries) {
      const detail = `${expiringFieldCount} of its fields lost their expiry, which JSON Lines would keep`;
      this.#listener.onLoss({ kind: 'field-expiries', key, detail });
    }
    return true;
  }
}
