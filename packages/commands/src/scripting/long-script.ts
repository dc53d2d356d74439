/**
 * Runs a script as part of a long run (`slicing/long-running-command.ts`). A script with many commands first tries
 * the main thread (`sliced-run.ts`). Otherwise the Lua code runs in a worker, and the main thread runs each of its
 * commands on the locked keys.
 */
import { assert } from '@torc/base/assert';
import type { Timer } from '@torc/base/ports/clock';
import type { LongRunningCommandContext } from '../command.ts';
import { MAX_RESTARTS, needsRecords } from '../cross-slot/script-trial.ts';
import { scriptInvocationOf, type ResolvedScript, resolveScript, type ScriptCommand } from './invocation.ts';
import type { WorkerScriptExecution } from './lua/bridge.ts';
import { scriptLimitExceededError, ScriptCommandRunner } from './script-command-runner.ts';
import { tryInSlices } from './sliced-run.ts';

/**
 * Across slots, a worker waits for each missing key. After this many waits it makes a trial, and starts again. The
 * number grows with each restart, because trials do not help a script whose every key depends on the previous one.
 */
const WAITS_BEFORE_TRIAL = 32;

/**
 * A trial in a worker ends after such an interval without a further missing record. The limit is a time, because the
 * main thread cannot count the worker's Lua steps. Published in `docs/reference/limits.md`.
 */
const WORKER_TRIAL_CHECK_MS = 1000;

/**
 * Runs the script whose arguments are in `run.call`, and appends its reply. Once the script has started, any exception
 * fails the whole run.
 */
export async function runLongScript(run: LongRunningCommandContext, command: ScriptCommand): Promise<void> {
  const { call } = run;
  const { callingOften, runningFunctions } = call.server.scripts;
  run.requireLock();
  const script = resolveScript(call, command);
  const running = { args: call.args, beganMs: call.server.clock.monotonicMs() };
  if (script.functionName !== undefined) runningFunctions.add(running);
  try {
    const triesSlices = callingOften.has(script.program) || call.node.probe.cruel('script-in-slices');
    const inSlices = async (restarts: number): Promise<boolean> => restarts <= MAX_RESTARTS && tryInSlices(run, script);
    if (triesSlices && (await repeatForRecords(run, inSlices))) return;
    await repeatForRecords(run, (restarts) => runInWorker(run, script, WAITS_BEFORE_TRIAL * 4 ** restarts));
  } finally {
    runningFunctions.delete(running);
  }
}

/** Repeats `attempt` while it misses records. If it gives up by returning false, its effects are dropped. */
async function repeatForRecords(
  run: LongRunningCommandContext,
  attempt: (restarts: number) => Promise<boolean>,
): Promise<boolean> {
  const { call, lock } = run;
  const { crossSlot, scriptCalls } = call.origin;
  const [dropWrites, rewindCalls, replyEnd] = [lock.savepoint(), scriptCalls?.savepoint(), call.reply.end];
  for (let restarts = 0; ; restarts += 1) {
    let missesRecords = false;
    try {
      if (await attempt(restarts)) return true;
    } catch (error) {
      missesRecords = needsRecords(call, error);
      if (!missesRecords) throw error;
    }
    run.requireLock();
    dropWrites();
    rewindCalls?.();
    call.reply.truncate(replyEnd);
    if (!missesRecords) return false;
    await crossSlot?.fetch();
  }
}

async function runInWorker(run: LongRunningCommandContext, script: ResolvedScript, maxWaits: number): Promise<true> {
  const { call, lock } = run;
  const { workers } = call.server.scripts;
  assert(workers !== undefined, 'only a node with workers runs long scripts');
  run.requireLock();
  const commands = new ScriptCommandRunner(call, script);
  commands.isLongRun = true;
  const worker = workers.start(scriptInvocationOf(call, script));
  lock.onEnd = () => worker.stop();
  try {
    const reply = await serve(run, worker, commands, maxWaits);
    call.reply.reserveValues(reply.length);
    call.reply.raw(reply);
    commands.finish();
    return true;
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
  maxWaits: number,
): Promise<Uint8Array> {
  const { call, reply, trial } = commands;
  const { crossSlot } = call.origin;
  let waits = 0;
  let trialTimer: Timer | undefined;
  const watchTrial = (): void => {
    const missingCount = crossSlot?.missingCount;
    const check = (): void => (crossSlot?.missingCount === missingCount ? worker.stop() : watchTrial());
    trialTimer = call.server.clock.setTimer(WORKER_TRIAL_CHECK_MS, check);
  };
  try {
    for (let step = await worker.next(); ; step = await worker.next(reply.bytes.subarray(0, reply.end))) {
      run.requireLock();
      if (step === undefined) crossSlot?.requireRequested();
      assert(step !== undefined, 'a worker is stopped only when its key lock or its trial ends');
      if (step.kind === 'reply') return step.reply;
      if (step.kind === 'limit') throw scriptLimitExceededError(step.problem);
      const command = commands.begin(step);
      if (command === undefined) continue;
      if (crossSlot !== undefined && crossSlot.missingCount > 0) waits += 1;
      if (waits > maxWaits) {
        if (trialTimer === undefined) watchTrial();
        if (trial?.tryMakeUpReply(command) === true) continue;
      }
      await run.nested(call, command);
      run.requireLock();
      commands.end(command);
    }
  } finally {
    trialTimer?.cancel();
  }
}
