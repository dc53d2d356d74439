/**
 * A model of a client library with a cache. It keeps every value that it reads until that is invalidated, and never
 * reads a cached key from the server. The cache is discarded when the connection closes. Some libraries ignore a null
 * invalidation, so the model applies it only to the results of scripts, whose keys the server may not know. A flush
 * sends nothing but a null, so in a run with flushes the model applies it to all keys.
 */
import type { Clock } from '@torc/base/ports/clock';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import type { SimRandom } from '../../random.ts';
import { bytesToText } from '../buckets.ts';
import type { SimMember } from '../sim-member.ts';
import { CACHED_KEY_PREFIX, isHashKey, readCommand } from './cached-keys.ts';
import { CallbackConnection } from './callback-connection.ts';

const MODES = [[], ['OPTIN'], ['OPTOUT'], ['BCAST', 'PREFIX', CACHED_KEY_PREFIX]] as const;

const RUN_ARGUMENTS = 'return redis.call(unpack(ARGV))';

export interface CachedValue {
  readonly value: string | null;
  /** The time at which the reply arrived. */
  readonly cachedMs: number;
  readonly isFromScript: boolean;
  /** Set when a later read has returned another value. */
  isStale: boolean;
}

export interface CacheObserver {
  readonly hasFlushes: boolean;
  nowMs(): number;
  cached(key: string): void;
  dropped(entry: CachedValue, cause: 'invalidated' | 'reset'): void;
}

export class CachingConnection {
  readonly cache: Map<string, CachedValue> = new Map();
  /** The node, and the options of CLIENT TRACKING. */
  readonly description: string;
  /** The clock of the node's process. */
  readonly clock: Clock;
  readonly #random: SimRandom;
  readonly #observer: CacheObserver;
  readonly #options: readonly string[];
  readonly #main: CallbackConnection;
  /** The RESP2 subscriber to which the invalidations are redirected, if any. */
  readonly #subscriber: CallbackConnection | undefined;
  /** The operations that wait until tracking is on. */
  #waiting: (() => void)[] | undefined = [];

  constructor(member: SimMember, random: SimRandom, observer: CacheObserver) {
    const onMessage = (items: readonly Reply[]): void => this.#invalidate(items.at(-1) as readonly Uint8Array[] | null);
    const levels = [
      'READ',
      random.pick(['quorum', 'sloppy', 'strict', 'one']),
      'WRITE',
      random.pick(['quorum', 'sloppy', 'one']),
    ];
    this.#random = random;
    this.#observer = observer;
    this.#options = [...random.pick<readonly string[]>(MODES), ...(random.chance(0.25) ? ['NOLOOP'] : [])];
    this.#main = new CallbackConnection(member, onMessage);
    this.#subscriber = random.chance(0.25) ? new CallbackConnection(member, onMessage) : undefined;
    this.clock = member.clock;
    this.description = `${member.id} [${[...this.#options, ...(this.#subscriber ? ['REDIRECT'] : []), ...levels].join(' ')}]`;
    this.#main.send(['TORC.LEVEL', ...levels]);
    if (this.#subscriber === undefined) {
      this.#main.send(['HELLO', '3']);
      this.#enable([]);
    } else {
      this.#subscriber.send(['CLIENT', 'ID'], (id) => this.#enable(['REDIRECT', JSON.stringify(id)]));
      this.#subscriber.send(['SUBSCRIBE', '__redis__:invalidate']);
    }
  }

  get isOpen(): boolean {
    return this.#main.isOpen && this.#subscriber?.isOpen !== false;
  }

  get unanswered(): number {
    return this.#main.unanswered;
  }

  /** Reads a key in one of the ways that libraries use. Some of them read `other` too. */
  read(key: string, other: string): void {
    if (this.#waiting !== undefined) return void this.#waiting.push(() => this.read(key, other));
    if (this.cache.has(key)) return;
    const main = this.#main;
    const form = this.#random.below(10);
    if (this.#options.includes('OPTIN')) main.send(['CLIENT', 'CACHING', 'YES']);
    if (form < 2) {
      for (const command of [['MULTI'], ['PTTL', key], readCommand(key)]) main.send(command);
      main.send(['EXEC'], (reply) => this.#store(key, itemOf(reply, 1)));
    } else if (form < 4) {
      main.send(['EVAL_RO', RUN_ARGUMENTS, '1', `${key}:other`, ...readCommand(key)], (reply) =>
        this.#store(key, reply, true),
      );
    } else if (form < 6 && !isHashKey(key) && !isHashKey(other) && !this.cache.has(other)) {
      main.send(['MGET', key, other], (reply) =>
        [key, other].forEach((one, at) => this.#store(one, itemOf(reply, at))),
      );
    } else main.send(readCommand(key), (reply) => this.#store(key, reply));
  }

  write(key: string, command: readonly string[], onReply: () => void): void {
    if (this.#waiting !== undefined) return void this.#waiting.push(() => this.write(key, command, onReply));
    this.#main.send(command, () => {
      if (this.#options.includes('NOLOOP')) this.cache.delete(key);
      onReply();
    });
  }

  close(): void {
    this.#main.close();
    this.#subscriber?.close();
  }

  #enable(redirect: readonly string[]): void {
    this.#main.send(['CLIENT', 'TRACKING', 'ON', ...this.#options, ...redirect], (reply) => {
      if (reply instanceof ErrorReply) return this.close();
      const waiting = this.#waiting ?? [];
      this.#waiting = undefined;
      for (const operation of waiting) operation();
    });
  }

  #store(key: string, reply: Reply, isFromScript = false): void {
    const value = valueOf(reply);
    if (value === undefined) return;
    this.cache.set(key, { value, cachedMs: this.#observer.nowMs(), isFromScript, isStale: false });
    this.#observer.cached(key);
  }

  #invalidate(keys: readonly Uint8Array[] | null): void {
    for (const key of keys?.map(bytesToText) ?? [...this.cache.keys()]) {
      const entry = this.cache.get(key);
      if (entry === undefined || (keys === null && !entry.isFromScript && !this.#observer.hasFlushes)) continue;
      this.#observer.dropped(entry, keys === null ? 'reset' : 'invalidated');
      this.cache.delete(key);
    }
  }
}

/** The value in the reply to a read, or `undefined` if the read has failed. */
export function valueOf(reply: Reply): string | null | undefined {
  if (reply === null) return null;
  return reply instanceof Uint8Array ? bytesToText(reply) : undefined;
}

/** Returns an item of an array reply. If the whole reply is an error, returns that error. */
function itemOf(reply: Reply, at: number): Reply {
  return reply instanceof ErrorReply ? reply : ((reply as readonly Reply[])[at] as Reply);
}
