/**
 * A transaction in the queues of its keys. It runs when it has its turn, and then starts a `CommitGroup`, or earlier
 * when the group of the transactions before it invites it. It keeps its place until it ends, so that after a conflict
 * it still precedes the later ones.
 *
 * A group that fails wastes the runs of its members. Groups therefore grow after a commit, and are sized anew after a
 * failure.
 */
import type { CallOptions } from '../../call.ts';
import { Deadline } from '../../deadline.ts';
import type { QueuePlace } from '../../key-queues.ts';
import type { Retries } from '../../retries.ts';
import { waitInQueues } from '../../store-calls.ts';
import type { StoreBackend } from '../store-backend.ts';
import { Attempt, type Predictor } from './attempt.ts';
import { type Candidate, CommitGroup, MAX_GROUP_MEMBERS, type Verdict } from './commit-group.ts';
import type { Commit } from './scripts.ts';

const FIRST_GROUP_MEMBERS = 4;
const GROWTH_FACTOR = 4;
/** After a conflict, the next group has at most this fraction of the queued transactions. */
const CONTENDED_SHARE = 1 / 12;

/** The state of one attempt. */
interface Run {
  readonly place: QueuePlace<object>;
  readonly isInvited: boolean;
  group: CommitGroup;
  verdict?: Verdict;
}

export class QueuedTransaction implements Candidate {
  readonly options: CallOptions;
  lastRun: Commit;
  hasDirectCalls: boolean;
  readonly #store: StoreBackend;
  readonly #retries: Retries;
  readonly #names: readonly string[];
  /** The limit on the members of a group that this transaction starts. */
  #maxMembers = FIRST_GROUP_MEMBERS;
  #conflictCount = 0;
  /** Set while the transaction waits to run. */
  #onInvited: ((group: CommitGroup) => void) | undefined;

  constructor(store: StoreBackend, retries: Retries, options: CallOptions, first: Attempt) {
    this.lastRun = first.draft;
    this.hasDirectCalls = first.hasDirectCalls;
    this.#store = store;
    this.#retries = retries;
    this.options = options;
    this.#names = first.draft.keyNames().read;
  }

  untilCommitted<T>(work: (attempt: Attempt) => T | Promise<T>): Promise<T> {
    const { deadline } = this.#retries;
    // No attempt starts after the deadline, even if the keys are free.
    deadline.callOptions();
    return this.#store.calls.inQueues(this.#names, deadline, this, async (place) => {
      for (;;) {
        const inviter = await this.#turnOrInvitation(place);
        const run: Run = { place, isInvited: inviter !== undefined, group: inviter ?? this.#startGroup(place) };
        const own = new Deadline(this.#store.calls, this.options);
        const predict: Predictor | undefined = inviter && ((command, fetch) => inviter.predict(command, own, fetch));
        const attempt = new Attempt(this.#store, own, this.options, predict);
        try {
          const outcome = await attempt.run(() => work(attempt));
          this.lastRun = attempt.draft;
          this.hasDirectCalls ||= attempt.hasDirectCalls;
          const committed = await attempt.commit(outcome, (commit) => this.#commit(run, commit, attempt));
          if (committed !== undefined) return committed.result;
        } finally {
          run.group.close();
        }
        if (run.verdict === 'conflict') await this.#retries.pause(this.#names, (this.#conflictCount += 1));
        // There is nothing to wait for. The call only throws `timed-out` if the deadline has passed.
        else if (place.hasTurn()) await waitInQueues(this.#names, deadline, Promise.resolve());
      }
    });
  }

  invite(group: CommitGroup): boolean {
    const onInvited = this.#onInvited;
    this.#onInvited = undefined;
    onInvited?.(group);
    return onInvited !== undefined;
  }

  async #turnOrInvitation(place: QueuePlace<object>): Promise<CommitGroup | undefined> {
    if (place.hasTurn()) return undefined;
    const { promise, resolve } = Promise.withResolvers<CommitGroup | undefined>();
    this.#onInvited = resolve;
    void place.turn?.then(() => resolve(undefined));
    try {
      return await waitInQueues(this.#names, this.#retries.deadline, promise);
    } finally {
      this.#onInvited = undefined;
    }
  }

  #startGroup(place: QueuePlace<object>): CommitGroup {
    const maxFollowers = Math.min(this.#maxMembers, MAX_GROUP_MEMBERS) - 1;
    const followers: QueuedTransaction[] = [];
    for (const owner of place.followers()) {
      if (followers.length === maxFollowers || !(owner instanceof QueuedTransaction)) break;
      followers.push(owner);
    }
    return new CommitGroup(this.#store.calls, this, followers);
  }

  async #commit(run: Run, commit: Commit, attempt: Attempt): Promise<boolean> {
    // Calls without `tx` do not see the group's uncommitted writes, so this run may be inconsistent. Discard it.
    if (run.isInvited && attempt.hasDirectCalls) return false;
    let deadline = attempt.deadline();
    if (!run.group.accepts(commit)) {
      run.group.close();
      const { turn, hasTurn } = run.place;
      if (turn !== undefined && !hasTurn()) {
        await waitInQueues(this.#names, this.#retries.deadline, turn);
        // Restart the timeout, so that the time in the queue does not count against the commit.
        deadline = new Deadline(this.#store.calls, this.options);
      }
      if (run.group.hasFailed) return false;
      run.group = this.#startGroup(run.place);
    }
    const { group } = run;
    run.verdict = await group.add(commit, attempt.draft, deadline);
    if (run.verdict === 'committed') {
      // Renew the queue's deadlines now, because uncommitted members check theirs before this call returns.
      this.#retries.deadline.recordSuccess();
      if (!group.hasFailed) this.#sizeNextGroup(run);
      return true;
    }
    const queueLength = Math.max(1, ...this.#names.map((name) => this.#store.calls.queues.lengthOf(name)));
    // A dropped transaction retries alone, because a group's error does not show which member caused it.
    this.#maxMembers = run.verdict === 'dropped' ? 1 : Math.ceil(queueLength * CONTENDED_SHARE);
    return false;
  }

  #sizeNextGroup({ group, place }: Run): void {
    const maxMembers = Math.max(1, group.memberCount) * (this.#conflictCount === 0 ? GROWTH_FACTOR : 1);
    for (const next of place.nextOwners()) if (next instanceof QueuedTransaction) next.#maxMembers = maxMembers;
  }
}
