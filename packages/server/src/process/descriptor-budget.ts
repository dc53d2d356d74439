/**
 * Derives the maximum number of clients from the open file limit. Each client and each SSTable needs a file descriptor.
 * The node's own files have priority over clients. A rejected client can retry, whereas all writes stop if the commit
 * log cannot open its next segment.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { fallbackOnSystemError } from './error-code.ts';
import { retryOpenWithSpareDescriptors } from './spare-descriptors.ts';

/** Descriptors reserved for logs, flushes, compactions, metrics, and clients that are being rejected. */
const RESERVED_DESCRIPTORS = 48;
/**
 * Descriptors reserved for each compaction thread after the first, which opens one table of each run that it merges.
 */
const FILES_PER_COMPACTION_THREAD = 32;
/** Descriptors reserved for each other member, for incoming and outgoing connections. */
const FILES_PER_PEER = 8;

export class FileLimitError extends Error {
  override readonly name = 'FileLimitError';
}

export interface DescriptorBudgetDeps {
  /** The number of currently open files in the data directory. */
  readonly engineFiles: () => number;
  /** The current number of other members. */
  readonly peers: () => number;
  /** Default: 0. */
  readonly compactionThreads?: number;
  /** The open file limit. Default: the limit of this process. */
  readonly limit?: number;
}

export class DescriptorBudget {
  /** The open file limit of the process, or infinity if the system does not report one. */
  readonly limit: number;
  readonly #engineFiles: () => number;
  readonly #peers: () => number;
  readonly #others: number;

  /**
   * Must be constructed before clients are accepted. File descriptors that are already open are assumed to stay in use
   * by the node, and are subtracted from the number available to clients.
   */
  constructor({ engineFiles, peers, compactionThreads = 0, limit = openFileLimit() }: DescriptorBudgetDeps) {
    this.limit = limit;
    this.#engineFiles = engineFiles;
    const reserved = RESERVED_DESCRIPTORS + FILES_PER_COMPACTION_THREAD * Math.max(compactionThreads - 1, 0);
    this.#others = openFiles() - engineFiles() + reserved;
    this.#peers = peers;
  }

  /**
   * The number of clients that the open file limit currently allows. It falls when the node opens more SSTables or the
   * ring gains members, because both need descriptors.
   */
  readonly maxClients = (): number => Math.max(0, this.limit - this.#ownFiles());

  /** Throws a `FileLimitError` if the limit allows no client at all. */
  requireOneClient(): void {
    if (this.maxClients() > 0) return;
    const least = this.#ownFiles() + 1;
    throw new FileLimitError(
      `the open file limit is ${this.limit}, but serving one client needs ${least}: raise the limit (ulimit -n, LimitNOFILE= in systemd, --ulimit nofile= for a container)`,
    );
  }

  #ownFiles(): number {
    return this.#others + this.#engineFiles() + this.#peers() * FILES_PER_PEER;
  }
}

/**
 * Returns the soft limit on open files, or infinity if it is unknown. Node.js raises the soft limit to the hard limit
 * at startup.
 */
function openFileLimit(): number {
  const limits = fallbackOnSystemError('', () =>
    retryOpenWithSpareDescriptors(() => readFileSync('/proc/self/limits', 'utf8')),
  );
  const soft = /^Max open files\s+(\d+)/m.exec(limits)?.[1];
  return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft);
}

function openFiles(): number {
  return fallbackOnSystemError(0, () => retryOpenWithSpareDescriptors(() => readdirSync('/proc/self/fd').length));
}
