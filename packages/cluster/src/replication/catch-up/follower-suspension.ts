/**
 * Suspends followers that have no disk space for more records. A suspended follower knows its leader, and so does not
 * campaign, but it gets no records and counts towards no commit.
 *
 * 1. A follower that the partition needs is not suspended, unless it needs a full copy that cannot fit. Without a
 *    majority that has free space, the full replicas go on to commit deletes.
 * 2. To the follower, a suspension is a full copy that has begun but has no further pieces. Its replica stays as it
 *    was, with its log position.
 * 3. If the follower wants a rebuild, the leader *releases* the replica by beginning a copy in place. The follower may
 *    then delete its records. As for any copy in place, a majority must have all entries without this follower.
 */
import { assert } from '@torc/base/assert';
import { isCommitted } from '../leader/commits.ts';
import type { LeaderState } from '../leader/leader-state.ts';
import type { Leader } from '../leader/leader.ts';
import type { OutgoingStream } from '../leader/outgoing-stream.ts';
import { NO_COPY_FLAG, NO_ROOM_FLAG, WANTS_REBUILD_FLAG } from '../messages.ts';
import type { ReplicationProtocolContext } from '../protocol-context.ts';

const NOTHING = new Uint8Array(0);
const SMALL_CATCH_UP_BYTES = 1024 * 1024;

export class FollowerSuspension {
  readonly #context: ReplicationProtocolContext;
  readonly #leader: Leader;

  constructor(context: ReplicationProtocolContext, leader: Leader) {
    this.#context = context;
    this.#leader = leader;
  }

  /**
   * Whether the follower must get no records. While the partition takes only deletes, a follower that `isCurrent` keeps
   * following, because the deletes free its space too.
   */
  isDue(stream: OutgoingStream, state: LeaderState, isCurrent: boolean): boolean {
    if (!isCurrent && this.#context.hasCondition(stream.to, NO_COPY_FLAG)) return true;
    if (!this.#context.hasCondition(stream.to, NO_ROOM_FLAG) || !state.hasMajority) return false;
    const withRoom = this.#context.replicasWithRoom(state).filter((node) => node !== stream.to);
    return !isCurrent || withRoom.length >= state.replica.majority;
  }

  /** The size up to which the follower may be sent its missed changes in one message. */
  maxCatchUpBytes({ to }: OutgoingStream): number {
    const { messageBytes } = this.#context.options;
    return this.#context.hasCondition(to, NO_COPY_FLAG) ? Math.min(messageBytes, SMALL_CATCH_UP_BYTES) : messageBytes;
  }

  /** The follower must have answered a probe, so that it no longer follows the stream's log position. */
  suspend(stream: OutgoingStream, state: LeaderState): void {
    assert(
      state.group?.followers.includes(stream) !== true || this.#context.flaws.countsBeforeCatchUp,
      'I9: a suspended follower counts towards no commit',
    );
    this.#context.probe.reached('leader: a full follower is suspended');
    this.#beginEmptyCopy(stream, state, state.touched, false);
    this.#context.mayNeedSuspension = true;
  }

  /** Suspends, releases and resumes followers, after a node's condition or a partition's followers have changed. */
  tick(): void {
    if (!this.#context.mayNeedSuspension) return;
    this.#context.mayNeedSuspension = false;
    for (const { role } of this.#context.replicas.values()) {
      if (role.kind === 'leader') for (const stream of role.state.streams) this.#review(stream, role.state);
    }
  }

  #review(stream: OutgoingStream, state: LeaderState): void {
    const progress = stream.progressOf(state.partition);
    if (progress?.phase !== 'suspended') {
      const isCopying = progress?.phase === 'sending-pieces' || progress?.phase === 'sending-tables';
      if ((isCopying || progress?.phase === 'replicating') && this.isDue(stream, state, !isCopying))
        this.#leader.restartCatchUp(stream, state);
      return;
    }
    if (!this.isDue(stream, state, false)) return this.#leader.restartCatchUp(stream, state);
    if (progress.isReleased || !state.hasMajority || !this.#context.hasCondition(stream.to, WANTS_REBUILD_FLAG)) return;
    if (isCommitted(state, progress.touched)) this.#beginEmptyCopy(stream, state, progress.touched, true);
    else this.#context.mayNeedSuspension = true;
  }

  #beginEmptyCopy(stream: OutgoingStream, { partition, term }: LeaderState, touched: number, inPlace: boolean): void {
    stream.addPiece({ partition, term, changes: NOTHING, isFirst: true, inPlace });
    const number = this.#leader.openAppend();
    stream.setProgress(partition, { phase: 'suspended', number, touched, isReleased: inPlace });
  }
}
