/**
 * Owns the waiting commands (`../scheduling`) that were forwarded to this leader, and keeps their senders informed.
 *
 * 1. A request id has at most one waiting command. A retry takes it over, with its place in the queues and its results.
 * 2. A command whose attempt can no longer start after its wait is returned to the sender, and waits for the retry.
 * 3. A command has one deadline, which is renewed while the sender can be reached. After it, the command is cancelled.
 */
import { assert } from '@torc/base/assert';
import type { RequestId } from '@torc/cluster/replication/messages';
import { requestIdText } from '@torc/cluster/replication/request-log';
import type { NodeParts } from '@torc/node/node-parts';
import type { WaitingCommand } from '@torc/node/scheduling/waiting-command';
import type { WithdrawalScope } from './command-codec.ts';
import type { ForwardedRequest } from './forwarded-request.ts';

/** The interval between reports. It is below the time after which a silent leader is suspected. */
const REPORT_MS = 100;

/** After a report, a command that cannot become a hint may still start for this long. */
const START_WITHIN_MS = 2000;

/** Maximum wait for a retry, which never arrives if its sender has failed or given up. */
const RETRY_TIMEOUT_MS = 1000;

export interface SuspendedRequestsDeps {
  readonly node: Pick<NodeParts, 'keyLocks' | 'ports' | 'recordStore' | 'scheduler'>;
  isReachable(node: number): boolean;
  isHintable(body: Uint8Array): boolean;
  /** Whether this node leads the request's partition, but would return this attempt to its sender. */
  needsRetry(request: ForwardedRequest, nowMs: number): boolean;
  start(request: ForwardedRequest, nowMs: number): void;
}

interface Suspension {
  /** The latest attempt. */
  request: ForwardedRequest;
  readonly command: WaitingCommand;
}

export class SuspendedRequests {
  readonly #deps: SuspendedRequestsDeps;
  readonly #byId = new Map<string, Suspension>();
  #isTickSet = false;

  constructor(deps: SuspendedRequestsDeps) {
    this.#deps = deps;
  }

  /** Starts the request again when the wait of its command ends. */
  add(request: ForwardedRequest, command: WaitingCommand): void {
    const id = requestIdText(request);
    const suspension = { request, command };
    this.#byId.get(id)?.command.cancel();
    this.#byId.set(id, suspension);
    request.waiting = command;
    request.progress = 'paused';
    request.deadlineMs ||= this.#nowMs + START_WITHIN_MS;
    const { reason } = command;
    command.onResume = () => {
      this.#resume(id, suspension);
      if (reason === 'new-lock' && command.reason === 'sender') this.#returnLateLockWaiters();
    };
    this.#scheduleTick();
  }

  /** Lets a retry take over the command of an earlier attempt. Returns false if there is none. */
  takeOver(retry: ForwardedRequest): boolean {
    const suspension = this.#byId.size === 0 ? undefined : this.#byId.get(requestIdText(retry));
    if (suspension?.command.reason === undefined) return false;
    retry.body = suspension.request.body;
    retry.waiting = suspension.command;
    retry.deadlineMs = this.#nowMs + START_WITHIN_MS;
    suspension.request = retry;
    if (suspension.command.reason === 'sender') suspension.command.resume();
    else retry.progress = 'paused';
    return true;
  }

  /** Reports a request now, which extends the time within which it may start. */
  extend(id: RequestId): void {
    const suspension = this.#byId.get(requestIdText(id));
    if (suspension !== undefined) this.#report(suspension.request, this.#nowMs);
  }

  /** Cancels a request's command at its sender's request, if it has one that the scope covers. */
  withdraw(requestId: RequestId, scope: WithdrawalScope): void {
    const id = requestIdText(requestId);
    const { request, command } = this.#byId.get(id) ?? {};
    if (request === undefined || command === undefined) return;
    if (!(scope === 'queued' ? command.isQueued : command.isCancellable)) return;
    const wasReturned = command.reason === 'sender';
    this.#byId.delete(id);
    command.cancel();
    if (!wasReturned) request.end('withdrawn');
  }

  /**
   * Call when a sender's connection has closed. Its clients may be gone, and otherwise it sends their commands again.
   */
  onSenderLeft(sender: number): void {
    for (const { request } of this.#byId.values()) if (request.node === sender) this.withdraw(request, 'queued');
  }

  /** Cancels the commands in the selected partitions, and returns them to their senders. */
  returnAll(isSelected: (partition: number) => boolean): void {
    this.#cancelAll(({ partition }) => isSelected(partition), 'elsewhere');
  }

  get #nowMs(): number {
    return this.#deps.node.ports.clock.monotonicMs();
  }

  #resume(id: string, suspension: Suspension): void {
    assert(this.#byId.get(id) === suspension, 'a withdrawn command does not resume');
    const { request, command } = suspension;
    const nowMs = this.#nowMs;
    if (this.#deps.needsRetry(request, nowMs)) {
      request.deadlineMs = nowMs + RETRY_TIMEOUT_MS;
      command.hasPrecedence &&= request.mayBecomeHint === true;
      command.wait({ reason: 'sender', next: command.step });
    } else this.#byId.delete(id);
    this.#deps.start(request, nowMs);
    // The request may have ended without using the result of its long run.
    if (command.reason === undefined) command.cancel();
  }

  /** New locks wait for each retry. If these were returned one by one, their round trips or timeouts would add up. */
  #returnLateLockWaiters(): void {
    const nowMs = this.#nowMs;
    const late = [...this.#byId].filter(([, { request }]) => request.isLate(nowMs));
    for (const [id, suspension] of late) {
      if (suspension.command.reason !== 'new-lock') continue;
      // The command keeps its arrival number, and so its place in the queue.
      suspension.command.cancel();
      this.#resume(id, suspension);
    }
  }

  #scheduleTick(): void {
    if (this.#isTickSet || this.#byId.size === 0) return;
    this.#isTickSet = true;
    // Discard disk waits that finished earlier. The next tick would otherwise count them as progress.
    this.#deps.node.scheduler.takeOldestLoaded();
    this.#deps.node.ports.clock.setTimer(REPORT_MS, () => {
      this.#isTickSet = false;
      this.#tick(this.#nowMs);
      this.#scheduleTick();
    });
  }

  #tick(nowMs: number): void {
    const oldestLoaded = this.#deps.node.scheduler.takeOldestLoaded();
    for (const { request, command } of this.#byId.values()) {
      // A command has no reason if its awaited work has failed.
      if (command.reason === undefined || command.reason === 'sender') continue;
      // A retry must join a flush that is still running, instead of starting another.
      if (this.#deps.isReachable(request.node) || !command.isCancellable) request.deadlineMs = nowMs + START_WITHIN_MS;
      if (this.#isReported(command, oldestLoaded)) this.#report(request, nowMs);
    }
    this.#cancelAll(({ deadlineMs }) => deadlineMs <= nowMs, 'left');
  }

  /**
   * A wait that a hung disk or an absent member could prolong is not reported, so the sender's timeouts apply. A wait
   * for the disk is reported only if an earlier one has just finished, which can happen only finitely often.
   */
  #isReported({ reason, waitNumber }: WaitingCommand, oldestLoaded: number): boolean {
    const { keyLocks, recordStore } = this.#deps.node;
    if (reason === 'preparation' || reason === 'transaction') return keyLocks.any || recordStore.slotLocks.any;
    return reason === 'disk' ? oldestLoaded < waitNumber : reason !== 'pause';
  }

  #report(request: ForwardedRequest, nowMs: number): void {
    request.reportRunning(request.waiting?.reason === 'disk');
    // A write that its sender may turn into a hint keeps its time limit, because the sender relies on that limit.
    request.mayBecomeHint ??= request.writes && request.role === 'command' && this.#deps.isHintable(request.body);
    if (!request.mayBecomeHint) request.withinMs = Math.max(request.withinMs, nowMs + START_WITHIN_MS - request.sentMs);
  }

  /** The results are sent last, because this node's own clients retry at once. */
  #cancelAll(isSelected: (request: ForwardedRequest) => boolean, result: 'elsewhere' | 'left'): void {
    const unanswered: ForwardedRequest[] = [];
    for (const [id, { request, command }] of this.#byId) {
      if (!isSelected(request)) continue;
      if (command.reason !== 'sender') unanswered.push(request);
      this.#byId.delete(id);
      command.cancel();
    }
    for (const request of unanswered) request.end(result);
  }
}
