/**
 * Runs a long script with many commands on the main thread, in slices. Its commands then cost what they cost in a short
 * script, whereas a worker would have to wait for the main thread at each of them.
 *
 * The interpreter can pause only in loops, and on the main thread it counts garbage as used memory. A script starts
 * again in a worker if it runs too long without a pause, reaches the memory limit, or mostly computes.
 */
import type { Clock } from '@torc/base/ports/clock';
import { ResourceLimitError } from '@torc/lua/runtime/errors';
import type { LongRunningCommandContext } from '../command.ts';
import { type TimeSlicedSteps, WORK_UNITS_PER_YIELD } from '../slicing/sliced.ts';
import { type ResolvedScript, scriptInvocationOf } from './invocation.ts';
import type { PausingScriptHost, ScriptCommandRequest } from './lua/bridge.ts';
import { scriptLimitExceededError, ScriptCommandRunner } from './script-command-runner.ts';

/** A pause is due after this time, or this much work. One small command is one unit, as in `RunTimeMeter`. */
const PAUSE_MS = 0.5;
const PAUSE_UNITS = 64;

/** The limits on the work between two pauses. They are published in `docs/reference/limits.md`. */
const MAX_PIECE_CPU_MS = 40;
const MAX_PIECE_MS = 200;
const MAX_PIECE_UNITS = 16_384;

/** A script mostly computes if its steps exceed the first number, plus the second one for each of its commands. */
const FREE_STEPS = 2_000_000;
const STEPS_PER_COMMAND = 2000;

const NEEDS_WORKER = new Error('the script must start again in a worker');

/** Appends the script's reply. Returns false if it needs a worker; the caller must then drop its writes. */
export async function tryInSlices(run: LongRunningCommandContext, script: ResolvedScript): Promise<boolean> {
  const { call } = run;
  const { node, reply, server } = call;
  const commands = new ScriptCommandRunner(call, script);
  const host = new SlicedHost(commands, server.clock, node.probe.cruel('script-pauses-often'));
  commands.isLongRun = true;
  commands.call.slicing.deferSteps = (steps) => host.runToEnd(steps);
  commands.call.slicing.restartInWorker = restartInWorker;
  try {
    const interpreter = server.scripts.interpreter.fork();
    await run.steps(host.pace(interpreter.runWithPauses(scriptInvocationOf(call, script), host, commands.reply)));
    run.requireLock();
    reply.reserveValues(commands.reply.end);
    reply.append(commands.reply);
    commands.finish();
    node.probe.reached('script: ended in slices');
    return true;
  } catch (error) {
    const isLimit = error instanceof ResourceLimitError;
    if (isLimit && error.limit !== 'depth' && error.limit !== 'memory') throw scriptLimitExceededError(error.message);
    if (!isLimit && error !== NEEDS_WORKER) throw error;
    // If only a trial has hit the limit, fetch and retry: the real run may not need a worker.
    call.origin.crossSlot?.requireRequested();
    node.probe.reached('script: gave up slices');
    return false;
  } finally {
    commands.call.slicing.deferSteps = undefined;
    commands.call.slicing.restartInWorker = undefined;
    commands.close();
  }
}

function restartInWorker(): never {
  throw NEEDS_WORKER;
}

class SlicedHost implements PausingScriptHost {
  isPauseDue = false;
  readonly #commands: ScriptCommandRunner;
  readonly #clock: Clock;
  /** The simulator makes a pause due after each command. */
  readonly #pausesOften: boolean;
  #commandCount = 0;
  /** A piece is the work between two pauses. Its CPU time is measured only once it has become long. */
  #pieceUnits = 0;
  #pieceBeganMs = 0;
  #pieceBaseCpuMs: number | undefined;

  constructor(commands: ScriptCommandRunner, clock: Clock, pausesOften: boolean) {
    this.#commands = commands;
    this.#clock = clock;
    this.#pausesOften = pausesOften;
  }

  *pace(pieces: TimeSlicedSteps): TimeSlicedSteps {
    for (;;) {
      this.isPauseDue = false;
      this.#pieceUnits = 0;
      this.#pieceBeganMs = this.#clock.monotonicMs();
      this.#pieceBaseCpuMs = undefined;
      if (pieces.next().done === true) return;
      yield;
    }
  }

  serve(request: ScriptCommandRequest): Uint8Array {
    const commands = this.#commands;
    this.#commandCount += 1;
    commands.serve(request);
    this.#spend(this.#pausesOften ? PAUSE_UNITS : 1);
    return commands.reply.bytes;
  }

  checkpoint(steps: number): void {
    this.#commands.trial?.checkpoint();
    if (steps > FREE_STEPS + STEPS_PER_COMMAND * this.#commandCount) throw NEEDS_WORKER;
    this.#spend(PAUSE_UNITS);
  }

  /** Runs the steps of one command. The script cannot pause inside a call. */
  runToEnd(steps: TimeSlicedSteps): void {
    while (steps.next().done !== true) this.#spend(WORK_UNITS_PER_YIELD);
  }

  #spend(units: number): void {
    const clock = this.#clock;
    const elapsedMs = clock.monotonicMs() - this.#pieceBeganMs;
    this.#pieceUnits += units;
    if (this.#pieceUnits < PAUSE_UNITS && elapsedMs < PAUSE_MS) return;
    this.isPauseDue = true;
    if (this.#pieceUnits > MAX_PIECE_UNITS || elapsedMs > MAX_PIECE_MS) throw NEEDS_WORKER;
    if (elapsedMs < 2 * PAUSE_MS) return;
    this.#pieceBaseCpuMs ??= clock.cpuMs();
    if (elapsedMs > MAX_PIECE_CPU_MS && clock.cpuMs() - this.#pieceBaseCpuMs > MAX_PIECE_CPU_MS) throw NEEDS_WORKER;
  }
}
