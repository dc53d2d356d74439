/** Writes the libraries and keys of an export to its file. A key that cannot be written whole is taken back. */
import { CodecError } from '@torc/base/errors';
import { EXPORT_DAMAGED, EXPORT_KEY, EXPORT_MORE, EXPORT_TAKE_BACK, type ExportItem } from '@torc/wire/export-batch';
import { BackupError } from '../backup/backup-error.ts';
import type { ExportFile } from './export-file.ts';
import type { ExportFormat } from './export-format.ts';
import type { ExportSource } from './export-source.ts';

/** The data that an export can leave out. The last affects a whole key. */
export type OmittedDataKind = 'field-expiries' | 'siblings' | 'libraries' | 'refused-library' | 'unreadable';

export interface DataOmittedFromExport {
  readonly kind: OmittedDataKind;
  readonly key?: { readonly db: number; readonly name: Uint8Array };
  readonly detail: string;
}

export interface ExportListener {
  onLoss(loss: DataOmittedFromExport): void;
  /** The key is in the file, but not every server can read it. */
  onWarning(key: { readonly db: number; readonly name: Uint8Array }, detail: string): void;
  /** All keys are written again, so the losses and warnings about keys are void. */
  onRestart(reason: string): void;
}

/** A key whose value may have further parts. */
interface OpenKey {
  readonly key: { readonly db: number; readonly name: Uint8Array };
  readonly siblingCount: number;
  readonly expiringFieldCount: number;
  readonly encode: (part: Uint8Array) => Iterable<Uint8Array>;
  readonly warnings: { first: string; count: number };
  readonly rollBack: () => Promise<void>;
}

export class Exporter {
  keyCount = 0;
  libraryCount = 0;
  readonly #file: ExportFile;
  readonly #format: ExportFormat;
  readonly #listener: ExportListener;
  #open: OpenKey | undefined;

  constructor(file: ExportFile, format: ExportFormat, listener: ExportListener) {
    this.#file = file;
    this.#format = format;
    this.#listener = listener;
  }

  async copyLibraries(source: Pick<ExportSource, 'libraries'>): Promise<void> {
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
      if (!(error instanceof BackupError && error.message.includes('NOPERM'))) throw error;
      this.#listener.onLoss({ kind: 'libraries', detail: `function libraries were not exported: ${error.message}` });
    }
  }

  async copyKeys(source: Pick<ExportSource, 'readKeys'>, databases: readonly number[]): Promise<void> {
    const rollBack = this.#savepoint();
    await source.readKeys(
      { databases, keepsFieldExpiries: this.#format.keepsFieldExpiries },
      {
        add: async (items) => {
          for (const item of items) await this.#add(item);
        },
        restart: async (reason) => {
          [this.#open, this.keyCount] = [undefined, 0];
          await rollBack();
          this.#listener.onRestart(reason);
        },
      },
    );
    this.#endKey();
  }

  #add(item: ExportItem): Promise<void> | void {
    switch (item[0]) {
      case EXPORT_KEY: {
        const [, db, name, expiry, siblingCount, expiringFieldCount, part] = item;
        const key = { db, name, expiresAtMs: expiry === 0 ? undefined : expiry };
        const warnings = { first: '', count: 0 };
        this.#endKey();
        const rollBack = this.#savepoint();
        const encode = this.#format.key(key, (detail) => {
          if (warnings.count++ === 0) warnings.first = detail;
        });
        this.#open = { key, siblingCount, expiringFieldCount, encode, warnings, rollBack };
        return this.#write(part);
      }
      case EXPORT_MORE:
        return this.#write(item[1]);
      case EXPORT_TAKE_BACK:
        return this.#takeBackKey();
      case EXPORT_DAMAGED:
        this.#endKey();
        return this.#reportUnreadable({ db: item[1], name: item[2] }, Buffer.from(item[3]).toString());
    }
  }

  /** Skips the part if its key has been taken back. */
  async #write(part: Uint8Array): Promise<void> {
    const open = this.#open;
    if (open === undefined) return;
    try {
      await this.#file.append(open.encode(part));
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      await this.#takeBackKey();
      this.#reportUnreadable(open.key, error.message);
    }
  }

  async #takeBackKey(): Promise<void> {
    await this.#open?.rollBack();
    this.#open = undefined;
  }

  #reportUnreadable(key: OpenKey['key'], reason: string): void {
    this.#listener.onLoss({ kind: 'unreadable', key, detail: `not exported: ${reason}` });
  }

  #endKey(): void {
    if (this.#open === undefined) return;
    const { key, siblingCount, expiringFieldCount, warnings } = this.#open;
    this.#open = undefined;
    this.keyCount += 1;
    if (warnings.count > 0) {
      const { first, count } = warnings;
      this.#listener.onWarning(key, count === 1 ? first : `${first} (the first of ${count})`);
    }
    if (siblingCount > 1) {
      const detail = `only the newest of its ${siblingCount} siblings was exported`;
      this.#listener.onLoss({ kind: 'siblings', key, detail });
    }
    if (expiringFieldCount > 0 && !this.#format.keepsFieldExpiries) {
      const detail = `${expiringFieldCount} of its fields lost their expiry, which JSON Lines would keep`;
      this.#listener.onLoss({ kind: 'field-expiries', key, detail });
    }
  }

  /** Returns a function that truncates the file to its present size. */
  #savepoint(): () => Promise<void> {
    const { sizeBytes } = this.#file;
    const restoreFormat = this.#format.savepoint();
    return () => {
      restoreFormat();
      return this.#file.truncate(sizeBytes);
    };
  }
}
