/**
 * Runs a script on the main thread, within one event-loop turn. Nearly all scripts end this way. `execute` buffers the
 * script's writes, and drops them if this code throws: for a limit, for a cold block, or to continue in a worker.
 */
import { LimitError } from '@torc/lua/runtime/errors';
import type { Call } from '../call.ts';
import { invocationOf, type ResolvedScript, resolveScript, type ScriptCommand } from './invocation.ts';
import type { CommandRequest, ScriptHost } from './lua/bridge.ts';
import { overLimit, ScriptCommands } from './script-commands.ts';
import { MAX_INLINE_STEPS, RUNS_LONG, type ScriptTime } from './script-time.ts';

/**
 * The clock is not checked during a script's first commands and steps. A short script therefore never moves to a worker
 * merely because the process was paused.
 */
const UNTIMED_COMMANDS = 8;
const UNTIMED_STEPS = 10_000;

const CANNOT_MOVE = `a transaction with commands that cannot be repeated may run at most ${MAX_INLINE_STEPS} steps of scripts`;

export function runInline(call: Call, command: ScriptCommand): void {
  const { interpreter } = call.server.scripts;
  const allowance = new Allowance(call);
  const workBefore = interpreter.work;
  try {
    allowance.check(0, false);
    runResolved(call, resolveScript(call, command), allowance);
  } catch (error) {
    if (!(error instanceof LimitError)) throw error;
    // A worker has a far larger stack, and can tell live memory from garbage.
    throw (error.limit === 'depth' || error.limit === 'memory') && allowance.mayMove
      ? RUNS_LONG
      : overLimit(error.message);
  } finally {
    allowance.charge(interpreter.work - workBefore);
  }
}

function runResolved(call: Call, script: ResolvedScript, allowance: Allowance): void {
  const { node, reply, server } = call;
  if (allowance.mayMove && node.probe.cruel('script-runs-long')) throw RUNS_LONG;
  const commands = new ScriptCommands(call, script.isReadOnly);
  const host = new InlineHost(commands, allowance);
  try {
    node.withFrozenClock(() => server.scripts.interpreter.run(invocationOf(call, script), host, commands.reply));
    reply.reserveValues(commands.reply.end);
    reply.append(commands.reply);
    commands.keepMessages();
  } finally {
    commands.close();
  }
}

/** The time and the steps that one script may use on the main thread. */
class Allowance {
  /** Whether the script can continue in a worker. */
  readonly mayMove: boolean;
  readonly #transaction: Call['transactionScripts'];
  readonly #time: ScriptTime;
  readonly #beganMs: number;
  #isTimed = false;

  constructor({ server, transactionScripts }: Call) {
    this.mayMove = transactionScripts?.isRepeatable !== false && server.scripts.workers !== undefined;
    this.#transaction = transactionScripts;
    this.#time = server.scripts.time;
    this.#beganMs = server.clock.monotonicMs();
  }

  /** Throws if the script must not go on here. */
  check(steps: number, readsClock: boolean): void {
    const total = steps + (this.#transaction?.steps ?? 0);
    if (total > MAX_INLINE_STEPS) throw this.mayMove ? RUNS_LONG : overLimit(CANNOT_MOVE);
    if (!readsClock && total < UNTIMED_STEPS) return;
    this.#isTimed = true;
    if (this.mayMove && this.#time.isOver(this.#beganMs)) throw RUNS_LONG;
  }

  /** Call when the script has ended, or has been abandoned. */
  charge(steps: number): void {
    if (this.#transaction !== undefined) this.#transaction.steps += steps;
    if (this.#isTimed || steps >= UNTIMED_STEPS) this.#time.spentSince(this.#beganMs);
  }
}

class InlineHost implements ScriptHost {
  readonly #commands: ScriptCommands;
  readonly #allowance: Allowance;
  #commandCount = 0;

  constructor(commands: ScriptCommands, allowance: Allowance) {
    this.#commands = commands;
    this.#allowance = allowance;
  }

  serve(request: CommandRequest): Uint8Array {
    this.#commandCount += 1;
    if (this.#commandCount > UNTIMED_COMMANDS) this.checkpoint(0);
    this.#commands.serve(request);
    return this.#commands.reply.bytes;
  }

  checkpoint(steps: number): void {
    this.#allowance.check(steps, true);
  }
}
