/** The call log of a run: every client request with its reply. It is the input of the checkers. */
import type { HistoryMoment } from '../checkers/history.ts';
import { formatDbAndKey } from './buckets.ts';
import type { ClusterWorld } from './cluster-world.ts';
import type { RequestResult, SimRequest } from './requests.ts';
import type { SimConnection } from './sim-connection.ts';
import type { SimMember } from './sim-member.ts';

export interface ClientRequest extends SimRequest {
  readonly client: string;
  /**
   * How the key is used, which determines its checker. `register` and `counter` keys are accessed only at strong
   * consistency levels, and `mixed` keys at any level.
   */
  readonly use: 'register' | 'counter' | 'mixed';
  /** The reply to the read that supplied this write's causal context. */
  readonly saw?: RequestResult | undefined;
  /**
   * The id of the pipeline that this request was sent in, if any. Requests sent together on one connection have the
   * same id.
   */
  readonly pipeline?: string | undefined;
}

export interface CallInterval {
  readonly invoked: HistoryMoment;
  readonly replied: HistoryMoment;
}

export interface CompletedCall extends ClientRequest, CallInterval {
  /**
   * `node` is the node that received the request, and `dc` is that node's data centre. `isAtReplica` says whether the
   * node had a complete replica of the key's partition.
   */
  readonly node: string;
  readonly dc: string;
  readonly isAtReplica: boolean;
  /** The time since which the key's replicas have been unchanged, or undefined if they were moving during the call. */
  readonly placedMs?: number | undefined;
  readonly answer: RequestResult;
}

export type OperationCounts = Readonly<Record<'writes' | 'reads' | RequestResult['outcome'], number>>;

/** The client that reads every key after the ring has healed. */
export const FINAL_READ_CLIENT_NAME = 'last';

export class CallLog {
  /** All completed calls, ordered by reply time. */
  readonly calls: CompletedCall[] = [];
  readonly #world: ClusterWorld;
  #sequence = 0;

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  async ask(
    at: SimMember,
    intent: ClientRequest,
    timeoutMs?: number,
    connection?: SimConnection,
  ): Promise<CompletedCall> {
    const invoked = this.now();
    const hadCopy = at.hasReplica(intent);
    const before = this.#world.placements.settledSinceMs(intent);
    const answer = await (connection ?? at).ask(intent, timeoutMs);
    const isAtReplica = hadCopy && at.hasReplica(intent);
    const placedMs = this.#world.placements.settledSinceMs(intent) === before ? before : undefined;
    const call = { ...intent, node: at.id, dc: at.dc, isAtReplica, placedMs, invoked, replied: this.now(), answer };
    this.calls.push(call);
    this.#world.trace.note(() => `${formatDbAndKey(call)} ${describeCall(call)}`);
    return call;
  }

  now(): HistoryMoment {
    this.#sequence += 1;
    return { atMs: this.#world.scheduler.nowMs(), sequence: this.#sequence };
  }

  byKey(): ReadonlyMap<string, readonly CompletedCall[]> {
    return Map.groupBy(this.calls, formatDbAndKey);
  }

  counts(): OperationCounts {
    const counts = { writes: 0, reads: 0, applied: 0, rejected: 0, unknown: 0, silent: 0 };
    for (const { kind, answer } of this.calls.filter(({ client }) => client !== FINAL_READ_CLIENT_NAME)) {
      counts[kind === 'read' ? 'reads' : 'writes'] += 1;
      counts[answer.outcome] += 1;
    }
    return counts;
  }

  /** Returns the keys that two clients wrote concurrently. */
  contended(): readonly string[] {
    return [...this.byKey()].flatMap(([name, calls]) => {
      const writes = calls.filter(({ kind }) => kind !== 'read');
      return writes.some((write, at) => at > 0 && !happensBefore(writes[at - 1] as CompletedCall, write)) ? [name] : [];
    });
  }
}

/** Whether the first call completed before the second was invoked. */
export function completedBeforeOtherCallStarted(first: CallInterval, second: CallInterval): boolean {
  return first.replied.sequence < second.invoked.sequence;
}

/**
 * Whether `second` is ordered after `first`, given two calls on the same key. That is the case if `first` completed
 * before `second` began, or if `first` was sent earlier in the same pipeline, since a pipeline sees its own writes.
 */
export function happensBefore(first: CompletedCall, second: CompletedCall): boolean {
  if (first.pipeline === undefined || first.pipeline !== second.pipeline)
    return completedBeforeOtherCallStarted(first, second);
  return first.invoked.sequence < second.invoked.sequence;
}

/** Whether the reply says that a leader served the call. */
export function wasServedByLeader({ answer }: CompletedCall): boolean {
  return answer.outcome === 'applied' && answer.isLeaderless === false;
}

export function describeCall(call: CompletedCall): string {
  const { client, node, kind, form, value, level, saw, answer, invoked, replied } = call;
  const asked = [client, 'at', node, form, kind, value, saw && `over (${saw.values.join()})`, level];
  const answered = [answer.outcome, answer.isLeaderless && 'without a leader', answer.code, answer.values.join()];
  const time = `${invoked.atMs.toFixed(1)} to ${replied.atMs.toFixed(1)} ms`;
  return `[${[...asked, '->', ...answered].filter(Boolean).join(' ')}, ${time}]`;
}
