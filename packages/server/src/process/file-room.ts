/**
 * How many clients may be connected, by the system's limit on open files: each takes one, and so does each table. The files that the node needs for
 * itself comes first: a client that is turned away comes again, a log that cannot open its next segment stands still.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { orElse } from './error-code.ts';
import { withSpareFiles } from './spare-files.ts';

/** For logs, flushes, compactions, metrics, and clients that are being turned away. */
const KEPT_BACK = 48;
/** Connections that each other member of a ring may have here, both ways. */
const FILES_PER_PEER = 8;

export class FileLimitError extends Error {
  override readonly name = 'FileLimitError';
}

export interface FileRoomParts {
  /** Files of the data directory that are open now. */
  readonly engineFiles: () => number;
  /** The other members of a ring, now. */
  readonly peers: () => number;
  /** The limit; what the system says without. */
  readonly limit?: number;
}

export class FileRoom {
  /** Infinity where the system does not say. */
  readonly limit: number;
  readonly #engineFiles: () => number;
  readonly #peers: () => number;
  readonly #others: number;

  /** To be made before clients come: what is open then is no client's. */
  constructor({ engineFiles, peers, limit = openFileLimit() }: FileRoomParts) {
    this.limit = limit;
    this.#engineFiles = engineFiles;
    this.#others = openFiles() - engineFiles() + KEPT_BACK;
    this.#peers = peers;
  }

  /** Clients that may be connected now. It falls while tables, or members, become more. */
  readonly clients = (): number => Math.max(0, this.limit - this.#ownFiles());

  /** Throws a `FileLimitError` when there is room for no client at all. */
  requireSome(): void {
    if (this.clients() > 0) return;
    const least = this.#ownFiles() + 1;
    throw new FileLimitError(
      `this process may have ${this.limit} files open, and needs ${least} to serve one client: raise the limit (ulimit -n, LimitNOFILE= of systemd, --ulimit nofile= of a container)`,
    );
  }

  #ownFiles(): number {
    return this.#others + this.#engineFiles() + this.#peers() * FILES_PER_PEER;
  }
}

/** The runtime has raised the soft limit to the hard one by then. */
function openFileLimit(): number {
  const limits = orElse('', () => withSpareFiles(() => readFileSync('/proc/self/limits', 'utf8')));
  const soft = /^Max open files\s+(\d+)/m.exec(limits)?.[1];
  return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft);
}

function openFiles(): number {
  return orElse(0, () => withSpareFiles(() => readdirSync('/proc/self/fd').length));
}
