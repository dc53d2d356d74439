/**
 * Statistics of commands: calls, time, failures, a histogram of times, errors by their code, the slow log, and events
 * of the latency monitor. It also counts down to the next sample of heat. The time a command waits for the disk is not its own.
 */
import { DurationHistogram } from '@torc/base/duration-histogram';
import type { Clock } from '@torc/base/ports/clock';
import type { Call, CallObserver } from '@torc/commands/call';
import type { Command } from '@torc/commands/command';
import { CommandSampler, type SampleEnd } from '../heat/command-sampler.ts';
import { LatencyEvents } from './latency-events.ts';
import { SlowLog, withoutSecrets } from './slow-log.ts';

/** So many different codes of errors are told apart; the codes of Torc are a fixed few. */
const MAX_ERROR_CODES = 128;

/**
 * Reading the clock costs a tenth of what a GET does: so many calls of one quick command, one behind the other, share a reading.
 * Unless the slow log asks for less than this.
 */
const SHARED_CALLS = 16;
const SHARED_FROM_US = 1000;

const DASH = 0x2d;
const SPACE = 0x20;

export class CommandCounts extends DurationHistogram {
  calls = 0;
  failed = 0;
  rejected = 0;
}

type Caller = Pick<Call, 'args' | 'session'>;

export class CommandStats implements CallObserver {
  readonly slowLog: SlowLog = new SlowLog();
  readonly latency: LatencyEvents = new LatencyEvents();
  readonly sampler: CommandSampler;
  /** Lookups by reading commands that found a value, and that found none. */
  keyspaceHits = 0;
  keyspaceMisses = 0;
  #counts = new Map<Command, CommandCounts>();
  readonly #errors = new Map<string, number>();
  readonly #nowMs: () => number;
  readonly #wallMs: () => number;
  #markMs = 0;
  #lastCommand: Command | undefined;
  #last = new CommandCounts();
  /** Whether the last command is over in a moment. */
  #isQuick = false;
  /** Calls of the last command since the clock was read. */
  #unsettled = 0;
  #untilSample = 1;

  constructor(clock: Clock, wallMs: () => number) {
    this.sampler = new CommandSampler(clock);
    this.#nowMs = () => clock.monotonicMs();
    this.#wallMs = wallMs;
  }

  get counts(): ReadonlyMap<Command, CommandCounts> {
    return this.#counts;
  }

  get errors(): ReadonlyMap<string, number> {
    return this.#errors;
  }

  reset(): void {
    this.#settle();
    this.#lastCommand = undefined;
    this.#counts = new Map();
    this.#errors.clear();
    this.keyspaceHits = 0;
    this.keyspaceMisses = 0;
  }

  /** The time of the next command begins: now, in ms of the monotonic clock. */
  mark(): number {
    if (this.#unsettled > 0) this.#settle();
    else this.#markMs = this.#nowMs();
    return this.#markMs;
  }

  /** No command follows for now: what ran has been measured. */
  pause(): void {
    if (this.#unsettled > 0) this.#settle();
  }

  ran(command: Command, call: Call): void {
    const { replyBegin: begin } = call;
    const { bytes: reply, end } = call.reply;
    if (command !== this.#lastCommand) {
      if (this.#unsettled > 0) this.#settle();
      this.#lastCommand = command;
      this.#last = this.#of(command);
      this.#isQuick = command.isQuick;
    }
    const counts = this.#last;
    counts.calls += 1;
    if (end > begin && reply[begin] === DASH) {
      counts.failed += 1;
      this.#countError(reply, begin);
    }
    this.#unsettled += 1;
    this.#untilSample -= 1;
    if (this.#unsettled < SHARED_CALLS && this.#untilSample > 0 && this.#mayShare()) return;
    const tookUs = this.#settle();
    this.#note(command, tookUs, call);
    if (this.#untilSample > 0) return;
    this.#sample(command, call)(tookUs, end - begin, call.waitBatch);
    // The time of a sample is not that of the next command.
    this.#markMs = this.#nowMs();
  }

  /** A command leaves for the ring. If it is a sample, the result is to be called with its reply. */
  leaves(command: Command, call: Call): SampleEnd | undefined {
    this.#untilSample -= 1;
    return this.#untilSample > 0 ? undefined : this.#sample(command, call);
  }

  /** The sampler has changed its mind about the gap. */
  sampleNext(): void {
    this.#untilSample = 1;
  }

  #sample(command: Command, call: Call): SampleEnd {
    const end = this.sampler.take(command, call);
    this.#untilSample = this.sampler.gap;
    return end;
  }

  /** Keeps what took long. */
  #note(command: Command, tookUs: number, caller: Caller): void {
    if (tookUs >= this.slowLog.thresholdUs && this.slowLog.thresholdUs >= 0 && !isSilent(command)) {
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

  /** A command that was begun in the ring has its answer, which begins at `begin`. Its time is all that it took. */
  answered(command: Command, beganMs: number, reply: Uint8Array, begin: number, end: number): void {
    this.#count(command, Math.max(0, (this.#nowMs() - beganMs) * 1000), reply, begin, end);
  }

  /** The reply of a command that the leader of its keys ran: it took so long there. */
  forwarded(command: Command, tookUs: number, reply: Uint8Array, begin: number, end: number, caller: Caller): void {
    this.#count(command, tookUs, reply, begin, end);
    this.#note(command, tookUs, caller);
  }

  #count(command: Command, tookUs: number, reply: Uint8Array, begin: number, end: number): void {
    const counts = this.#of(command);
    counts.calls += 1;
    counts.observe(tookUs);
    if (end === begin || reply[begin] !== DASH) return;
    counts.failed += 1;
    this.#countError(reply, begin);
  }

  /** Calls that are over in a moment are measured by themselves where the slow log or the monitor asks for such moments. */
  #mayShare(): boolean {
    return this.#isQuick && this.slowLog.thresholdUs >= SHARED_FROM_US && this.latency.thresholdMs === 0;
  }

  /** Shares the time since the last reading of the clock among the calls since then. Answers that time, in µs. */
  #settle(): number {
    const nowMs = this.#nowMs();
    const tookUs = Math.max(0, (nowMs - this.#markMs) * 1000);
    this.#markMs = nowMs;
    const calls = this.#unsettled;
    if (calls === 0) return tookUs;
    this.#unsettled = 0;
    this.#last.observe(tookUs / calls, calls);
    return tookUs;
  }

  /** A command was refused before it ran. */
  rejected(command: Command | undefined, call: Call): void {
    if (command !== undefined) this.#of(command).rejected += 1;
    this.#countError(call.reply.bytes, call.replyBegin);
  }

  /** So many calls were refused because they had waited for too long. */
  overloaded(command: Command, calls: number): void {
    const code = command.runsQueue === true ? 'EXECABORT' : 'OVERLOADED';
    this.#of(command).rejected += calls;
    this.#errors.set(code, (this.#errors.get(code) ?? 0) + calls);
  }

  #of(command: Command): CommandCounts {
    let counts = this.#counts.get(command);
    if (counts === undefined) {
      counts = new CommandCounts();
      this.#counts.set(command, counts);
    }
    return counts;
  }

  #countError(reply: Uint8Array, begin: number): void {
    let code = '';
    for (let at = begin + 1; at < reply.length && (reply[at] as number) > SPACE; at += 1) {
      code += String.fromCharCode(reply[at] as number);
    }
    const count = this.#errors.get(code);
    if (count === undefined && this.#errors.size >= MAX_ERROR_CODES) return;
    this.#errors.set(code, (count ?? 0) + 1);
  }
}

/** Not shown in the slow log: it may hold a secret, or is only a shell around others. */
function isSilent({ flags }: Command): boolean {
  return flags.includes('skip_slowlog');
}
