/**
 * Command statistics: calls, failures, latency histograms, errors by code, the slow log and the latency monitor. This
 * class also counts down to the next command that is sampled for hot key detection. Execution time includes all
 * slices of a long command, but not its waits for locks, for memory, for a commit, or for a key to become ready.
 * The commands of the live page are not counted, because the page displays these figures.
 */
import { DurationHistogram } from '@torc/base/duration-histogram';
import type { Clock } from '@torc/base/ports/clock';
import { causeOfError, ErrorReply } from '@torc/wire/resp/reply';
import type { Call, CommandStatsObserver } from '../../call.ts';
import type { CallArgsAndSession, Command } from '../../command.ts';
import { firstLineOf } from '../../routing/reply-parsing.ts';
import { CommandHeatSampler, type FinishCommandSampleCallback } from '../heat/command-heat-sampler.ts';
import { isProbeError, isUnknownProbe } from './handshake-probes.ts';
import { LatencyEvents } from './latency-events.ts';
import { SlowLog, withoutSecrets } from './slow-log.ts';
import { UnknownCommands } from './unknown-commands.ts';

/** Maximum number of distinct error codes counted. Torc itself uses only a few, but scripts can return any. */
const MAX_ERROR_CODES = 128;

const NODE_FAULTS: readonly string[] = ['DAMAGED', 'IOERR', 'DISKFULL', 'OOM'];

/**
 * Maximum number of consecutive calls of one fast command that share a single time measurement. Sharing saves clock
 * reads, each of which costs a tenth as much as a GET. If the slow log threshold is below `SHARED_FROM_US`, every call
 * is timed separately.
 */
const SHARED_CALLS = 16;
const SHARED_FROM_US = 1000;

const DASH = 0x2d;
const SPACE = 0x20;

export class CommandCallStats extends DurationHistogram {
  calls = 0;
  failed = 0;
  rejected = 0;

  /** Fewer than `calls` if scripts have called the command. */
  get timedCalls(): number {
    return this.histogram.reduce((sum, count) => sum + count, 0);
  }
}

export class CommandStats implements CommandStatsObserver {
  readonly slowLog: SlowLog = new SlowLog();
  readonly latency: LatencyEvents = new LatencyEvents();
  readonly unknownCommands: UnknownCommands = new UnknownCommands();
  readonly sampler: CommandHeatSampler;
  /** The number of key lookups by read commands that found the key. `keyspaceMisses` counts those that did not. */
  keyspaceHits = 0;
  keyspaceMisses = 0;
  /** All error replies, including those whose code is not in `errors`. */
  errorReplies = 0;
  /** The latest command that got CROSSSLOT, also as the cause of a discarded transaction. */
  lastCrossSlotError: { readonly command: Command; readonly monotonicMs: number } | undefined;
  /** The values that the totals of INFO had at the last CONFIG RESETSTAT. The totals themselves never go down. */
  totalsAtReset: Readonly<Record<string, number>> = {};
  #counts = new Map<Command, CommandCallStats>();
  readonly #errors = new Map<string, number>();
  readonly #probeErrors = new Map<string, number>();
  readonly #lastFailed = new Map<string, Command | undefined>();
  readonly #clock: Clock;
  readonly #wallMs: () => number;
  #markMs = 0;
  #lastCommand: Command | undefined;
  #last = new CommandCallStats();
  /** Whether the last command is of a kind that always runs quickly. */
  #isQuick = false;
  /**
   * Consecutive calls of the same fast command are timed together. This is the number of such calls that have run but
   * whose time has not been recorded yet.
   */
  #untimedCalls = 0;
  #untilSample = 1;

  constructor(clock: Clock, wallMs: () => number) {
    this.sampler = new CommandHeatSampler(clock);
    this.#clock = clock;
    this.#wallMs = wallMs;
  }

  get counts(): ReadonlyMap<Command, CommandCallStats> {
    return this.#counts;
  }

  get errors(): ReadonlyMap<string, number> {
    return this.#errors;
  }

  /** The number of `errors` with this code that answered the handshake probes of client libraries. */
  probeErrorsWith(code: string): number {
    return this.#probeErrors.get(code) ?? 0;
  }

  /** The command, other than a probe, that last got an error with this code. Undefined if its name was unknown. */
  lastFailedWith(code: string): Command | undefined {
    return this.#lastFailed.get(code);
  }

  reset(): void {
    this.#recordElapsed();
    this.#lastCommand = undefined;
    this.#counts = new Map();
    this.#errors.clear();
    this.#probeErrors.clear();
    this.#lastFailed.clear();
    this.lastCrossSlotError = undefined;
    this.unknownCommands.entries = [];
    this.errorReplies = 0;
    this.keyspaceHits = 0;
    this.keyspaceMisses = 0;
  }

  /** Starts timing the next command. Returns the current monotonic time in ms. */
  mark(): number {
    if (this.#untimedCalls > 0) this.#recordElapsed();
    else this.#markMs = this.#clock.monotonicMs();
    return this.#markMs;
  }

  /**
   * Called when no further command is ready to run. Consecutive fast commands share one time measurement; this ends the
   * current measurement and records it.
   */
  pause(): void {
    if (this.#untimedCalls > 0) this.#recordElapsed();
  }

  /** Call before each attempt of a command, so that its time is not shared with earlier commands of another name. */
  begin(command: Command): void {
    if (this.#untimedCalls > 0 && command !== this.#lastCommand) this.#recordElapsed();
  }

  /** `workedMs` is the time for which the command has worked before its last attempt. */
  ran(command: Command, call: Call, workedMs: number): void {
    if (call.session.isLivePage) return void this.mark();
    const { replyBegin: begin } = call;
    const { bytes: reply, end } = call.reply;
    if (command !== this.#lastCommand) {
      this.#lastCommand = command;
      this.#last = this.#countsOf(command);
      this.#isQuick = command.isQuick;
    }
    const counts = this.#last;
    counts.calls += 1;
    if (end > begin && reply[begin] === DASH) {
      counts.failed += 1;
      this.#countError(command, reply, begin);
    }
    this.#untimedCalls += 1;
    this.#untilSample -= 1;
    if (workedMs > 0) this.#markMs -= workedMs;
    else if (this.#untimedCalls < SHARED_CALLS && this.#untilSample > 0 && this.#mayShareTiming()) return;
    const tookUs = this.#recordElapsed();
    this.#recordIfSlow(command, tookUs, call);
    if (this.#untilSample > 0) return;
    this.#sample(command, call)(tookUs, end - begin, call.waitBatch);
    // Do not charge the sampling time to the next command.
    this.#markMs = this.#clock.monotonicMs();
  }

  /** As in Redis, the time counts both for the command and for EXEC. */
  ranQueued(command: Command, call: Call, beganMs: number): void {
    const { reply, replyBegin } = call;
    const tookUs = (this.#clock.monotonicMs() - beganMs) * 1000;
    this.#count(command, tookUs, reply.bytes, replyBegin, reply.end);
    this.#recordIfSlow(command, tookUs, call);
    this.countRouted(command, call)?.(tookUs, reply.end - replyBegin, call.waitBatch);
  }

  /** Counts a command that a script has called. Its time and its error count as the script's. */
  ranInScript(command: Command, { reply }: Call): void {
    const counts = this.#countsOf(command);
    counts.calls += 1;
    if (reply.bytes[0] === DASH) counts.failed += 1;
  }

  /**
   * Counts a command that is routed to its partition leader instead of being executed directly. If the command is
   * chosen as a sample for hot key detection, returns a function that must be called when its reply is ready.
   */
  countRouted(command: Command, call: Call): FinishCommandSampleCallback | undefined {
    if (call.session.isLivePage) return undefined;
    this.#untilSample -= 1;
    return this.#untilSample > 0 ? undefined : this.#sample(command, call);
  }

  /**
   * Samples the next command for hot key detection. Call it when the sampling mode has changed, so that the change
   * takes effect at once.
   */
  sampleNext(): void {
    this.#untilSample = 1;
  }

  #sample(command: Command, call: Call): FinishCommandSampleCallback {
    const end = this.sampler.sample(command, call);
    this.#untilSample = this.sampler.gap;
    return end;
  }

  /** Records a slow command in the slow log and the latency monitor. */
  #recordIfSlow(command: Command, tookUs: number, caller: CallArgsAndSession, isForwarded = false): void {
    const { thresholdUs } = this.slowLog;
    if (tookUs >= thresholdUs && thresholdUs >= 0 && !skipsSlowLog(command, isForwarded)) {
      const { args, session } = caller;
      this.slowLog.add({
        args: withoutSecrets(command, args),
        name: session.name,
        address: session.address(),
        tookUs,
        wallMs: this.#wallMs(),
      });
    }
    if (tookUs >= this.latency.thresholdMs * 1000 && this.latency.thresholdMs > 0) {
      this.latency.add('command', Math.round(tookUs / 1000), this.#wallMs());
    }
  }

  /** Records a command that has involved other nodes, or has blocked. `tookUs` is its execution time. */
  forwarded(
    command: Command,
    tookUs: number,
    reply: Uint8Array,
    begin: number,
    end: number,
    caller: CallArgsAndSession,
  ): void {
    if (caller.session.isLivePage) return;
    this.#count(command, tookUs, reply, begin, end);
    this.#recordIfSlow(command, tookUs, caller, true);
  }

  #count(command: Command, tookUs: number, reply: Uint8Array, begin: number, end: number): void {
    const counts = this.#countsOf(command);
    counts.calls += 1;
    counts.observe(tookUs);
    if (end === begin || reply[begin] !== DASH) return;
    counts.failed += 1;
    this.#countError(command, reply, begin);
  }

  /**
   * Whether consecutive quick commands may be timed together. False if the slow log or the latency monitor needs the
   * duration of each one.
   */
  #mayShareTiming(): boolean {
    return this.#isQuick && this.slowLog.thresholdUs >= SHARED_FROM_US && this.latency.thresholdMs === 0;
  }

  /**
   * Reads the clock, and records the elapsed time for the command calls that ran since the previous reading. Each call
   * gets an equal share. Returns the elapsed time in µs.
   */
  #recordElapsed(): number {
    const nowMs = this.#clock.monotonicMs();
    const tookUs = Math.max(0, (nowMs - this.#markMs) * 1000);
    this.#markMs = nowMs;
    const calls = this.#untimedCalls;
    if (calls === 0) return tookUs;
    this.#untimedCalls = 0;
    this.#last.observe(tookUs / calls, calls);
    return tookUs;
  }

  /** Records a command that was rejected before it ran. */
  rejected(command: Command | undefined, call: Call): void {
    if (call.session.isLivePage) return;
    if (command === undefined && isUnknownProbe(call)) {
      this.errorReplies += 1;
      return this.#countCode(command, 'ERR', true);
    }
    if (command === undefined) this.unknownCommands.add(call, this.#wallMs());
    else this.#countsOf(command).rejected += 1;
    this.#countError(command, call.reply.bytes, call.replyBegin);
  }

  /** Records calls that were rejected because they waited too long. */
  overloaded(command: Command, calls: number): void {
    const code = command.runsQueue === true ? 'EXECABORT' : 'OVERLOADED';
    this.#countsOf(command).rejected += calls;
    this.errorReplies += calls;
    this.#errors.set(code, (this.#errors.get(code) ?? 0) + calls);
    this.#lastFailed.set(code, command);
  }

  #countsOf(command: Command): CommandCallStats {
    let counts = this.#counts.get(command);
    if (counts === undefined) {
      counts = new CommandCallStats();
      this.#counts.set(command, counts);
    }
    return counts;
  }

  #countError(command: Command | undefined, reply: Uint8Array, begin: number): void {
    this.errorReplies += 1;
    let code = '';
    for (let at = begin + 1; at < reply.length && (reply[at] as number) > SPACE; at += 1) {
      code += String.fromCharCode(reply[at] as number);
    }
    this.#countCode(command, code, command !== undefined && isProbeError(command, reply, begin));
    const cause = code === 'EXECABORT' ? causeOfError(new ErrorReply(firstLineOf(reply.subarray(begin)))).code : code;
    if (cause === 'CROSSSLOT' && command) this.lastCrossSlotError = { command, monotonicMs: this.#clock.monotonicMs() };
    // Alerts must see a fault of the node even if it only appears as the cause of a discarded transaction.
    if (cause !== code && NODE_FAULTS.includes(cause)) this.#countCode(command, cause, false);
  }

  #countCode(command: Command | undefined, code: string, isProbe: boolean): void {
    const count = this.#errors.get(code);
    if (count === undefined && this.#errors.size >= MAX_ERROR_CODES) return;
    this.#errors.set(code, (count ?? 0) + 1);
    if (isProbe) this.#probeErrors.set(code, this.probeErrorsWith(code) + 1);
    else this.#lastFailed.set(code, command);
  }
}

/**
 * Whether the command is excluded from the slow log. A command is excluded if its arguments may contain a secret, or if
 * it only runs other commands. A forwarded EXEC is logged, because its commands are logged only at their leader, which
 * does not know the client.
 */
function skipsSlowLog({ flags, runsQueue }: Command, isForwarded: boolean): boolean {
  return flags.includes('skip_slowlog') && !(isForwarded && runsQueue === true);
}
