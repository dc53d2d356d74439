/**
 * The simulator's workers for long scripts. A real worker blocks while the main thread runs a command. Here a script is
 * instead abandoned at each new command, and replayed from the start with the recorded replies. That is slow for a
 * script with many commands, but deterministic.
 */
import type { Clock } from '@torc/base/ports/clock';
import type {
  ScriptCommandRequest,
  ScriptInvocation,
  ScriptOutcome,
  ScriptWorkers,
  WorkerScriptExecution,
} from '@torc/commands/scripting/lua/bridge';
import { Interpreter } from '@torc/commands/scripting/lua/interpreter';
import type { SimRandom } from './random.ts';

/** A script that needs more steps than this is treated as one that never ends. */
const ENDLESS_STEPS = 4_000_000;

/** The virtual time that a script takes between two commands. With the probability `SLOW`, it takes far longer. */
const MAX_STEP_MS = 2;
const MAX_SLOW_STEP_MS = 300;
const SLOW = 0.05;

const ABANDONED = new Error('the replay has reached the end of the recorded replies');

export class SimScriptWorkers implements ScriptWorkers {
  readonly #clock: Clock;
  readonly #random: SimRandom;
  #interpreter: Interpreter | undefined;

  constructor(clock: Clock, random: SimRandom) {
    this.#clock = clock;
    this.#random = random;
  }

  start(invocation: ScriptInvocation): WorkerScriptExecution {
    const replies: Uint8Array[] = [];
    let settle: (step: undefined) => void = () => {};
    let isStopped = false;
    return {
      next: (reply) => {
        if (isStopped) return undefined;
        if (reply !== undefined) replies.push(reply.slice());
        const step = this.#replay(invocation, replies);
        const delayMs = this.#random.fraction() * (this.#random.chance(SLOW) ? MAX_SLOW_STEP_MS : MAX_STEP_MS);
        return new Promise((resolve) => {
          settle = resolve;
          if (step !== undefined) this.#clock.setTimer(delayMs, () => resolve(step));
        });
      },
      stop: () => {
        isStopped = true;
        settle(undefined);
      },
    };
  }

  close(): void {}

  /** Returns what the script does after the given replies, or `undefined` if it never does anything again. */
  #replay(
    invocation: ScriptInvocation,
    replies: readonly Uint8Array[],
  ): ScriptCommandRequest | ScriptOutcome | undefined {
    const left = replies.values();
    let unanswered: ScriptCommandRequest | undefined;
    // A script may change its KEYS and ARGV, so each replay needs its own.
    const fresh = { ...invocation, keys: [...invocation.keys], args: [...invocation.args] };
    try {
      return (this.#interpreter ??= new Interpreter()).runToEnd(fresh, {
        serve(request): Uint8Array {
          const reply = left.next().value;
          if (reply !== undefined) return reply;
          unanswered = request;
          throw ABANDONED;
        },
        checkpoint(steps): void {
          if (steps > ENDLESS_STEPS) throw ABANDONED;
        },
      });
    } catch (error) {
      if (error !== ABANDONED) throw error;
      return unanswered;
    }
  }
}
