/** The jobs of the executor's conformance suite. The test that runs the suite must register them in the worker. */
import { DamageError, DiskError, type DiskErrorCode } from '@torc/base/errors';
import type { Job } from '@torc/base/ports/executor';

/** The facilities that the worker supplies to the test jobs, so that this package needs no timers of its own. */
export interface ExecutorTestJobTimers {
  /** Resolves in a later event-loop turn. */
  pause(): Promise<void>;
}

export const DISK_ERROR_CODES: readonly DiskErrorCode[] = ['missing', 'exists', 'full', 'io', 'busy'];

/** A waiting job gives up after this many pauses, so that a blocking executor fails the case instead of hanging. */
const MAX_PAUSES = 5000;

export function createJobs(fixture: ExecutorTestJobTimers): Readonly<Record<string, Job>> {
  return { ...shortJobs(), ...failingJobs(), ...longJobs(fixture) };
}

function shortJobs(): Readonly<Record<string, Job>> {
  let kept: Uint8Array | undefined;
  return {
    echo: (input) => input,
    reverse: async (input) => input.slice().reverse(),
    sum: (input) => Uint8Array.of(input.reduce((sum, byte) => sum + byte, 0) & 0xff),
    /**
     * A test job that modifies each of the shared buffers passed to it. At the start of each buffer, it writes the
     * job's input, followed by that buffer's index in the list. It returns the last byte of each buffer.
     */
    markShared: (input, shared = []) =>
      Uint8Array.from(shared, (buffer, place) => {
        const view = new Uint8Array(buffer);
        view.set(input);
        view[input.length] = place;
        return view[view.length - 1] ?? 0;
      }),
    keep: (input) => {
      kept = input;
      return input;
    },
    scribbleOnKept: () => {
      // Overwrite the input array that an earlier `keep` job saved in `kept`. Skip this if the array is empty, which
      // happens when the executor transfers (detaches) buffers instead of copying them.
      if (kept !== undefined && kept.length > 0) kept.fill(0xee);
      return new Uint8Array(0);
    },
    spin: (input) => {
      let state = 1;
      for (let i = 0; i < (input[0] ?? 0) * 10000; i++) state = (state * 31 + i) | 0;
      return Uint8Array.of(input[0] ?? 0, state === 0 ? 1 : 0);
    },
  };
}

function failingJobs(): Readonly<Record<string, Job>> {
  return {
    throwNow: () => {
      throw new RangeError('the job is unhappy');
    },
    throwLater: async () => {
      throw new RangeError('the job is unhappy later');
    },
    /** The first input byte is an index into `DISK_ERROR_CODES`. */
    throwDiskError: (input) => {
      throw new DiskError(DISK_ERROR_CODES[input[0] ?? 0] ?? 'io', 'tables/7: new', 'the disk: is unhappy');
    },
    throwDamageError: async () => {
      throw new DamageError('tables/7', 2 ** 40 + 1, 'checksum of block 3');
    },
  };
}

function longJobs({ pause }: ExecutorTestJobTimers): Readonly<Record<string, Job>> {
  const until = async (condition: () => boolean): Promise<void> => {
    for (let pauses = 0; !condition(); pauses++) {
      if (pauses === MAX_PAUSES) throw new RangeError('nobody came');
      await pause();
    }
  };
  return {
    /**
     * A test job that signals and waits through flags in a shared Int32Array. Its input is the indexes of three flags.
     * It sets the first flag to 1, waits until the second flag is 1, pauses briefly, and then sets the third flag to 1.
     */
    relay: async (input, shared = []) => {
      const [sets, waitsFor, setsAtLast] = input;
      const words = wordsOf(shared);
      Atomics.store(words, sets ?? 0, 1);
      await until(() => Atomics.load(words, waitsFor ?? 0) === 1);
      for (let i = 0; i < 3; i++) await pause();
      Atomics.store(words, setsAtLast ?? 0, 1);
      return input;
    },
    /**
     * A test job of which two instances run concurrently and take turns, with ids 0 and 1. Element 0 of a shared
     * Int32Array holds the id of the instance whose turn it is. On its turn, an instance writes one byte to a second
     * shared buffer, and then passes the turn to the other instance.
     */
    takeTurns: async (input, shared = []) => {
      const [me = 0, rounds = 0] = input;
      const words = wordsOf(shared);
      const page = new Uint8Array(shared[1] ?? new SharedArrayBuffer(0));
      const mine = new Uint8Array(rounds);
      for (let round = 0; round < rounds; round++) {
        await until(() => Atomics.load(words, 0) === me);
        page[round * 2 + me] = me + 1;
        mine[round] = round * 2 + me;
        Atomics.store(words, 0, 1 - me);
      }
      return mine;
    },
  };
}

function wordsOf(shared: readonly SharedArrayBuffer[]): Int32Array<SharedArrayBuffer> {
  return new Int32Array(shared[0] ?? new SharedArrayBuffer(64));
}
