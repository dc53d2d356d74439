/**
 * The destination of log lines. A full disk, a closed pipe or a stalled reader neither crashes nor blocks the node.
 *
 * 1. A line is written before `write` returns, if the descriptor is writable.
 * 2. While a pipe is full, lines wait in a bounded queue. Any other line that cannot be written is dropped and counted.
 * 3. A partially written line is completed before the next one begins.
 */
import { closeSync, constants, openSync, writeSync } from 'node:fs';
import { errorCodeOf } from '../process/error-code.ts';

/** Maximum size of the lines that wait for a full pipe. Published in `docs/reference/limits.md`. */
const MAX_QUEUED_BYTES = 1024 * 1024;
const RETRY_MS = 100;

const STANDARD_ERROR = 2;

const { O_APPEND, O_CREAT, O_NONBLOCK, O_WRONLY } = constants;

/** Appends to a log file. As in Redis, the file is opened for each line, so that it can be rotated without a signal. */
export function appendToLogFile(path: string, bytes: Uint8Array): number {
  const file = openSync(path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK, 0o640);
  try {
    return writeSync(file, bytes);
  } finally {
    closeSync(file);
  }
}

export class LogOutput {
  /** Called when the log can be written again, with the number of lines that were dropped since the last call. */
  onRecovered: (droppedLines: number) => void = () => {};
  droppedLines = 0;
  readonly #writeBytes: (bytes: Uint8Array) => number;
  readonly #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  /** How much of the first line in the queue has been written. */
  #writtenBytes = 0;
  #reportedLines = 0;
  #retry: NodeJS.Timeout | undefined;

  /** `writeBytes` behaves like `fs.writeSync`: it may write only part of the buffer, and throws system errors. */
  constructor(writeBytes: (bytes: Uint8Array) => number = (bytes) => writeSync(STANDARD_ERROR, bytes)) {
    this.#writeBytes = writeBytes;
  }

  write(line: string): void {
    if (this.#queuedBytes < MAX_QUEUED_BYTES) {
      const bytes = Buffer.from(line);
      this.#queue.push(bytes);
      this.#queuedBytes += bytes.length;
    } else {
      this.droppedLines += 1;
    }
    this.#flush();
  }

  #flush(): void {
    try {
      this.#writeQueue();
    } catch (error) {
      if (errorCodeOf(error) === '') throw error;
      if (errorCodeOf(error) === 'EAGAIN') this.#retryLater();
      else this.#dropQueue();
      return;
    }
    const unreported = this.droppedLines - this.#reportedLines;
    if (unreported === 0) return;
    this.#reportedLines = this.droppedLines;
    this.onRecovered(unreported);
  }

  #writeQueue(): void {
    for (let line = this.#queue[0]; line !== undefined; line = this.#queue[0]) {
      this.#writtenBytes += this.#writeBytes(line.subarray(this.#writtenBytes));
      if (this.#writtenBytes < line.length) continue;
      this.#queue.shift();
      this.#queuedBytes -= line.length;
      this.#writtenBytes = 0;
    }
  }

  #dropQueue(): void {
    for (const line of this.#queue.splice(this.#writtenBytes > 0 ? 1 : 0)) {
      this.#queuedBytes -= line.length;
      this.droppedLines += 1;
    }
  }

  #retryLater(): void {
    if (this.#retry !== undefined) return;
    this.#retry = setTimeout(() => {
      this.#retry = undefined;
      this.#flush();
    }, RETRY_MS).unref();
  }
}
