/**
 * The node or ring that an import writes to: its connections, and the leader of each slot. Any node forwards any
 * command, so an outdated or unreachable leader only costs speed.
 */
import { SLOT_COUNT } from '@torc/base/position';
import { formatHostPort } from '@torc/client/connection/redis-url';
import { type Credentials, connectionSetupOf } from '@torc/client/connection/setup';
import { isClusterDisabled, SlotTable } from '@torc/client/ring/slot-table';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import type { NodeEndpoint } from '../../ask-node.ts';
import { ImportError, stripControlCharacters } from '../import-error.ts';
import { BatchConnection } from './batch-connection.ts';
import type { CommandArgument } from './command-buffer.ts';
import {
  errorRepliesIn,
  type RetryableFailure,
  retryableFailureOf,
  ImportTargetRetryBackoff,
  TargetRefusal,
} from './target-failures.ts';

/** At a weaker level a write could become a hint, which may be delivered after a later write to its key. */
const STRICT = encodeRespCommand(['TORC.LEVEL', 'READ', 'strict', 'WRITE', 'strict']);
/** How long a node is avoided after a connection to it has failed. */
const AVOID_MS = 60_000;

export class ImportTarget {
  readonly #seed: string;
  readonly #credentials: Credentials;
  readonly #note: (line: string) => void;
  readonly #addresses: Set<string>;
  readonly #avoidedUntilMs = new Map<string, number>();
  readonly #connections = new Map<string, { readonly address: string; readonly connection: BatchConnection }>();
  /** The connection for each slot, by database. */
  readonly #routes = new Map<number, readonly BatchConnection[]>();
  readonly #withOneLeader = new Set<number>();

  constructor({ host, port, credentials }: NodeEndpoint, note: (line: string) => void) {
    this.#seed = formatHostPort(host, port);
    this.#credentials = credentials;
    this.#note = note;
    this.#addresses = new Set([this.#seed]);
  }

  /** Must precede `connectionFor` on that database. */
  async open(db: number): Promise<void> {
    if (!this.#routes.has(db)) await this.#route(db);
  }

  /** The result changes only in `reroute`, so the commands on a key stay in order until then. */
  connectionFor(db: number, slot: number): BatchConnection {
    return this.#routes.get(db)?.[slot] as BatchConnection;
  }

  /** Whether all slots of an open database share one connection. */
  hasOneLeader(db: number): boolean {
    return this.#withOneLeader.has(db);
  }

  /** Looks up the leaders again, and replaces failed connections. No batch may be in flight. */
  async reroute(): Promise<void> {
    for (const db of this.#routes.keys()) await this.#route(db);
  }

  newBackoff(): ImportTargetRetryBackoff {
    return new ImportTargetRetryBackoff(this.#note);
  }

  /** Sends an idempotent command to any node, with retries. An error about the command itself is returned. */
  async attempt(db: number, ...words: readonly CommandArgument[]): Promise<Reply> {
    for (const backoff = this.newBackoff(); ;) {
      const connection = this.#connection(undefined, db);
      const replies = await connection.send(encodeRespCommand(words), 1);
      const retryable =
        replies.length === 0 ? connectionFailureOf(connection) : retryableFailureOf(errorRepliesIn(replies, 0, 1));
      if (retryable === undefined) return replies[0] as Reply;
      await backoff.wait(retryable);
    }
  }

  /** Like `attempt`, but any error ends the import. */
  async ask(db: number, name: string, ...args: readonly CommandArgument[]): Promise<Reply> {
    return accepted(name, await this.attempt(db, name, ...args));
  }

  /**
   * Sends a command that is expected to fail, and returns the error text. Even fatal errors such as NOPERM are
   * returned.
   */
  async errorOf(db: number, ...words: readonly CommandArgument[]): Promise<string> {
    const reply = await this.#probe(db, words);
    return reply instanceof ErrorReply ? reply.text : '';
  }

  /** Resolves to the reply to TORC.BUDGETS, or to `undefined` if the target lacks or forbids it. */
  async budgets(): Promise<Uint8Array | undefined> {
    const reply = await this.#probe(0, ['TORC.BUDGETS']);
    return reply instanceof Uint8Array ? reply : undefined;
  }

  /** Keeps the target from sharding the database by itself, since it has not seen how programs use the keys. */
  async markUsesUnknown(db: number): Promise<void> {
    const error = await this.errorOf(db, 'TORC.DB', 'MARKUNKNOWN', String(db));
    if (error === '') return;
    this.#note(
      `note: database ${db} could not be marked as imported, so torc db may wrongly call it safe to shard (${stripControlCharacters(error)}): send TORC.DB MARKUNKNOWN ${db} as an administrator`,
    );
  }

  /** Counts the keys of a database, but stops early once it has found `enough`. */
  async countKeys(db: number, enough: number = Number.POSITIVE_INFINITY): Promise<number> {
    let [cursor, count] = ['0', 0];
    do {
      const [next, keys] = (await this.ask(db, 'TORC.SCAN', cursor, 'COUNT', '4096')) as [Uint8Array, readonly Reply[]];
      cursor = Buffer.from(next).toString('latin1');
      count += keys.length;
    } while (cursor !== '0' && count < enough);
    return count;
  }

  /** Whether the target has a function library with exactly this source. */
  async hasLibrary(code: Uint8Array): Promise<boolean> {
    // Each library is a list of names and values, which ends with `library_code`.
    const libraries = (await this.ask(0, 'FUNCTION', 'LIST', 'WITHCODE')) as readonly (readonly Uint8Array[])[];
    return libraries.some((fields) => Buffer.compare(fields.at(-1) as Uint8Array, code) === 0);
  }

  close(): void {
    for (const { connection } of this.#connections.values()) connection.close('the import has ended');
  }

  /** Like `attempt`, but fatal errors are returned too. */
  async #probe(db: number, words: readonly CommandArgument[]): Promise<Reply> {
    try {
      return await this.attempt(db, ...words);
    } catch (error) {
      if (!(error instanceof TargetRefusal)) throw error;
      return new ErrorReply(error.message);
    }
  }

  async #route(db: number): Promise<void> {
    const slots = await this.attempt(db, 'CLUSTER', 'SLOTS');
    const table = SlotTable.of(
      isClusterDisabled(slots) ? await this.ask(db, 'TORC.SLOTS') : accepted('CLUSTER', slots),
    );
    // A standalone node may not know the address at which it is reached.
    const isRing = table.addresses.length > 1;
    if (isRing) for (const address of table.addresses) this.#addresses.add(address);
    const connections = new Map(
      [undefined, ...table.leaders].map((leader) => [leader, this.#connection(isRing ? leader : undefined, db)]),
    );
    const route = Array.from({ length: SLOT_COUNT }, (_, slot) => connections.get(table.replicasAt(slot)[0]));
    this.#routes.set(db, route as BatchConnection[]);
    if (route.every((connection) => connection === route[0])) this.#withOneLeader.add(db);
    else this.#withOneLeader.delete(db);
  }

  /** Returns a connection to the preferred node or, if that is avoided, to another one. */
  #connection(preferred: string | undefined, db: number): BatchConnection {
    const nowMs = performance.now();
    for (const [name, { address, connection }] of this.#connections) {
      if (connection.failure === undefined) continue;
      this.#connections.delete(name);
      this.#avoidedUntilMs.set(address, nowMs + AVOID_MS);
    }
    // If all nodes are avoided, take the one that failed longest ago.
    const waitOf = (address: string): number => Math.max(nowMs, this.#avoidedUntilMs.get(address) ?? 0);
    const address = [...this.#addresses].reduce(
      (best, other) => (waitOf(other) < waitOf(best) ? other : best),
      preferred ?? this.#seed,
    );
    const name = `${address}/${db}`;
    const known = this.#connections.get(name);
    if (known !== undefined) return known.connection;
    const { requests, tls } = connectionSetupOf(this.#credentials, db);
    const connection = new BatchConnection(address, { requests: [...requests, STRICT], tls });
    this.#connections.set(name, { address, connection });
    return connection;
  }
}

/** Describes a connection that has ended. Throws if the node refused the credentials. */
export function connectionFailureOf({ failure = '', wasOpen }: BatchConnection): RetryableFailure {
  return retryableFailureOf([new ErrorReply(failure)]) ?? { text: failure, isUncertain: wasOpen };
}

function accepted(command: string, reply: Reply): Reply {
  if (reply instanceof ErrorReply)
    throw new ImportError(`the target refused ${command}: ${stripControlCharacters(reply.text)}`);
  return reply;
}
