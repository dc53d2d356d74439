/**
 * Runs a script on the main thread, within one event-loop turn. Nearly all scripts end this way. `execute` buffers the
 * script's writes, and drops them if this code throws: for a limit, for a cold block, or to become a long run.
 */
import { ResourceLimitError } from '@torc/lua/runtime/errors';
import { RECORDS_MISSING, Restart } from '@torc/node/scheduling/restart';
import type { Call } from '../call.ts';
import { needsRecords } from '../cross-slot/script-trial.ts';
import { countWorkOrRestart, WORK_UNITS_PER_YIELD } from '../slicing/sliced.ts';
import { scriptInvocationOf, type ResolvedScript, resolveScript, type ScriptCommand } from './invocation.ts';
import type { ScriptCommandRequest, ScriptHost } from './lua/bridge.ts';
import { scriptLimitExceededError, ScriptCommandRunner } from './script-command-runner.ts';

/**
 * A script on the main thread also ends after this many steps. This is the only limit for a script that cannot move to
 * a worker, so that a busy machine never makes it fail.
 */
const MAX_INLINE_STEPS = 2_000_000;

/** If a script with this many commands becomes long, it first tries to run in slices on the main thread. */
const MANY_COMMANDS = 128;

const CANNOT_MOVE = `a transaction with commands that cannot be repeated may run at most ${MAX_INLINE_STEPS} steps of scripts`;

export function runScriptOnMainThread(call: Call, command: ScriptCommand): void {
  const { interpreter } = call.server.scripts;
  const allowance = new Allowance(call);
  const workBefore = interpreter.work;
  call.node.runTime.begin();
  try {
    allowance.checkSteps(0);
    runResolved(call, resolveScript(call, command), allowance);
  } catch (error) {
    if (needsRecords(call, error)) throw RECORDS_MISSING;
    if (!(error instanceof ResourceLimitError)) throw error;
    // A worker has a far larger stack, and can tell live memory from garbage.
    throw (error.limit === 'depth' || error.limit === 'memory') && allowance.mayMove
      ? new Restart({ kind: 'long-run' })
      : scriptLimitExceededError(error.message);
  } finally {
    call.node.runTime.end();
    if (call.transaction !== undefined) call.transaction.scriptSteps += interpreter.work - workBefore;
  }
}

function runResolved(call: Call, script: ResolvedScript, allowance: Allowance): void {
  const { node, reply, server } = call;
  if (allowance.mayMove && node.probe.cruel('script-runs-long')) throw new Restart({ kind: 'long-run' });
  const commands = new ScriptCommandRunner(call, script);
  commands.call.slicing.mayRunLong = allowance.mayMove;
  const host = new InlineHost(commands, allowance, script);
  try {
    node.withFrozenClock(() => server.scripts.interpreter.run(scriptInvocationOf(call, script), host, commands.reply));
    node.runSize.add(commands.reply.end);
    reply.reserveValues(commands.reply.end);
    reply.append(commands.reply);
    commands.finish();
  } finally {
    commands.close();
  }
}

/** The work that one script may do on the main thread. Its methods throw if the script must not go on here. */
class Allowance {
  /** Whether the script can continue in a worker. */
  readonly mayMove: boolean;
  readonly #call: Call;

  constructor(call: Call) {
    this.mayMove = call.slicing.mayRunLong && call.server.scripts.workers !== undefined;
    this.#call = call;
  }

  checkSteps(steps: number): void {
    const total = steps + (this.#call.transaction?.scriptSteps ?? 0);
    if (total > MAX_INLINE_STEPS)
      throw this.mayMove ? new Restart({ kind: 'long-run' }) : scriptLimitExceededError(CANNOT_MOVE);
  }

  spend(units: number): void {
    if (this.mayMove) countWorkOrRestart(this.#call, units);
  }
}

class InlineHost implements ScriptHost {
  readonly #commands: ScriptCommandRunner;
  readonly #allowance: Allowance;
  readonly #script: ResolvedScript;
  #commandCount = 0;

  constructor(commands: ScriptCommandRunner, allowance: Allowance, script: ResolvedScript) {
    this.#script = script;
    this.#commands = commands;
    this.#allowance = allowance;
  }

  serve(request: ScriptCommandRequest): Uint8Array {
    const commands = this.#commands;
    this.#commandCount += 1;
    if (this.#commandCount === MANY_COMMANDS) commands.call.server.scripts.callingOften.add(this.#script.program);
    this.#allowance.spend(1);
    commands.serve(request);
    return commands.reply.bytes;
  }

  checkpoint(steps: number): void {
    this.#commands.trial?.checkpoint();
    this.#allowance.checkSteps(steps);
    this.#allowance.spend(WORK_UNITS_PER_YIELD);
  }
}
