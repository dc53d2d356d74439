/** A request of one of this node's clients, from its arrival until its outcome. */
import type { RequestId } from '@torc/cluster/replication/messages';
import type { Demand } from '@torc/cluster/quorum/demand';
import type { WeakCommand } from '../hints/weak-command.ts';
import type { RoutedRequest, RequestOutcome } from '../request.ts';
import { Deadline } from '../time/deadlines.ts';

type Head = Pick<
  PendingRequest,
  'command' | 'partition' | 'id' | 'demand' | 'receivedMs' | 'deadlineMs' | 'afterHint' | 'onEnd'
>;

export class PendingRequest extends Deadline {
  readonly command: RoutedRequest;
  /** Changes when partitions split. */
  partition: number;
  readonly id: RequestId;
  readonly demand: Demand;
  /** By `Silence.awakeMs`. */
  readonly receivedMs: number;
  readonly deadlineMs: number;
  /** The request is sent after this node's hints up to this serial. */
  readonly afterHint: number;
  readonly onEnd: (outcome: RequestOutcome) => void;
  /** The node that has it; undefined: it is held here, or served beside the leader. */
  at: number | undefined;
  /** When it came, or was sent last, by `Silence.awakeMs`. */
  sentMs: number;
  /** This node's stamp when it was first sent to a leader that may have run it. */
  firstSent = 0;
  /** The deadline for the current recipient to begin the command. */
  beginByMs = 0;
  /** The latest such deadline of earlier recipients that never answered. */
  strayUntilMs = 0;
  attempt = 0;
  /** A leader may have run it. */
  isAgain = false;
  /** Until it turns out that only a leader can run it. */
  mayBeWeak: boolean;
  weak: WeakCommand | undefined;
  isOver = false;
  readonly #onExpired: (request: PendingRequest) => void;

  constructor(head: Head, onExpired: (request: PendingRequest) => void) {
    super();
    this.command = head.command;
    this.partition = head.partition;
    this.id = head.id;
    this.demand = head.demand;
    this.receivedMs = head.receivedMs;
    this.deadlineMs = head.deadlineMs;
    this.afterHint = head.afterHint;
    this.onEnd = head.onEnd;
    this.sentMs = head.receivedMs;
    this.mayBeWeak = head.demand.weak !== undefined && head.command.body.length > 0;
    this.#onExpired = onExpired;
  }

  get mayHaveWritten(): boolean {
    return this.command.writes && (this.isAgain || this.at !== undefined || this.weak?.hasWritten === true);
  }

  expired(): void {
    this.#onExpired(this);
  }
}
