/**
 * A store over a ring somewhere else, by RESP: each key goes to its leader, and what may be tried again is.
 *
 * 1. A read is tried again wherever it failed for want of a node. A write is tried again when its bytes never left, when a node
 *    said that nothing was written, and, under one id, when its context says what it supersedes: then it cannot be put above
 *    something that came between. A blind write that may have arrived is `unknown`; `retryBlindWrites` has it repeated.
 * 2. Second attempts are paid for out of one budget. Without it the first failure is what the caller is told.
 */
import { asciiBytes } from '@torc/base/bytes';
import { CodecError, reasonOf } from '@torc/base/errors';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { nameOf } from '../api/bytes.ts';
import type { Call } from '../api/call.ts';
import type { Applied, Reading, Resolution, StoreDriver, WriteHow } from '../api/driver.ts';
import { TorcError, UnknownOutcome } from '../api/errors.ts';
import { idText } from '../api/ids.ts';
import type { Level } from '@torc/base/level';
import { ConnectionLost, PipelineFull } from '../connection/pipeline.ts';
import type { Machine } from '../connection/machine.ts';
import { appliedOf, errorOf, pageOf, plainReadingOf, readingOf, removedOf, resolutionOf } from './answers.ts';
import type { Argument, Door } from './door.ts';
import type { Doors } from './doors.ts';
import { expiryWords, getRequest, putRequest, resolveRequest } from './requests.ts';
import type { RetryBudget } from './retry-budget.ts';

/** Published in `docs/operating/limits.md`. */
const FIRST_BACKOFF_MS = 10;
const MOST_BACKOFF_MS = 500;
/** Attempts after the first. */
const MOST_ATTEMPTS = 5;
const PAGE_KEYS = 1000;
const ID_BYTES = 12;

export interface RingDriverOptions {
  readonly readLevel: Level | undefined;
  readonly writeLevel: Level | undefined;
  /** Gives each write an id, so that what became of it can be asked. */
  readonly ids: boolean;
  readonly retryBlindWrites: boolean;
}

interface Request {
  readonly key: Uint8Array | undefined;
  readonly args: readonly Argument[];
  /** Whether it may be sent again after it may have arrived. */
  readonly mayRepeat: boolean;
  /** The command takes `MET`. */
  readonly wantsMet?: true;
  readonly connectionLevel?: Level | undefined;
}

export class RingDriver implements StoreDriver {
  readonly #machine: Machine;
  readonly #doors: Doors;
  readonly #budget: RetryBudget;
  readonly #options: RingDriverOptions;
  /** False once a node has refused `MET`, as releases without leaders do. */
  #knowsMet = true;

  constructor(machine: Machine, doors: Doors, budget: RetryBudget, options: RingDriverOptions) {
    this.#machine = machine;
    this.#doors = doors;
    this.#budget = budget;
    this.#options = options;
  }

  async read(key: Uint8Array, call: Call): Promise<Reading> {
    const level = call.level ?? this.#options.readLevel;
    if (this.#doors.isAlone) {
      requireAlone(level === undefined, 'levels');
      return this.#asked(call, { key, args: ['GET', key], mayRepeat: true }, plainReadingOf);
    }
    return this.#asked(call, { key, args: getRequest(key, level), mayRepeat: true, wantsMet: true }, readingOf);
  }

  async write(key: Uint8Array, value: Uint8Array, how: WriteHow, call: Call): Promise<Applied> {
    const { context, expiresInMs, expiresAtMs } = how;
    const level = call.level ?? this.#options.writeLevel;
    if (this.#doors.isAlone) {
      requireAlone(level === undefined && context === undefined && how.id === undefined, 'levels, contexts and ids');
      const plain = { key, args: ['SET', key, value, ...expiryWords(expiresInMs, expiresAtMs)], mayRepeat: false };
      return this.#asked(call, plain, () => ({ dot: '', homes: [] }));
    }
    const id = how.id ?? (this.#options.ids ? asciiBytes(this.#freshId()) : undefined);
    if (id !== undefined) call.id = idText(id);
    const args = putRequest(key, value, { ...how, id }, level);
    const mayRepeat = id !== undefined && (context !== undefined || this.#options.retryBlindWrites);
    return this.#asked(call, { key, args, mayRepeat, wantsMet: true }, appliedOf);
  }

  async remove(key: Uint8Array, call: Call): Promise<boolean> {
    const level = call.level ?? this.#options.writeLevel;
    if (this.#doors.isAlone) requireAlone(level === undefined, 'levels');
    const connectionLevel = this.#doors.isAlone ? undefined : (level ?? 'quorum');
    return this.#asked(call, { key, args: ['DEL', key], mayRepeat: false, connectionLevel }, removedOf);
  }

  async *pages(prefix: Uint8Array, beginCall: () => Call): AsyncGenerator<readonly Uint8Array[], void, undefined> {
    const match = prefix.length === 0 ? [] : ['MATCH', globOf(prefix)];
    let cursor = '0';
    do {
      const call = beginCall();
      const level = call.level ?? this.#options.readLevel;
      const connectionLevel = this.#doors.isAlone ? undefined : (level ?? 'quorum');
      const args = ['SCAN', cursor, ...match, 'COUNT', String(PAGE_KEYS)];
      const page = await call.run(() =>
        this.#asked(call, { key: undefined, args, mayRepeat: true, connectionLevel }, pageOf),
      );
      cursor = page.cursor;
      const name = nameOf(prefix);
      const keys = page.keys.filter((key) => nameOf(key.subarray(0, prefix.length)) === name);
      if (keys.length > 0) yield keys;
    } while (cursor !== '0');
  }

  async resolve(key: Uint8Array, id: string, call: Call): Promise<Resolution> {
    const level = call.level ?? this.#options.readLevel;
    return this.#asked(call, { key, args: resolveRequest(key, id, level), mayRepeat: true }, resolutionOf);
  }

  close(): Promise<void> {
    return this.#doors.close();
  }

  /** Sends it, to one node after the other where that helps, and reads the answer. */
  async #asked<T>(call: Call, request: Request, read: (reply: Reply) => T): Promise<T> {
    const tried = new Set<string>();
    // Of a write: an attempt was lost after it had left, so that no later refusal says that nothing was written.
    let isOpen = false;
    for (let attempt = 0; ; attempt += 1) {
      call.check();
      const door = this.#next(request.key, tried);
      const outcome = await this.#attempt(door, request, call);
      if ('reply' in outcome) {
        this.#budget.succeeded();
        return answered(outcome.reply, call, read);
      }
      const { error, mayTryAgain, isLost } = outcome;
      isOpen ||= isLost && call.isWrite;
      call.mayHaveBegun = isOpen;
      if (!mayTryAgain || attempt >= MOST_ATTEMPTS || !this.#budget.take()) throw isOpen ? opened(error, call) : error;
      if (isLost) this.#doors.doubt();
      await call.sleep(this.#backoffMs(attempt));
    }
  }

  /** The next node to ask: one that has not been asked yet, where there is one. */
  #next(key: Uint8Array | undefined, tried: Set<string>): Door {
    const doors = this.#doors.inOrder(key);
    if (doors.every(({ address }) => tried.has(address))) tried.clear();
    const door = doors.find(({ address }) => !tried.has(address));
    if (door === undefined) throw new TorcError('unavailable', 'no node is known');
    tried.add(door.address);
    return door;
  }

  async #attempt(door: Door, request: Request, call: Call): Promise<Attempt> {
    const { args, mayRepeat, connectionLevel } = request;
    const asksMet = request.wantsMet === true && this.#knowsMet;
    try {
      const reply = await door.ask(asksMet ? [...args, 'MET'] : args, call, connectionLevel);
      if (!(reply instanceof ErrorReply)) return { reply };
      if (asksMet && reply.text === 'ERR syntax error') {
        this.#knowsMet = false;
        return await this.#attempt(door, request, call);
      }
      const error = errorOf(reply, call.isWrite, call.id);
      const mayTryAgain = error.code === 'unavailable' || (error.code === 'timed-out' && !call.isWrite);
      return { error, mayTryAgain, isLost: false };
    } catch (error) {
      if (error instanceof PipelineFull) {
        return { error: new TorcError('busy', error.message, { cause: error }), mayTryAgain: false, isLost: false };
      }
      if (error instanceof TorcError) return { error, mayTryAgain: false, isLost: false };
      if (!(error instanceof ConnectionLost)) throw error;
      const { hadLeft, message } = error;
      const lost = new TorcError('unavailable', `no node can be reached: ${message}`, { cause: error });
      return { error: lost, mayTryAgain: !hadLeft || !call.isWrite || mayRepeat, isLost: hadLeft };
    }
  }

  #backoffMs(attempt: number): number {
    const mostMs = Math.min(MOST_BACKOFF_MS, FIRST_BACKOFF_MS * 2 ** Math.min(attempt, 10));
    return mostMs * (0.5 + this.#machine.fraction() / 2);
  }

  #freshId(): string {
    return Buffer.from(this.#machine.freshBytes(ID_BYTES)).toString('hex');
  }
}

/** How one attempt ended. `isLost`: it may have arrived, and no reply came. */
type Attempt =
  | { readonly reply: Reply }
  | { readonly error: TorcError; readonly mayTryAgain: boolean; readonly isLost: boolean };

function answered<T>(reply: Reply, call: Call, read: (reply: Reply) => T): T {
  try {
    return read(reply);
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    const told = new TorcError('protocol', `what a node answered is no answer: ${error.message}`, { cause: error });
    throw call.isWrite ? opened(told, call) : told;
  }
}

/** The error of a write that may be there. */
function opened(error: TorcError, { id }: Call): TorcError {
  if (error instanceof UnknownOutcome) return error;
  return new UnknownOutcome(id, `the write may be there or not: ${reasonOf(error.message)}`, { cause: error });
}

function requireAlone(is: boolean, what: string): void {
  if (!is) throw new TorcError('unsupported', `the node is alone: there are no ${what} over this door`);
}

/** A pattern for exactly these bytes and whatever follows. */
function globOf(prefix: Uint8Array): Uint8Array {
  const bytes: number[] = [];
  for (const byte of prefix) {
    if ('*?[]\\^-'.includes(String.fromCharCode(byte))) bytes.push(0x5c);
    bytes.push(byte);
  }
  return Uint8Array.from([...bytes, 0x2a]);
}
