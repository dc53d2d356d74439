/** The file of an export. It is written under a temporary name, so that an interrupted export never looks complete. */
import { rmSync } from 'node:fs';
import { type FileHandle, lstat, open, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import process from 'node:process';
import { InvalidArgumentError } from 'commander';

const BUFFER_BYTES: number = 1024 * 1024;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export class ExportFile {
  readonly #path: string;
  readonly #temporaryPath: string;
  readonly #handle: FileHandle;
  readonly #overwrites: boolean;
  #buffered: Uint8Array[] = [];
  #bufferedBytes = 0;
  #writtenBytes = 0;

  private constructor(path: string, temporaryPath: string, handle: FileHandle, overwrites: boolean) {
    this.#path = path;
    this.#temporaryPath = temporaryPath;
    this.#handle = handle;
    this.#overwrites = overwrites;
    for (const signal of SIGNALS) process.once(signal, this.#onSignal);
  }

  /** Only the owner can read the file, because it has all the data. */
  static async create(path: string, overwrites: boolean): Promise<ExportFile> {
    await requireAvailable(path, overwrites);
    const temporaryPath = `${path}.${process.pid}.partial`;
    const handle = await open(temporaryPath, 'wx', 0o600).catch((error: unknown) => {
      const { code } = error as NodeJS.ErrnoException;
      throw new InvalidArgumentError(`cannot create ${path} (${code}): check its directory and permissions`);
    });
    return new ExportFile(path, temporaryPath, handle, overwrites);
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
    await this.#handle.truncate(sizeBytes);
    this.#writtenBytes = sizeBytes;
  }

  /** Makes the file durable under its final name. */
  async commit(): Promise<void> {
    await this.#flush();
    await this.#handle.sync();
    // Another program may have taken the name during the export.
    await requireAvailable(this.#path, this.#overwrites);
    await rename(this.#temporaryPath, this.#path);
    if (process.platform === 'win32') return;
    const directory = await open(dirname(this.#path));
    try {
      await directory.sync();
    } finally {
      await directory.close();
    }
  }

  /** Deletes the file unless it has been committed. */
  async close(): Promise<void> {
    for (const signal of SIGNALS) process.off(signal, this.#onSignal);
    await this.#handle.close();
    rmSync(this.#temporaryPath, { force: true });
  }

  readonly #onSignal = (signal: NodeJS.Signals): void => {
    rmSync(this.#temporaryPath, { force: true });
    process.kill(process.pid, signal);
  };

  async #flush(): Promise<void> {
    const bytes = Buffer.concat(this.#buffered);
    for (let at = 0; at < bytes.length; ) {
      at += (await this.#handle.write(bytes, at, bytes.length - at, this.#writtenBytes + at)).bytesWritten;
    }
    this.#writtenBytes += bytes.length;
    this.#buffered = [];
    this.#bufferedBytes = 0;
  }
}

async function requireAvailable(path: string, overwrites: boolean): Promise<void> {
  const existing = await lstat(path).catch(() => undefined);
  if (path === '-' || existing?.isFile() === false) {
    throw new InvalidArgumentError(`${path} is not a regular file: give the name of a file to create`);
  }
  if (existing !== undefined && !overwrites) {
    throw new InvalidArgumentError(`${path} already exists: choose another name, or add --overwrite`);
  }
}
