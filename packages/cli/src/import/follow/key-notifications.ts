/**
 * Subscribes to the source's keyspace notifications, and collects the changed keys. Missed notifications cannot be
 * recovered, so a lost connection fails the import.
 */
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { ImportError, stripControlCharacters } from '../import-error.ts';
import { keyId } from '../key-sink.ts';
import { itemsOf, textOfReply } from '../reply-fields.ts';
import { ServerConnection, SourceConnectionError, type SourceServer } from '../source/server-connection.ts';
import type { SourceDbAndKey } from './change-plan.ts';

const PATTERNS = { E: '__keyevent@*__:*', K: '__keyspace@*__:*' } as const;
const CHANNEL = /^__key(event|space)@(\d+)__:/;
/** The classes that `A` stands for, except expiries: the target expires keys itself. `d` has the JSON commands. */
const NEEDED_CLASSES = 'g$lshzted';
/** Events that the server causes itself. They do not count as writes. */
const EXPIRIES = new Set(['expired', 'hexpired', 'evicted']);
const KEEPALIVE_MS = 5000;
const MAX_SET_BYTES = 128 * 1024 * 1024;
const ENTRY_BYTES = 64;
const ALTERNATIVE = 'or stop the writers and import without --follow';

/** A set of keys. `add` throws an `ImportError` once the set exceeds its memory limit. */
export class KeySet {
  readonly #ids = new Set<string>();
  #sizeBytes = 0;

  get size(): number {
    return this.#ids.size;
  }

  add(key: SourceDbAndKey): void {
    const id = keyId(key);
    if (this.#ids.has(id)) return;
    this.#ids.add(id);
    this.#sizeBytes += id.length + ENTRY_BYTES;
    if (this.#sizeBytes > MAX_SET_BYTES) {
      throw new ImportError(`too many keys of the source wait to be copied: import at a quieter time, ${ALTERNATIVE}`);
    }
  }

  delete(key: SourceDbAndKey): void {
    const id = keyId(key);
    if (this.#ids.delete(id)) this.#sizeBytes -= id.length + ENTRY_BYTES;
  }

  *[Symbol.iterator](): Generator<SourceDbAndKey> {
    for (const id of this.#ids) {
      const space = id.indexOf(' ');
      yield { db: Number(id.slice(0, space)), name: Buffer.from(id.slice(space + 1), 'latin1') };
    }
  }
}

export class KeyNotifications {
  /** Whether `notify-keyspace-events` could be read from the source, and is thus known to enable all needed events. */
  readonly isConfirmed: boolean;
  /** `count` is the number of notifications received. `writeCount` excludes expiries and evictions. */
  count = 0;
  writeCount = 0;
  changed: KeySet = new KeySet();
  readonly #connection: ServerConnection;
  readonly #includes: (db: number) => boolean;
  readonly #keepalive = setInterval(() => void this.sync(), KEEPALIVE_MS);
  /** The resolve functions of pending `sync` calls, in the order of their PINGs. */
  readonly #waiting: (() => void)[] = [];
  #failure: Error | undefined;
  #isClosed = false;

  private constructor(connection: ServerConnection, isConfirmed: boolean, includes: (db: number) => boolean) {
    this.#connection = connection;
    this.isConfirmed = isConfirmed;
    this.#includes = includes;
    this.#receive().catch((error: unknown) => {
      this.#failure =
        error instanceof SourceConnectionError
          ? new ImportError(`${error.message}, so changes were missed: empty the target, and start again`)
          : (error as Error);
      for (const resolve of this.#waiting.splice(0)) resolve();
    });
  }

  /** Throws an `ImportError` if the source refuses the subscription, or is known to have needed events disabled. */
  static async subscribe(server: SourceServer, includes: (db: number) => boolean): Promise<KeyNotifications> {
    const connection = await ServerConnection.open(server);
    try {
      const setting = itemsOf(await connection.attempt('CONFIG', 'GET', 'notify-keyspace-events'))[1];
      for (const pattern of setting === undefined ? Object.values(PATTERNS) : [patternFor(textOfReply(setting))]) {
        connection.send('PSUBSCRIBE', pattern);
        let reply = await connection.reply();
        // Notifications before the first copy do not matter.
        while (textOfReply(itemsOf(reply)[0]) === 'pmessage') reply = await connection.reply();
        if (reply instanceof ErrorReply) {
          const refusal = stripControlCharacters(reply.text);
          throw new ImportError(`the source refused PSUBSCRIBE (${refusal}): allow it with &*, ${ALTERNATIVE}`);
        }
      }
      return new KeyNotifications(connection, setting !== undefined, includes);
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /** Resolves when all notifications that the source has sent so far have arrived, or the connection has failed. */
  sync(): Promise<void> {
    if (this.#failure !== undefined) return Promise.resolve();
    this.#connection.send('PING');
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Throws if a notification may have been missed. */
  requireComplete(): void {
    if (this.#failure !== undefined && !this.#isClosed) throw this.#failure;
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#keepalive);
    this.#connection.close();
  }

  async #receive(): Promise<void> {
    for (;;) {
      const [kind, , channel, message] = itemsOf(await this.#connection.reply());
      if (textOfReply(kind) === 'pmessage') this.#accept(channel as Uint8Array, message);
      else this.#waiting.shift()?.();
    }
  }

  #accept(channel: Uint8Array, message: Reply | undefined): void {
    const [prefix, kind, db] = CHANNEL.exec(textOfReply(channel.subarray(0, 32))) ?? [];
    if (prefix === undefined) return;
    const [rest, payload] = [channel.subarray(prefix.length), message as Uint8Array];
    const [event, name] = kind === 'event' ? [textOfReply(rest), payload] : [textOfReply(payload), rest];
    // A miss is not a change. The import causes misses itself when it tries to copy a deleted key.
    if (event === 'keymiss') return;
    this.count += 1;
    if (!EXPIRIES.has(event)) this.writeCount += 1;
    if (this.#includes(Number(db))) this.changed.add({ db: Number(db), name });
  }
}

function patternFor(setting: string): string {
  const kind = (['E', 'K'] as const).find((letter) => setting.includes(letter));
  const isComplete = setting.includes('A') || NEEDED_CLASSES.split('').every((letter) => setting.includes(letter));
  if (kind !== undefined && isComplete) return PATTERNS[kind];
  throw new ImportError(
    "without replication, --follow needs keyspace notifications, and the source's notify-keyspace-events is " +
      `"${stripControlCharacters(setting)}": set it to EA, ${ALTERNATIVE}`,
  );
}
