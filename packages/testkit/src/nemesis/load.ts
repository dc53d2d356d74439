/**
 * The main client workload of the fault injection test. Clients at consistency levels `strict` and `sloppy` contend for
 * a few keys. Each key is replaced by a new one after a few hundred operations. A key's kind determines its operations:
 *
 * - `set`: only SETs.
 * - `delete`: SETs and deletes.
 * - `counter`: INCRs.
 * - `context`: clients read the key's causal context and pass it to a write. The context is sometimes outdated by then.
 * - `siblings`: like `context`, in a database that keeps concurrent values.
 * - `once`: one write, followed for half of the keys by one delete. Because nothing overwrites the key, a lost or
 *   resurrected value remains detectable.
 * - `expiring`: one write with a short expiry. The key is never read, so only background expiry can delete it.
 * - `renewed`: a value that expires soon is overwritten by one that lasts a day. Background expiry must not delete the
 *   new value.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@torc/base/ports/random';
import { replyToText, type Reply } from '../clients/reply-reader.ts';
import { NemesisClient, type CommandCallOutcome } from './client.ts';
import { CounterHistory } from './counter-history.ts';
import {
  KeyHistory,
  type CausalContextValues,
  type ConsistencyAnomaly,
  type RecordedWrite,
  type StampDisorder,
} from './key-history.ts';

const LIVE_KEYS = 48;
const MAX_OPERATIONS = 400;
const REST_MS = 100;
const KINDS = ['set', 'delete', 'context', 'siblings', 'counter', 'once', 'expiring', 'renewed'] as const;
/**
 * Maximum number of keys that have been written once and are waiting to be deleted. When more are waiting, a random one
 * of them is deleted. The deletes are delayed in this way so that a key's write and its delete often happen during
 * different faults.
 */
const MAX_AWAITING_DELETE = 200;

export const SIBLING_VALUES_DB_NUMBER = 1;
/** The database that holds only the keys that are written once and left to expire. */
export const EXPIRING_KEYS_DB_NUMBER = 2;
export const MAX_KEY_TTL_MS = 3000;

export type KeyAccessPattern = (typeof KINDS)[number];

export interface NemesisKey {
  readonly kind: KeyAccessPattern;
  readonly db: number;
  readonly history: KeyHistory;
}

interface Slot {
  /**
   * The key that clients operate on. If this is `'once'`, `'expiring'` or `'renewed'`, there is no fixed key, and each
   * operation creates a new key of that kind.
   */
  readonly key: NemesisKey | CounterHistory | 'once' | 'expiring' | 'renewed';
  operationsLeft: number;
}

export interface LoadOptions {
  readonly ports: readonly number[];
  readonly random: Random;
  readonly clients: number;
  /** The average pause between a client's operations. */
  readonly thinkMs: number;
  readonly stampDisorder: StampDisorder;
}

export class NemesisLoad {
  /** Every key that the clients have used so far, with its history of operations. */
  readonly keys: NemesisKey[] = [];
  readonly counters: CounterHistory[] = [];
  readonly violations: ConsistencyAnomaly[] = [];
  readonly complaints: string[] = [];
  /** Counts by operation, level and outcome, such as `write strict answered` or `read sloppy rejected UNAVAILABLE`. */
  readonly counts = new Map<string, number>();
  /** The longest duration of an operation that reached a node. */
  slowestMs = 0;
  /** The number of acknowledged writes that the server reported as hints (accepted without a leader). */
  hints = 0;
  /** The number of acknowledged writes whose values expire within seconds. */
  expiring = 0;
  readonly #options: LoadOptions;
  readonly #live: Slot[] = [];
  readonly #awaitingDelete: NemesisKey[] = [];
  #events = 0;
  #values = 0;
  #isRunning = true;
  #loops: Promise<void>[] = [];

  constructor(options: LoadOptions) {
    this.#options = options;
    for (let slot = 0; slot < LIVE_KEYS; slot += 1) this.#live.push(this.#newSlot(slot));
  }

  begin(): void {
    const { clients, ports, random } = this.#options;
    this.#loops = Array.from({ length: clients }, (_, n) => {
      const draw = random.fork(`client ${n}`);
      return this.#loop(new NemesisClient(ports, draw.fork('ports'), n % 2 === 0), draw);
    });
  }

  /** Stops sending, and waits for the operations in flight to complete or time out. */
  async finish(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#loops);
  }

  count(what: string): number {
    let sum = 0;
    for (const [name, count] of this.counts) if (name.startsWith(what)) sum += count;
    return sum;
  }

  async #loop(client: NemesisClient, draw: Random): Promise<void> {
    while (this.#isRunning) {
      const slot = draw.below(LIVE_KEYS);
      const live = this.#live[slot] as Slot;
      live.operationsLeft -= 1;
      if (live.operationsLeft === 0) this.#live[slot] = this.#newSlot(slot);
      const began = performance.now();
      const isReached = await this.#operate(client, live, draw);
      if (isReached) this.slowestMs = Math.max(this.slowestMs, performance.now() - began);
      // Occasionally close a working connection, so that the client reconnects to a random node.
      if (draw.below(200) === 0) client.close();
      await sleep(isReached ? draw.fraction() * this.#options.thinkMs * 2 : REST_MS);
    }
    client.close();
  }

  #operate(client: NemesisClient, { key }: Slot, draw: Random): Promise<boolean> {
    client.db = typeof key !== 'string' && 'db' in key ? key.db : 0;
    if (key === 'once') return this.#once(client, draw);
    if (key === 'expiring') return this.#expiring(client, draw);
    if (key === 'renewed') return client.isStrict ? this.#renewed(client, draw) : this.#expiring(client, draw);
    if (key instanceof CounterHistory) return this.#increment(client, key);
    if (key.kind === 'context' || key.kind === 'siblings') return this.#replace(client, key, draw);
    const kind = draw.fraction();
    if (kind < 0.5) return this.#read(client, key);
    if (key.kind === 'delete' && kind < 0.6) return this.#delete(client, key);
    return this.#set(client, key, draw);
  }

  async #once(client: NemesisClient, draw: Random): Promise<boolean> {
    if (client.isStrict && this.#awaitingDelete.length > MAX_AWAITING_DELETE) {
      const [doomed] = this.#awaitingDelete.splice(draw.below(MAX_AWAITING_DELETE), 1);
      return this.#delete(client, doomed as NemesisKey);
    }
    const key = this.#newKey('once');
    const isReached = await this.#set(client, key, draw);
    if (isReached && draw.below(2) === 0) this.#awaitingDelete.push(key);
    return isReached;
  }

  async #expiring(client: NemesisClient, draw: Random): Promise<boolean> {
    client.db = EXPIRING_KEYS_DB_NUMBER;
    const { kind } = await this.#setBriefly(client, `expiring:${this.#values}`, draw);
    return kind !== 'unreachable';
  }

  /**
   * Sets a new key to a value that expires within seconds, then overwrites it with a value that expires after a day.
   * Only the second write is recorded in the key's history. The first value will have been overwritten or have expired
   * before the key is verified at the end of the run.
   */
  async #renewed(client: NemesisClient, draw: Random): Promise<boolean> {
    const { history } = this.#newKey('renewed');
    const { kind } = await this.#setBriefly(client, history.key, draw);
    if (kind !== 'answered') return kind !== 'unreachable';
    await sleep(draw.fraction() * 20);
    const value = this.#value(draw);
    return this.#write(client, history, ['SET', history.key, value, 'EX', '86400'], value);
  }

  /**
   * Sets a key to a value that expires within seconds. The expiry is an absolute time from the test's own clock. A
   * relative expiry would depend on the node's clock, which a fault may have set an hour ahead.
   */
  async #setBriefly(client: NemesisClient, key: string, draw: Random): Promise<CommandCallOutcome> {
    const expiresAtMs = Date.now() + 100 + draw.below(MAX_KEY_TTL_MS - 100);
    const answer = await client.ask(['SET', key, this.#value(draw), 'PXAT', String(expiresAtMs)]);
    if (this.#take('write', client, answer) !== undefined) this.expiring += 1;
    return answer;
  }

  async #increment(client: NemesisClient, counter: CounterHistory): Promise<boolean> {
    let before: number | undefined;
    const answer = await client.ask(['INCR', counter.key], () => {
      before = counter.sent();
    });
    if (before === undefined) return false;
    const reply = this.#take('write', client, answer);
    if (reply !== undefined) this.#note(counter.acknowledged(Number(reply), before));
    else if (answer.kind === 'rejected') counter.rejected();
    return true;
  }

  async #read(client: NemesisClient, { history }: NemesisKey): Promise<boolean> {
    const mark = history.mark(client.isStrict);
    const answer = await client.ask(['GET', history.key]);
    const reply = this.#take('read', client, answer);
    if (reply === undefined) return answer.kind !== 'unreachable';
    this.#note(history.checkRead(reply === null ? null : replyToText(reply), mark));
    return true;
  }

  async #set(client: NemesisClient, { history }: NemesisKey, draw: Random): Promise<boolean> {
    const value = this.#value(draw);
    // Clients at consistency level `sloppy` mostly write with TORC.PUT instead of SET, because the reply to TORC.PUT
    // says whether the write went through a leader.
    const isPlain = client.isStrict || draw.below(4) === 0;
    const args = isPlain ? ['SET', history.key, value] : ['TORC.PUT', history.key, value, 'MET'];
    return this.#write(client, history, args, value);
  }

  async #delete(client: NemesisClient, { history }: NemesisKey): Promise<boolean> {
    return this.#write(client, history, ['DEL', history.key], null);
  }

  /**
   * Performs a read-modify-write. Reads the key with its causal context, and in 70% of cases writes a new value with
   * that context. It sometimes pauses before the write, so that other clients can write in between.
   */
  async #replace(client: NemesisClient, { history }: NemesisKey, draw: Random): Promise<boolean> {
    const mark = history.mark(client.isStrict);
    const answer = await client.ask(['TORC.GET', history.key]);
    const reply = this.#take('read', client, answer);
    if (!Array.isArray(reply)) return answer.kind !== 'unreachable';
    const [context, ...values] = reply.map((item) => replyToText(item));
    this.#note(history.checkRead(values[0] ?? null, mark));
    if (draw.fraction() < 0.3) return true;
    await sleep(draw.below(4) === 0 ? draw.fraction() * 100 : 0);
    const value = this.#value(draw);
    const args = ['TORC.PUT', history.key, value, 'CONTEXT', context ?? '', 'MET'];
    return this.#write(client, history, args, value, { values });
  }

  async #write(
    client: NemesisClient,
    history: KeyHistory,
    args: readonly string[],
    value: string | null,
    basis?: CausalContextValues,
  ): Promise<boolean> {
    let write: RecordedWrite | undefined;
    const answer = await client.ask(args, () => {
      write = history.sent(this.#event(), value, client.isStrict, basis);
    });
    if (write === undefined) return false;
    const reply = this.#take('write', client, answer);
    const met = Array.isArray(reply) ? replyToText(reply.at(-1) ?? null) : undefined;
    if (met === 'eventual') this.hints += 1;
    if (reply === 0) history.foundNothing(write, this.#event());
    else if (reply !== undefined) history.acknowledged(write, this.#event(), client.isStrict || met === 'linearizable');
    else if (answer.kind === 'rejected') history.rejected(write);
    else history.unknown(write);
    return true;
  }

  /**
   * Records an operation's outcome in `counts`. Returns the server's reply, or `undefined` if the operation did not
   * succeed.
   */
  #take(what: 'read' | 'write', client: NemesisClient, answer: CommandCallOutcome): Reply | undefined {
    const level = client.isStrict ? 'strict' : 'sloppy';
    if (answer.kind === 'wrong') this.complaints.push(answer.text);
    const detail = 'code' in answer ? ` ${answer.code}` : '';
    const name = answer.kind === 'unreachable' ? 'unreachable' : `${what} ${level} ${answer.kind}${detail}`;
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
    return answer.kind === 'answered' ? answer.reply : undefined;
  }

  #note(violation: ConsistencyAnomaly | undefined): void {
    if (violation !== undefined) this.violations.push(violation);
  }

  /**
   * Returns a strictly increasing timestamp for an event in a key's history. It approximates the wall-clock time in
   * microseconds since 1970, so that events can be matched with log entries.
   */
  #event(): number {
    this.#events = Math.max(this.#events + 1, Math.round((performance.timeOrigin + performance.now()) * 1000));
    return this.#events;
  }

  #value(draw: Random): string {
    this.#values += 1;
    return `v${this.#values}${'.'.repeat(draw.below(120))}`;
  }

  #newSlot(slot: number): Slot {
    const kind = KINDS[slot % KINDS.length] as KeyAccessPattern;
    if (kind === 'once' || kind === 'expiring' || kind === 'renewed') return { key: kind, operationsLeft: Infinity };
    if (kind !== 'counter') return { key: this.#newKey(kind), operationsLeft: MAX_OPERATIONS };
    const counter = new CounterHistory(`counter:${this.counters.length}`);
    this.counters.push(counter);
    return { key: counter, operationsLeft: MAX_OPERATIONS };
  }

  #newKey(kind: KeyAccessPattern): NemesisKey {
    const history = new KeyHistory(`${kind}:${this.keys.length}`, this.#options.stampDisorder);
    const key = { kind, db: kind === 'siblings' ? SIBLING_VALUES_DB_NUMBER : 0, history };
    this.keys.push(key);
    return key;
  }
}
