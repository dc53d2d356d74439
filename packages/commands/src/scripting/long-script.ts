/**
 * Runs a script as part of a long run (`slicing/long-running-command.ts`). A script with many commands first tries
 * the main thread (`sliced-run.ts`). Otherwise the Lua code runs in a worker, and the main thread runs each of its
 * commands on the locked keys.
 */
import { assert } from '@torc/base/assert';
import type { LongRunningCommandContext } from '../command.ts';
import { scriptInvocationOf, type ResolvedScript, resolveScript, type ScriptCommand } from './invocation.ts';
import type { WorkerScriptExecution } from './lua/bridge.ts';
import { scriptLimitExceededError, ScriptCommandRunner } from './script-command-runner.ts';
import { tryInSlices } from './sliced-run.ts';

/**
 * Runs the script whose arguments are in `run.call`, and appends its reply. Once the script has started, any exception
 * fails the whole run, so no savepoint is needed.
 */
export async function runLongScript(run: LongRunningCommandContext, command: ScriptCommand): Promise<void> {
  const { call } = run;
  const { callingOften, runningFunctions } = call.server.scripts;
  run.requireLock();
  const script = resolveScript(call, command);
  const running = { args: call.args, beganMs: call.server.clock.monotonicMs() };
  if (script.functionName !== undefined) runningFunctions.add(running);
  try {
    // Across slots, a command may have to wait for its records.
    const triesSlices =
      call.origin.crossSlot === undefined &&
      (callingOften.has(script.program) || call.node.probe.cruel('script-in-slices'));
    if (!(triesSlices && (await tryInSlices(run, script)))) await runInWorker(run, script);
  } finally {
    runningFunctions.delete(running);
  }
}

async function runInWorker(run: LongRunningCommandContext, script: ResolvedScript): Promise<void> {
  const { call, lock } = run;
  const { workers } = call.server.scripts;
  assert(workers !== undefined, 'only a node with workers runs long scripts');
  run.requireLock();
  const commands = new ScriptCommandRunner(call, script);
  commands.isLongRun = true;
  const worker = workers.start(scriptInvocationOf(call, script));
  lock.onEnd = () => worker.stop();
  try {
    const reply = await serve(run, worker, commands);
    call.reply.reserveValues(reply.length);
    call.reply.raw(reply);
    commands.finish();
  } finally {
    lock.onEnd = () => {};
    worker.stop();
    commands.close();
  }
}

async function serve(
  run: LongRunningCommandContext,
  worker: WorkerScriptExecution,
  commands: ScriptCommandRunner,
): Promise<Uint8Array> {
  const { reply } = commands;
  for (let step = await worker.next(); ; step = await worker.next(reply.bytes.subarray(0, reply.end))) {
    run.requireLock();
    assert(step !== undefined, 'a worker is stopped only when its key lock ends');
    if (step.kind === 'reply') return step.reply;
    if (step.kind === 'limit') throw scriptLimitExceededError(step.problem);
    const command = commands.begin(step);
    if (command === undefined) continue;
    await run.nested(commands.call, command);
    run.requireLock();
    commands.end(command);
  }
}
