/**
 * Provides read-your-writes and monotonic reads for each key, entirely in the client.
 *
 * - Writes and deletes use consistency level `strict`. Later reads of the same keys use it too, so they see those
 *   writes.
 * - The session remembers which versions each read returned. If a later read returns older versions, it is repeated at
 *   level `strict`, which goes to the leader.
 * - The leader may lack a version that the session has read. If that version is a hinted write that has yet to reach
 *   the leader, reads of the key fail with `unavailable` until it arrives. Otherwise the version was never committed:
 *   the session forgets it and reads that key at level `strict` from then on.
 */
import { actorIdForHintedHandoffWrites } from '@torc/base/record/dot';
import { bytesOf, bytesToMapKey, type Bytes, type NodeBuffer } from './bytes.ts';
import { CALL_OPTIONS, type CallOptions } from './call.ts';
import { Context } from './context.ts';
import type { Applied, Reading } from './driver.ts';
import { TorcError } from './errors.ts';
import { checkArguments, type KnownOptions } from './options.ts';
import { resolveSiblingsToSingleValue, type GetOptions, type PutOptions, type Store } from './store.ts';
import { EXPIRY_OPTIONS } from './views/backend.ts';

/**
 * Maximum number of keys in a session; calls on further keys fail with `busy`. Published in `docs/reference/limits.md`.
 */
export const MAX_SESSION_KEYS = 65_536;

const GET_OPTIONS: KnownOptions<GetOptions> = { resolver: 'function', ...CALL_OPTIONS };
const DELETE_OPTIONS: KnownOptions<Omit<CallOptions, 'level'>> = { timeoutMs: 'number', signal: 'signal' };
const PUT_OPTIONS: KnownOptions<Omit<PutOptions, 'level'>> = {
  context: 'other',
  id: 'other',
  ...EXPIRY_OPTIONS,
  ...DELETE_OPTIONS,
};

interface KeyState {
  readonly seen: Context;
  /** Whether the session must read this key at consistency level `strict`. */
  readonly isStrict: boolean;
}

/**
 * A view of a store that guarantees read-your-writes and monotonic reads for each key. Create it with
 * `store.session()`; it does not need to be closed.
 */
export class Session {
  readonly #store: Pick<Store, 'read' | 'put' | 'delete'>;
  readonly #keys = new Map<string, KeyState>();

  /** @internal */
  constructor(store: Pick<Store, 'read' | 'put' | 'delete'>) {
    this.#store = store;
  }

  /** Like `Store.get`, with the session's guarantees. */
  async get(key: Bytes, options: GetOptions = {}): Promise<NodeBuffer | undefined> {
    checkArguments("a session's get", arguments, 1, GET_OPTIONS);
    const { resolver, ...others } = options;
    return resolveSiblingsToSingleValue(await this.read(key, others), resolver);
  }

  /** Like `Store.read`, with the session's guarantees. */
  async read(key: Bytes, options: CallOptions = {}): Promise<Reading> {
    checkArguments("a session's read", arguments, 1, CALL_OPTIONS);
    const name = this.#admit(key);
    const isStrict = this.#keys.get(name)?.isStrict === true;
    let reading = await this.#store.read(key, isStrict ? { ...options, level: 'strict' } : options);
    if (!this.#isNewEnough(name, reading)) {
      const known = this.#keys.get(name);
      reading = await this.#store.read(key, { ...options, level: 'strict' });
      // This `strict` read may show that versions which the session saw earlier have been rolled back. Forget those
      // versions. Skip this if a concurrent call recorded more versions during the read, because they may be newer than
      // the read's reply.
      if (known !== undefined && known.seen.covers(this.#keys.get(name)?.seen ?? known.seen))
        this.#forgetRolledBack(name, known, reading);
    }
    if (!this.#isNewEnough(name, reading)) {
      throw new TorcError(
        'unavailable',
        'no reachable replica has the versions that this session has read before, so a read could return older data',
      );
    }
    this.#remember(name, { seen: reading.context, isStrict });
    return reading;
  }

  /** Like `Store.put`, always at level `strict`. */
  async put(key: Bytes, value: Bytes, options: Omit<PutOptions, 'level'> = {}): Promise<Applied> {
    checkArguments("a session's put", arguments, 2, PUT_OPTIONS);
    const name = this.#admit(key);
    // Record that later reads of this key must use level `strict`. Do so before sending the write, because a write that
    // fails with the code `unknown` may still have been applied.
    this.#remember(name, { seen: Context.EMPTY, isStrict: true });
    return this.#store.put(key, value, { ...options, level: 'strict' });
  }

  /** Like `Store.delete`, always at level `strict`. */
  async delete(key: Bytes, options: Omit<CallOptions, 'level'> = {}): Promise<boolean> {
    checkArguments("a session's delete", arguments, 1, DELETE_OPTIONS);
    const name = this.#admit(key);
    this.#remember(name, { seen: Context.EMPTY, isStrict: true });
    return this.#store.delete(key, { ...options, level: 'strict' });
  }

  #admit(key: Bytes): string {
    const name = bytesToMapKey(bytesOf('key', key));
    if (!this.#keys.has(name) && this.#keys.size >= MAX_SESSION_KEYS) {
      throw new TorcError('busy', `the session has reached its limit of ${MAX_SESSION_KEYS} keys: start a new session`);
    }
    return name;
  }

  #forgetRolledBack(name: string, { seen }: KeyState, { context, met }: Reading): void {
    if (met !== 'linearizable' || context.covers(seen)) return;
    const hinted = Context.of(seen.vector.filter(({ actor }) => actor >= actorIdForHintedHandoffWrites(0)));
    if (context.covers(hinted)) this.#keys.set(name, { seen: context, isStrict: true });
  }

  #isNewEnough(name: string, { context }: Reading): boolean {
    const known = this.#keys.get(name);
    return known === undefined || context.covers(known.seen);
  }

  #remember(name: string, { seen, isStrict }: KeyState): void {
    const known = this.#keys.get(name);
    this.#keys.set(name, {
      seen: known === undefined ? seen : known.seen.union(seen),
      isStrict: isStrict || known?.isStrict === true,
    });
  }
}
