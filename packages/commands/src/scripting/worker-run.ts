/**
 * Runs a script as part of a long run (`slicing/long-running-command.ts`). The Lua code runs in a worker, and the main
 * thread runs each of its commands on the locked keys.
 */
import { assert } from '@torc/base/assert';
import type { LongRunningCommandContext } from '../command.ts';
import { scriptInvocationOf, resolveScript, type ScriptCommand } from './invocation.ts';
import type { WorkerScriptExecution } from './lua/bridge.ts';
import { scriptLimitExceededError, ScriptCommandRunner } from './script-command-runner.ts';

/**
 * Runs the script whose arguments are in `run.call`, and appends its reply. Once the script has started, any exception
 * fails the whole run, so no savepoint is needed.
 */
export async function runInWorker(run: LongRunningCommandContext, command: ScriptCommand): Promise<void> {
  const { call, lock } = run;
  const { runningFunctions, workers } = call.server.scripts;
  assert(workers !== undefined, 'only a node with workers runs long scripts');
  run.requireLock();
  const script = resolveScript(call, command);
  const commands = new ScriptCommandRunner(call, script);
  commands.isInWorker = true;
  const worker = workers.start(scriptInvocationOf(call, script));
  lock.onEnd = () => worker.stop();
  const running = { args: call.args, beganMs: call.server.clock.monotonicMs() };
  if (script.functionName !== undefined) runningFunctions.add(running);
  try {
    const reply = await serve(run, worker, commands);
    call.reply.reserveValues(reply.length);
    call.reply.raw(reply);
    commands.finish();
  } finally {
    lock.onEnd = () => {};
    runningFunctions.delete(running);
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
  for (let step = await worker.next(); ; step = await worker.next(reply.bytes.slice(0, reply.end))) {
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
