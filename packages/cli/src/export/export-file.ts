/** The file of an export. It is written under a temporary name, so that an interrupted export never looks complete. */
import { rmSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import process from 'node:process';
import { OWNER_ONLY_FILE_MODE } from '@torc/server/process/file-access';
import { openReplacement, type Replacement } from '@torc/server/process/replace-file';
import { InvalidArgumentError } from 'commander';

const BUFFER_BYTES: number = 1024 * 1024;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export class ExportFile {
  readonly #path: string;
  readonly #file: Replacement;
  readonly #overwrites: boolean;
  #buffered: Uint8Array[] = [];
  #bufferedBytes = 0;
  #writtenBytes = 0;

  private constructor(path: string, file: Replacement, overwrites: boolean) {
    this.#path = path;
    this.#file = file;
    this.#overwrites = overwrites;
    for (const signal of SIGNALS) process.once(signal, this.#onSignal);
  }

  /** Only the owner can read a new file, because it has all the data. */
  static async create(path: string, overwrites: boolean): Promise<ExportFile> {
    await requireAvailable(path, overwrites);
    const file = await openReplacement(path, OWNER_ONLY_FILE_MODE, `.${process.pid}.partial`).catch(
      (error: unknown) => {
        const { code } = error as NodeJS.ErrnoException;
        throw new InvalidArgumentError(`cannot create ${path} (${code}): check its directory and permissions`);
      },
    );
    return new ExportFile(path, file, overwrites);
  }

  get sizeBytes(): number {
    return this.#writtenBytes + this.#bufferedBytes;
  }

  async append(chunks: Iterable<Uint8Array>): Promise<void> {
    for (const chunk of chunks) {
      this.#buffered.push(chunk);
      this.#bufferedBytes += chunk.length;
      if (this.#bufferedBytes >= BUFFER_BYTES) await this.#flush();
    }
  }

  async truncate(sizeBytes: number): Promise<void> {
    await this.#flush();
    await this.#file.handle.truncate(sizeBytes);
    this.#writtenBytes = sizeBytes;
  }

  /** Makes the file durable under its final name. */
  async commit(): Promise<void> {
    await this.#flush();
    await this.#file.handle.sync();
    // Another program may have taken the name during the export, or during this long sync.
    await requireAvailable(this.#path, this.#overwrites);
    await this.#file.commit();
  }

  /** Deletes the file unless it has been committed. */
  async close(): Promise<void> {
    for (const signal of SIGNALS) process.off(signal, this.#onSignal);
    await this.#file.close();
  }

  readonly #onSignal = (signal: NodeJS.Signals): void => {
    rmSync(this.#file.temporaryPath, { force: true });
    process.kill(process.pid, signal);
  };

  async #flush(): Promise<void> {
    const bytes = Buffer.concat(this.#buffered);
    for (let at = 0; at < bytes.length;) {
      at += (await this.#file.handle.write(bytes, at, bytes.length - at, this.#writtenBytes + at)).bytesWritten;
    }
    this.#writtenBytes += bytes.length;
    this.#buffered = [];
    this.#bufferedBytes = 0;
  }
}

async function requireAvailable(path: string, overwrites: boolean): Promise<void> {
  const existing = await stat(path).catch(() => undefined);
  if (path === '-' || existing?.isFile() === false) {
    throw new InvalidArgumentError(`${path} is not a regular file: give the name of a file to create`);
  }
  if (existing !== undefined && !overwrites) {
    throw new InvalidArgumentError(`${path} already exists: choose another name, or add --overwrite`);
  }
}
