/**
 * Files with certificates, keys or secrets, read at startup and reloaded when they change. Changes are detected by
 * content instead of timestamps or inodes, because Kubernetes and renewal tools replace such files through links.
 */
import { readFileSync, statSync } from 'node:fs';
import { decodeTextFile } from './decode-text-file.ts';
import { errorCodeOf } from './error-code.ts';

/** Interval between checks for changed files. Published in `docs/reference/limits.md`. */
const POLL_MS = 1000;
const MAX_BYTES = 1024 * 1024;

/** An unusable file. The message names the file and a fix, and never includes its content. */
export class CredentialError extends Error {
  override readonly name = 'CredentialError';
}

export interface CredentialReloadListener {
  reloaded(): void;
  /** Called when a reload fails. The previous content stays in use. */
  failed(problem: string): void;
}

/**
 * Parses the files' contents. `current` is the value in use, or `undefined` on the first load. Throw a
 * `CredentialError` to reject the new contents and keep `current`.
 */
type Parse<T> = (texts: readonly string[], current: T | undefined) => T;

export class CredentialFiles<T> {
  #value: T;
  readonly #paths: readonly string[];
  readonly #parse: Parse<T>;
  #texts: readonly string[];
  #problem = '';
  #isReported = false;
  #timer: NodeJS.Timeout | undefined;

  /** Throws a `CredentialError` if a file cannot be read or parsed. */
  constructor(paths: readonly string[], parse: Parse<T>) {
    this.#paths = paths;
    this.#parse = parse;
    this.#texts = paths.map(readCredentialFile);
    this.#value = parse(this.#texts, undefined);
  }

  get value(): T {
    return this.#value;
  }

  watch(listener: CredentialReloadListener): void {
    this.#timer = setInterval(() => this.poll(listener), POLL_MS).unref();
  }

  /**
   * Reloads the files if they have changed. A problem is reported once, and only after two consecutive checks have
   * found it. A single check could happen just after a certificate was replaced but before its key was.
   */
  poll(listener: CredentialReloadListener): void {
    try {
      const texts = this.#paths.map(readCredentialFile);
      if (texts.some((text, at) => text !== this.#texts[at])) {
        this.#value = this.#parse(texts, this.#value);
        this.#texts = texts;
        listener.reloaded();
      }
      this.#problem = '';
    } catch (error) {
      if (!(error instanceof CredentialError)) throw error;
      const isRepeated = error.message === this.#problem;
      if (isRepeated && !this.#isReported) listener.failed(error.message);
      this.#isReported = isRepeated;
      this.#problem = error.message;
    }
  }

  close(): void {
    clearInterval(this.#timer);
  }
}

/** Reads a certificate, key or secret file as text. Throws a `CredentialError` if the file is unusable. */
export function readCredentialFile(path: string): string {
  try {
    const stat = statSync(path);
    if (stat.isFile() && stat.size <= MAX_BYTES) return decodeTextFile(readFileSync(path));
  } catch (error) {
    const code = errorCodeOf(error);
    if (code === 'ENOENT') throw new CredentialError(`${path}: there is no such file`);
    const remedy = code === 'EACCES' ? ': make it readable by the user that runs torc' : '';
    throw new CredentialError(`${path} cannot be read (${code})${remedy}`);
  }
  throw new CredentialError(`${path} is not a file, or is larger than 1 MiB`);
}
