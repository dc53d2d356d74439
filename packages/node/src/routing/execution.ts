/**
 * Runs commands at the leader of their partition, and answers them when the protocol allows it.
 *
 * 1. A command runs within one turn, and all its changes form one entry.
 * 2. A retried command runs only if its request id is new here, so it takes effect once across failovers. A small reply
 *    is replicated with its changes, and is returned again.
 * 3. A command does not begin after its deadline, or if it was sent before this node began to lead: its sender may have
 *    retried it elsewhere.
 * 4. A command that finds an expired value deletes it, and is answered when that is committed. So the value stays gone
 *    under the next leader's clock.
 */
import type { ChangeRange } from '@torc/cluster/replication/changes';
import { requestIdText } from '@torc/cluster/replication/request-log';
import type { Leadership } from '@torc/cluster/leadership';
import type { RequestId } from '@torc/cluster/replication/messages';
import { isConfirmed, isMet, type Quorum } from '@torc/cluster/quorum/demand';
import { runAside } from '@torc/storage/run-aside';
import type { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '../node-parts.ts';
import type { EngineCopies } from '../replication/engine-copies.ts';
import type { AppendBatches } from '../replication/append-batches.ts';
import { type CommandResult, type CommandRunner, isCopyCount } from '../request.ts';
import type { CommandEnd, SentCommand } from './command-codec.ts';
import type { Routes } from './routes.ts';
import { SerialMap } from './serial-map.ts';

/** A request at the leader, from a peer or from this node's own clients. */
export interface ForwardedRequest {
  readonly command: SentCommand;
  readonly id: RequestId;
  /** A time that this node's monotonic clock had passed when the command was sent. */
  readonly sentMs: number;
  /** Called once, unless the node goes down or the sender's time is up. */
  onEnd(command: SentCommand, end: CommandEnd): void;
}

export interface ExecutionParts {
  readonly node: NodeParts;
  readonly copies: Pick<EngineCopies, 'batch' | 'begin' | 'written'>;
  readonly appends: AppendBatches;
  readonly routes: Pick<Routes, 'demandOf' | 'hasMajority' | 'isReachable'>;
  runner(): CommandRunner;
  /** `undefined` between a rollback and the next restart. Nothing runs here then. */
  leadership(): Leadership | undefined;
  /** The turn of the protocol is to end with that of the event loop. */
  wake(): void;
}

export type ExpireOutcome = 'done' | 'not-leader' | 'refused';

interface Waiting {
  readonly request: ForwardedRequest;
  readonly end: CommandEnd;
  /** The append that has its changes. */
  readonly number: number | undefined;
  readonly heldBy: CommandResult['heldBy'];
  /** Until when it waits for more than a majority. `ForwardedRequest.sentMs` would not do: it falls behind on an idle link. */
  untilMs?: number;
}

const NO_BYTES = new Uint8Array(0);
const NONE: readonly Quorum[] = [];
const BARRIER: CommandResult = { reply: NO_BYTES, pendingBatch: 0, isForeseen: false };

export function endWithout(what: CommandEnd['what'], leader = 0): CommandEnd {
  return { what, reply: NO_BYTES, leader };
}

export class Execution {
  readonly #parts: ExecutionParts;
  /** By the token that the protocol gives back. */
  readonly #waiting = new SerialMap<Waiting>();
  /** Committed, and not yet on as many disks as their levels ask for. */
  #beyond: Waiting[] = [];
  /** By partition that is led here. */
  readonly #servedSinceMs = new Map<number, number>();
  /** Commands whose keys are being loaded, by request id. A later attempt replaces an earlier one. */
  readonly #loading = new Map<string, ForwardedRequest>();
  #tokens = 0;

  constructor(parts: ExecutionParts) {
    this.#parts = parts;
  }

  get servesAny(): boolean {
    return this.#servedSinceMs.size > 0;
  }

  /** This node begins to lead a partition. */
  serves(partition: number, nowMs: number): void {
    this.#servedSinceMs.set(partition, Math.floor(nowMs));
  }

  /** This node leads a partition no more. */
  steppedDown(partition: number): void {
    this.#servedSinceMs.delete(partition);
  }

  execute(request: ForwardedRequest, nowMs: number): void {
    const { command, sentMs } = request;
    const { partition } = command;
    const leadership = this.#parts.leadership();
    if (this.#loading.size > 0) this.#loading.delete(requestIdText(request.id));
    const sinceMs = this.#servedSinceMs.get(partition) ?? Number.POSITIVE_INFINITY;
    const isInTime = sentMs >= sinceMs && nowMs <= sentMs + command.withinMs;
    if (leadership?.canRun(partition) !== true || !isInTime || !this.#parts.routes.hasMajority(partition)) {
      return request.onEnd(request.command, endWithout('elsewhere', leadership?.leaderOf(partition)));
    }
    if (isCopyCount(command)) return this.#countCopies(leadership, request, nowMs);
    if (command.writes && command.isAgain && !this.#isNew(leadership, request)) return;
    for (const quorum of this.#beyondOf(command)) {
      const level = leadership.replicasWith(partition, 0).filter((node) => this.#parts.routes.isReachable(node));
      if (!isMet(quorum, level)) return request.onEnd(request.command, endWithout('short'));
    }
    this.#run(leadership, request);
  }

  /** Deletes the key's values that have expired at `cutoffMs`, for the background sweep. No commit is awaited. */
  expire(partition: number, key: EngineKey, cutoffMs: number): ExpireOutcome {
    const leadership = this.#parts.leadership();
    if (leadership?.canRun(partition) !== true || !this.#parts.routes.hasMajority(partition)) return 'not-leader';
    this.#parts.wake();
    return this.#expire(leadership, partition, key, cutoffMs) === false ? 'refused' : 'done';
  }

  /** The append that this command waited for is on the disks of a majority. */
  committed(token: number): void {
    const waiting = this.#waiting.take(token);
    if (waiting !== undefined) this.#answer(waiting);
  }

  /** More followers may have acknowledged. */
  endTurn(nowMs: number): void {
    if (this.#beyond.length === 0) return;
    const beyond = this.#beyond;
    this.#beyond = [];
    for (const waiting of beyond) {
      waiting.untilMs ??= nowMs + waiting.request.command.withinMs;
      if (nowMs <= waiting.untilMs) this.#answer(waiting);
    }
  }

  /** This node stopped leading before the command was committed. */
  left(token: number): void {
    const request = this.#waiting.take(token)?.request;
    request?.onEnd(request.command, endWithout('left'));
  }

  /** All that waits goes to the next leader. */
  leaveAll(): void {
    this.#servedSinceMs.clear();
    this.#waiting.forEach((_, token) => this.left(token));
  }

  /** Partitions have other numbers from now on: commands that have not begun go back to their senders. */
  onSplit(): void {
    const loading = [...this.#loading.values()];
    this.#loading.clear();
    for (const request of loading) request.onEnd(request.command, endWithout('elsewhere'));
  }

  #run(leadership: Leadership, request: ForwardedRequest): void {
    const { copies, appends, node } = this.#parts;
    const { body, firstSent, level, partition } = request.command;
    const { clock } = node.ports;
    copies.begin(firstSent);
    const result = body.length === 0 ? BARRIER : this.#parts.runner().run(body);
    const { expired } = node.recordStore.running;
    const changes = copies.written();
    if (result instanceof Promise) return this.#executeAfter(result, request);
    const { heldBy, reply } = result;
    const end: CommandEnd = { what: 'answered', reply, leader: 0 };
    if (changes === undefined) {
      // It met a damaged block: the next leader answers.
      if (!leadership.canRun(partition)) return request.onEnd(request.command, endWithout('elsewhere'));
      const seen = Math.max(appends.appendOf(result.pendingBatch), this.#bury(leadership, partition, expired));
      const token = this.#token({ request, end, number: undefined, heldBy });
      return leadership.whenRead(partition, seen, token, isConfirmed(level), clock.monotonicMs());
    }
    const written = leadership.wrote(partition, changes, request.id, result.isForeseen ? undefined : reply);
    appends.wrote(copies.batch, written);
    const number = Math.max(written, this.#bury(leadership, partition, expired));
    leadership.whenWritten(partition, number, this.#token({ request, end, number, heldBy }));
  }

  /** Waits here even if too few followers are caught up: held at its sender, it would delay the commands behind it. */
  #countCopies(leadership: Leadership, request: ForwardedRequest, nowMs: number): void {
    const { partition } = request.command;
    const number = leadership.lastAppendOf(partition);
    const heldBy = (nodes: readonly number[]): Uint8Array => Uint8Array.of(nodes.length);
    const token = this.#token({ request, end: endWithout('answered'), number, heldBy });
    leadership.whenRead(partition, number, token, false, nowMs);
  }

  /** Deletes the expired values that a command found. Answers the append that has that; 0: none. */
  #bury(leadership: Leadership, partition: number, expired: readonly EngineKey[] = []): number {
    const { clock, engine } = this.#parts.node;
    let number = 0;
    // Reads go on where there is no room even for deletes.
    for (const key of expired) {
      number = engine.withLoaded(() => this.#expire(leadership, partition, key, clock.wallMs())) || number;
    }
    return number;
  }

  /** Returns the append that has the tombstone, 0 when nothing has expired, or false when the engine refused. */
  #expire(leadership: Leadership, partition: number, key: EngineKey, cutoffMs: number): number | false {
    const { copies, appends, node } = this.#parts;
    let isAccepted: boolean;
    let changes: ChangeRange | undefined;
    copies.begin();
    try {
      isAccepted = node.expirer.expire(key, cutoffMs);
    } finally {
      changes = copies.written();
    }
    if (changes === undefined) return isAccepted && 0;
    const number = leadership.wrote(partition, changes);
    appends.wrote(copies.batch, number);
    return number;
  }

  #executeAfter(loaded: Promise<void>, request: ForwardedRequest): void {
    const { clock } = this.#parts.node.ports;
    const id = requestIdText(request.id);
    this.#loading.set(id, request);
    const execute = (): void => {
      if (this.#loading.get(id) !== request) return;
      this.execute(request, clock.monotonicMs());
      this.#parts.wake();
    };
    void runAside(clock, loaded.then(execute));
  }

  #answer(waiting: Waiting): void {
    const { request, end, heldBy, number } = waiting;
    const { partition } = request.command;
    const beyond = number === undefined ? NONE : this.#beyondOf(request.command);
    if (heldBy === undefined && beyond.length === 0) return request.onEnd(request.command, end);
    const nodes = this.#parts.leadership()?.replicasWith(partition, number) ?? [];
    // The next leader leads already: it can tell which disks have the write.
    if (nodes.length === 0) return request.onEnd(request.command, beyond.length === 0 ? end : endWithout('left'));
    if (!beyond.every((quorum) => isMet(quorum, nodes))) this.#beyond.push(waiting);
    else request.onEnd(request.command, heldBy === undefined ? end : { ...end, reply: heldBy(nodes) });
  }

  #beyondOf(command: SentCommand): readonly Quorum[] {
    const { level, partition, writes } = command;
    if (level === 'quorum' || !(writes || isCopyCount(command))) return NONE;
    const demand = this.#parts.routes.demandOf(partition, level);
    return 'impossible' in demand ? NONE : demand.beyond;
  }

  /** False: it has run, or nobody can tell, and is answered so. */
  #isNew(leadership: Leadership, request: ForwardedRequest): boolean {
    const { firstSent, partition } = request.command;
    const { was, number, reply } = leadership.earlier(partition, request.id, firstSent);
    if (was === 'new') return true;
    const end: CommandEnd = reply.length === 0 ? endWithout('done') : { what: 'answered', reply, leader: 0 };
    if (was === 'done')
      leadership.whenWritten(partition, number, this.#token({ request, end, number, heldBy: undefined }));
    else request.onEnd(request.command, endWithout('unknown'));
    return false;
  }

  #token(waiting: Waiting): number {
    this.#tokens += 1;
    this.#waiting.add(this.#tokens, waiting);
    return this.#tokens;
  }
}
