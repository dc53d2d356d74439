/**
 * A client's RESP connection to one simulated process. Commands that are sent in the same simulation event form a
 * pipeline.
 *
 * The connection checks that every command gets exactly one reply. It reports a violation for an extra reply, a reply
 * of the wrong type, and a missing reply from a running node. It does not detect replies in the wrong order. That is
 * left to the checkers that verify the returned values.
 */
import { inspect } from 'node:util';
import type { Timer } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { SCRIPT_BUSY_ERROR } from '@torc/commands/locked-keys';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { causeOfError, ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { ReplyDecoder } from '@torc/wire/resp/reply-decoder';
import type { SimClock } from '../clock.ts';
import type { IdleTimerCoalescer } from '../idle-timer-coalescer.ts';
import { SimSocket, COMMAND_TIMEOUT_MS, type SimMemberRespServer } from './member-resp-server.ts';
import {
  interpretReply,
  mayServeRequestWithoutLeader,
  connectionSetupCommandsFor,
  respCommandsForRequest,
  type RequestResult,
  type SimRequest,
  type RespCommand,
} from './requests.ts';

/** If a node has died, its client stops waiting for a reply this long after the command's deadline. */
export const REPLY_WAIT_AFTER_DEADLINE_MS = 500;
/** A reply from a running node is considered lost after this long, which exceeds any simulated pause or disk delay. */
const OVERDUE_MS = 20_000;

const SILENT: RequestResult = { outcome: 'silent', values: [] };

export interface ConnectionOptions {
  /** The server to connect to, or undefined if its node is down. */
  readonly server: Pick<SimMemberRespServer, 'accept' | 'deliver'> | undefined;
  /** The node's clock. Commands are delivered by timers on this clock, so a paused node receives no commands. */
  readonly clock: SimClock;
  readonly slack: IdleTimerCoalescer | undefined;
  readonly probe: TestInstrumentationProbe;
  /** Whether the node's CPU is slow. Only then can a simulated client's script take long enough to cause `BUSY`. */
  readonly isCpuSlow?: (() => boolean) | undefined;
  reportViolation(what: string): void;
}

export class SimConnection {
  readonly #options: ConnectionOptions;
  readonly #socket: SimSocket;
  readonly #decoder = new ReplyDecoder();
  /** Commands without a reply, oldest first. */
  readonly #pending: { readonly step: RespCommand; readonly resolve: (answer: RequestResult) => void }[] = [];
  readonly #unsent: Uint8Array[] = [];
  /** The last commands sent on this connection to select the database and the consistency level. */
  readonly #setup: string[] = [];
  #timeoutMs = COMMAND_TIMEOUT_MS;
  #timer: Timer | undefined;

  constructor(options: ConnectionOptions) {
    this.#options = options;
    this.#socket = new SimSocket(options.clock, (bytes) => this.#receive(bytes));
    if (options.server === undefined) this.#socket.destroy();
    else options.server.accept(this.#socket);
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  async ask(request: SimRequest, timeoutMs: number = COMMAND_TIMEOUT_MS): Promise<RequestResult> {
    const steps = respCommandsForRequest(request);
    const answers = await this.send(request, steps, timeoutMs);
    const failedWatch = request.form === 'watch' ? answers.find(({ outcome }) => outcome !== 'applied') : undefined;
    // If WATCH or its read failed, close the connection. Otherwise a later transaction on it could inherit the watched
    // keys.
    if (failedWatch !== undefined) this.close();
    const answer = failedWatch ?? answers.at(-1) ?? SILENT;
    if (steps.at(-1)?.args[0] === 'EXEC') this.#options.probe.reached(`exec: ${answer.code ?? answer.outcome}`);
    return answer.outcome !== 'applied' || mayServeRequestWithoutLeader(request)
      ? answer
      : { isLeaderless: false, ...answer };
  }

  /**
   * Sends the commands in `steps`. If `where` needs a different database or consistency level, first switches the
   * connection to it.
   */
  send(
    where: Pick<SimRequest, 'db' | 'level'>,
    steps: readonly RespCommand[],
    timeoutMs: number = COMMAND_TIMEOUT_MS,
  ): Promise<RequestResult[]> {
    this.#timeoutMs = timeoutMs;
    for (const [at, step] of connectionSetupCommandsFor(where).entries()) {
      // Send SELECT or TORC.LEVEL if the connection's database or consistency level has to change. Ignore the reply,
      // because these commands take effect even if a failover turns their reply into an error.
      if (this.#setup[at] !== step.args.join()) void this.#send(step);
      this.#setup[at] = step.args.join();
    }
    const answers = Promise.all(steps.map((step) => this.#send(step)));
    return this.#options.slack?.during(answers) ?? answers;
  }

  close(): void {
    this.#socket.destroy();
    this.#timer?.cancel();
    for (const { resolve } of this.#pending.splice(0)) resolve(SILENT);
  }

  #send(step: RespCommand): Promise<RequestResult> {
    const { clock, server } = this.#options;
    if (this.#unsent.push(encodeRespCommand(step.args)) === 1)
      clock.setTimer(0, () => server?.deliver(this.#socket, Buffer.concat(this.#unsent.splice(0)), this.#timeoutMs));
    if (this.#pending.length === 0) this.#awaitReply();
    return new Promise((resolve) => void this.#pending.push({ step, resolve }));
  }

  #receive(bytes: Uint8Array): void {
    this.#decoder.push(bytes);
    for (let reply = this.#decoder.next(); reply !== undefined; reply = this.#decoder.next()) {
      const step = this.#pending[0]?.step;
      const answer = step && (interpretReply(step, reply) ?? this.#rejectionByLongScript(reply));
      if (answer === undefined) return this.#fail(`got the reply ${inspect(reply)}`);
      this.#pending.shift()?.resolve(answer);
    }
    this.#timer?.cancel();
    if (this.#pending.length > 0) this.#awaitReply();
  }

  #rejectionByLongScript(reply: Reply): RequestResult | undefined {
    const isBusy = reply instanceof ErrorReply && causeOfError(reply).text === SCRIPT_BUSY_ERROR;
    return isBusy && this.#options.isCpuSlow?.() ? { outcome: 'rejected', values: [], code: 'BUSY' } : undefined;
  }

  #awaitReply(waitedMs = 0): void {
    const { clock } = this.#options;
    const waitMs = this.#timeoutMs + REPLY_WAIT_AFTER_DEADLINE_MS;
    this.#timer = clock.scheduler.at(clock.monotonicMs() + waitMs, () => {
      if (!this.isOpen) this.close();
      else if (waitedMs < OVERDUE_MS) this.#awaitReply(waitedMs + waitMs);
      else this.#fail('got no reply');
    });
  }

  #fail(what: string): void {
    const command = this.#pending[0]?.step.args.join(' ') ?? 'no command';
    this.#options.reportViolation(`replies do not match commands: [${command}] ${what}`);
    this.close();
  }
}
