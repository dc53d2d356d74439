/**
 * The shared memory through which a script's thread passes commands to the main thread, and gets their replies. A
 * message between threads costs as much as twenty small commands, so one is posted only for data that does not fit, or
 * if the main thread has returned to its event loop.
 *
 * 1. One word says which thread owns the buffer, and how the other one waits. Only the owner accesses the buffer.
 * 2. The main thread waits for at most `SPIN_MS` + `BLOCK_MS` at a time.
 * 3. A thread stops busy-waiting when that does not pay, as when both threads share one core.
 */
import { performance } from 'node:perf_hooks';
import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads';
import { copyBytes, latin1Text, readU32, writeLatin1, writeU32 } from '@torc/base/bytes';
import type { ScriptCommandRequest } from '@torc/commands/scripting/lua/bridge';

/** The values of the state word. */
const SCRIPT_RUNS = 0;
const SCRIPT_RUNS_MAIN_BLOCKED = 1;
const SCRIPT_RUNS_MAIN_IN_EVENT_LOOP = 2;
const MAIN_RUNS = 3;
const MAIN_RUNS_SCRIPT_BLOCKED = 4;

/** The indexes of the 32-bit words that precede the data. `COUNT` is the number of a request's words. */
const STATE = 0;
const CONTENT = 1;
const COUNT = 2;
const PROTOCOL = 3;
const HEADER_WORDS = 4;

/** The values of `CONTENT`. */
const POSTED = 0;
const REPLY = 1;
const RUN = 2;
const CHECK = 3;

export const MAILBOX_DATA_BYTES: number = 64 * 1024;

/** A longer word is copied by native code. */
const SHORT_WORD_BYTES = 48;

/** The limit on busy-waiting exceeds the time that a blocked thread needs to wake up. */
const SPIN_MS = 0.05;
const BLOCK_MS = 0.25;
const POLLS_PER_CLOCK_READ = 64;
const MAX_SKIPPED_SPINS = 1023;

export function newMailboxBuffer(): SharedArrayBuffer {
  return new SharedArrayBuffer(4 * HEADER_WORDS + MAILBOX_DATA_BYTES);
}

/** The script's side of a mailbox. */
export class ScriptMailbox {
  readonly #words: Int32Array;
  readonly #data: Uint8Array;
  readonly #text: Buffer;
  readonly #requests: Pick<MessagePort, 'postMessage'>;
  readonly #replies: MessagePort;
  readonly #spinner: Spinner;

  constructor(buffer: SharedArrayBuffer, requests: Pick<MessagePort, 'postMessage'>, replies: MessagePort) {
    this.#words = new Int32Array(buffer, 0, HEADER_WORDS);
    this.#data = new Uint8Array(buffer, 4 * HEADER_WORDS);
    this.#text = Buffer.from(buffer, 4 * HEADER_WORDS);
    this.#requests = requests;
    this.#replies = replies;
    this.#spinner = new Spinner(this.#words);
  }

  /** Implements `ScriptHost.serve`. */
  exchange(request: ScriptCommandRequest): Uint8Array {
    const words = this.#words;
    const fits = this.#write(request);
    const state = Atomics.exchange(words, STATE, MAIN_RUNS);
    if (!fits || state === SCRIPT_RUNS_MAIN_IN_EVENT_LOOP) this.#requests.postMessage(request);
    if (state === SCRIPT_RUNS_MAIN_BLOCKED) Atomics.notify(words, STATE);
    if (!this.#spinner.awaitChange(MAIN_RUNS)) {
      Atomics.compareExchange(words, STATE, MAIN_RUNS, MAIN_RUNS_SCRIPT_BLOCKED);
      // The notification for the previous reply may arrive late, so check the state after each wake-up.
      while (Atomics.load(words, STATE) === MAIN_RUNS_SCRIPT_BLOCKED) {
        Atomics.wait(words, STATE, MAIN_RUNS_SCRIPT_BLOCKED);
      }
    }
    return words[CONTENT] === REPLY ? this.#data : (receiveMessageOnPort(this.#replies)?.message as Uint8Array);
  }

  /** Stores each word after its length. Returns false if the request does not fit. */
  #write({ kind, words, protocol }: ScriptCommandRequest): boolean {
    const header = this.#words;
    let at = 0;
    for (const word of words) {
      if (at + 4 + word.length > MAILBOX_DATA_BYTES) {
        header[CONTENT] = POSTED;
        return false;
      }
      writeU32(this.#data, at, word.length);
      if (word.length <= SHORT_WORD_BYTES) writeLatin1(this.#data, at + 4, word);
      else this.#text.write(word, at + 4, 'latin1');
      at += 4 + word.length;
    }
    header[CONTENT] = kind === 'run' ? RUN : CHECK;
    header[COUNT] = words.length;
    header[PROTOCOL] = protocol;
    return true;
  }
}

/** The main thread's side of a mailbox. */
export class MainMailbox {
  readonly #words: Int32Array;
  readonly #data: Uint8Array;
  readonly #text: Buffer;
  readonly #replies: MessagePort;
  readonly #spinner: Spinner;

  constructor(buffer: SharedArrayBuffer, replies: MessagePort) {
    this.#words = new Int32Array(buffer, 0, HEADER_WORDS);
    this.#data = new Uint8Array(buffer, 4 * HEADER_WORDS);
    this.#text = Buffer.from(buffer, 4 * HEADER_WORDS);
    this.#replies = replies;
    this.#spinner = new Spinner(this.#words);
  }

  /** Call this before a script starts. Its first request then arrives as a message. */
  reset(): void {
    Atomics.store(this.#words, STATE, SCRIPT_RUNS_MAIN_IN_EVENT_LOOP);
  }

  /**
   * Answers the script's request, and waits briefly for the next one. Returns `undefined` if the script's next step
   * will arrive as a message.
   */
  exchange(reply: Uint8Array): ScriptCommandRequest | undefined {
    const words = this.#words;
    const fits = reply.length <= MAILBOX_DATA_BYTES;
    if (fits) copyBytes(reply, 0, reply.length, this.#data, 0);
    // `postMessage` would copy the whole buffer of a view.
    else this.#replies.postMessage(new Uint8Array(reply));
    words[CONTENT] = fits ? REPLY : POSTED;
    if (Atomics.exchange(words, STATE, SCRIPT_RUNS) === MAIN_RUNS_SCRIPT_BLOCKED) Atomics.notify(words, STATE);
    const hasRequest = this.#spinner.awaitChange(SCRIPT_RUNS) || this.#block();
    return hasRequest && words[CONTENT] !== POSTED ? this.#read() : undefined;
  }

  /** Returns whether a request has arrived. */
  #block(): boolean {
    const words = this.#words;
    if (Atomics.compareExchange(words, STATE, SCRIPT_RUNS, SCRIPT_RUNS_MAIN_BLOCKED) !== SCRIPT_RUNS) return true;
    Atomics.wait(words, STATE, SCRIPT_RUNS_MAIN_BLOCKED, BLOCK_MS);
    const state = Atomics.compareExchange(words, STATE, SCRIPT_RUNS_MAIN_BLOCKED, SCRIPT_RUNS_MAIN_IN_EVENT_LOOP);
    return state !== SCRIPT_RUNS_MAIN_BLOCKED;
  }

  #read(): ScriptCommandRequest {
    const header = this.#words;
    const words = new Array<string>(header[COUNT] as number);
    for (let n = 0, end = 0; n < words.length; n += 1) {
      const start = end + 4;
      end = start + readU32(this.#data, end);
      const isShort = end - start <= SHORT_WORD_BYTES;
      words[n] = isShort ? latin1Text(this.#data, start, end) : this.#text.toString('latin1', start, end);
    }
    return { kind: header[CONTENT] === RUN ? 'run' : 'check', words, protocol: header[PROTOCOL] === 3 ? 3 : 2 };
  }
}

/** Busy-waits for the state word to change. After each failure in a row, it skips twice as many later waits. */
export class Spinner {
  readonly #words: Int32Array;
  readonly #nowMs: () => number;
  #skipsAfterFailure = 0;
  #skipsLeft = 0;

  constructor(words: Int32Array, nowMs: () => number = () => performance.now()) {
    this.#words = words;
    this.#nowMs = nowMs;
  }

  /** Returns whether the word differs from `value`. If not, the caller must wait in another way. */
  awaitChange(value: number): boolean {
    const words = this.#words;
    // An immediate change does not show that busy-waiting pays: on a shared core, a notified thread often runs at once.
    if (Atomics.load(words, STATE) !== value) return true;
    if (this.#skipsLeft > 0) {
      this.#skipsLeft -= 1;
      return false;
    }
    const deadlineMs = this.#nowMs() + SPIN_MS;
    do {
      for (let polls = 0; polls < POLLS_PER_CLOCK_READ; polls += 1) {
        if (Atomics.load(words, STATE) === value) continue;
        this.#skipsAfterFailure = 0;
        return true;
      }
    } while (this.#nowMs() < deadlineMs);
    this.#skipsLeft = this.#skipsAfterFailure;
    this.#skipsAfterFailure = Math.min(2 * this.#skipsAfterFailure + 1, MAX_SKIPPED_SPINS);
    return false;
  }
}
