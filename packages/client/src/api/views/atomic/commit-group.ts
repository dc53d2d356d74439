/**
 * Transactions that run one after another, each on the writes of those before it, and commit in one request.
 *
 * 1. The group only predicts replies. The script validates each transaction against the store, after the writes of the
 *    earlier ones, so a wrong prediction costs another run and nothing else.
 * 2. An error that means "nothing was written" is reported to no member, because any of them may have caused it.
 * 3. After an unknown outcome, exactly the members that write fail with `unknown`.
 * 4. Each member keeps its own deadline and signal. If one ends before the request is sent, its writes are not sent.
 * 5. A member that only reads is validated by a read-only script, or after a write whose commit the reply waits for.
 *    Any other script could give it a weaker guarantee than its read level.
 * 6. A function never waits for another run of an earlier member, which might need a lock that this function holds.
 */
import type { Timer } from '@torc/base/ports/clock';
import type { CallOptions, PendingCall } from '../../call.ts';
import type { Deadline } from '../../deadline.ts';
import { TorcError } from '../../errors.ts';
import type { ScriptValue } from '../../script-value.ts';
import type { StoreCalls } from '../../store-calls.ts';
import type { KeyCommand } from '../backend.ts';
import { commitAlone } from './attempt.ts';
import { type ChangedKey, type Draft, idOf, replyAfter } from './draft.ts';
import { accessOf, type Commit, commitResultOf, commitWords, firstKeyOf, hasKey, sizeBytesOf } from './scripts.ts';

/** The limits of this file are published in `docs/reference/limits.md`. */
export const MAX_GROUP_MEMBERS = 128;
const MAX_GROUP_BYTES = 256 * 1024;
/** The longest time for which a commit waits for the functions of later members. */
const MAX_DELAY_MS = 20;
/**
 * A member spends its timeout on other members: first `MAX_DELAY_MS` on their functions, and then on a script that may
 * lock hundreds of keys. A short timeout would expire during that commit, and turn a success into `unknown`.
 */
const MIN_TIMEOUT_MS = 500;

/** A transaction that waits in the queues of its keys. */
export interface Candidate {
  readonly options: CallOptions;
  /** Its last run, which probably read the same keys as its next one will. */
  readonly lastRun: Commit;
  /** Whether its function has called a store without its `tx`. It can then only be a group's first member. */
  readonly hasDirectCalls: boolean;
  /** Lets it run as the group's next member. Returns `false` if it no longer waits. */
  invite(group: CommitGroup): boolean;
}

/**
 * - `conflict`: it was the first member, and one of its reads has changed.
 * - `dropped`: it was not committed, possibly because of another member.
 */
export type Verdict = 'committed' | 'conflict' | 'dropped';

interface Member {
  readonly commit: Commit;
  readonly deadline: Deadline;
  readonly call: PendingCall;
  /** `alone`: the group has no other member, so the commit is an ordinary call, which reports its own errors. */
  readonly resolve: (verdict: Verdict | 'alone') => void;
  readonly reject: (error: unknown) => void;
}

export class CommitGroup {
  readonly #calls: StoreCalls;
  readonly #options: CallOptions;
  readonly #candidates: Candidate[] = [];
  readonly #members: Member[] = [];
  readonly #changes = new Map<string, ChangedKey>();
  /** Replies from before the changes, by `idOf`. A failed prefetch resolves to `undefined`. */
  readonly #stored = new Map<string, ScriptValue | Promise<ScriptValue | undefined>>();
  #sizeBytes = 0;
  #closeAtMs = Infinity;
  #timer: Timer | undefined;
  #isClosed = false;
  #hasFailed = false;
  /** Settles when the latest member has its verdict. */
  #lastVerdict: Promise<unknown> | undefined;
  #request: { readonly call: PendingCall; readonly controller: AbortController } | undefined;

  /** `first` must have its turn. `followers` are the transactions that may join, in their order. */
  constructor(calls: StoreCalls, first: Candidate, followers: Iterable<Candidate>) {
    this.#calls = calls;
    const { level } = first.options;
    this.#options = level === undefined ? {} : { level };
    const mayJoin = ({ options }: Candidate): boolean =>
      options.level === level && (options.timeoutMs ?? calls.timeoutMs) >= MIN_TIMEOUT_MS;
    if (!mayJoin(first)) return;
    let sizeBytes = 0;
    for (const follower of followers) {
      sizeBytes += sizeBytesOf(follower.lastRun);
      if (!mayJoin(follower) || follower.hasDirectCalls || sizeBytes > MAX_GROUP_BYTES) break;
      this.#candidates.push(follower);
    }
    if (this.#candidates.length > 0) this.#prefetch(first);
  }

  get memberCount(): number {
    return this.#members.length;
  }

  /** Whether a transaction of the group failed to commit. Later ones may have read writes that never happened. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** Returns the probable reply after the members' writes. If only the store can tell, they are committed first. */
  async predict(command: KeyCommand, deadline: Deadline, fetch: () => Promise<ScriptValue>): Promise<ScriptValue> {
    let reply: ScriptValue | undefined;
    try {
      reply = replyAfter(this.#changes, command);
    } catch (error) {
      if (!(error instanceof TorcError)) throw error;
      this.close();
      // Queue the deadline, so that it restarts when the group commits.
      deadline.takePosition();
      await Promise.allSettled([this.#lastVerdict]);
      return fetch();
    }
    if (reply === undefined) reply = await this.#stored.get(idOf(command));
    return reply === undefined ? fetch() : reply;
  }

  /** Whether the commit can join this group. Always true while the group is open and empty. */
  accepts(commit: Commit): boolean {
    const [first] = this.#members;
    if (this.#isClosed || first === undefined) return !this.#isClosed;
    const { writes } = first.commit;
    const fitsScript = writes.length === 0 ? commit.writes.length === 0 : writes.some(({ command }) => hasKey(command));
    if (!fitsScript) return false;
    return this.#sizeBytes + sizeBytesOf(commit) <= MAX_GROUP_BYTES;
  }

  /** Adds a commit that the group accepts, and lets the next candidate run. */
  add(commit: Commit, draft: Draft, deadline: Deadline): Promise<Verdict> {
    const commitOne = async (): Promise<Verdict> => {
      const isAlone = this.#members.length === 0 && this.#candidates.length === 0;
      const verdict = isAlone ? 'alone' : await this.#join(commit, draft, deadline);
      if (verdict !== 'alone') return verdict;
      if (await commitAlone(this.#calls, commit, deadline)) return 'committed';
      this.#hasFailed = true;
      return 'conflict';
    };
    return (this.#lastVerdict = commitOne());
  }

  /** Accepts no further members, and commits the present ones. May be called more than once. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#candidates.length = 0;
    const [first, second] = this.#members;
    if (first === undefined) return;
    if (second === undefined) first.resolve('alone');
    else this.#send(first.commit).catch((error: unknown) => this.#fail(error));
  }

  /** Reads the candidates' keys concurrently, because their functions would need a round trip each. */
  #prefetch(first: Candidate): void {
    const readByFirst = new Set(first.lastRun.reads.map(({ command }) => idOf(command)));
    for (const { command } of this.#candidates.flatMap(({ lastRun }) => lastRun.reads)) {
      const id = idOf(command);
      if (readByFirst.has(id) || this.#stored.has(id)) continue;
      const reply = this.#calls.send('current-read', command[1], command, this.#options);
      // After a failure the member reads again, and gets an error of its own.
      this.#stored.set(
        id,
        reply.catch(() => undefined),
      );
    }
  }

  #join(commit: Commit, draft: Draft, deadline: Deadline): Promise<Verdict | 'alone'> {
    deadline.takePosition();
    return this.#calls.run(deadline.callOptions(), commit.writes.length > 0, (call) => {
      const { promise, resolve, reject } = Promise.withResolvers<Verdict | 'alone'>();
      const member = { commit, deadline, call, resolve, reject };
      this.#members.push(member);
      call.whenInterrupted(() => this.#withdraw(member));
      this.#sizeBytes += sizeBytesOf(commit);
      for (const { command, reply } of commit.reads) this.#stored.set(idOf(command), reply);
      if (commit.writes.length > 0) draft.addChangesTo(this.#changes);
      this.#inviteNext();
      return promise;
    });
  }

  #inviteNext(): void {
    const { clock } = this.#calls;
    // Check the clock too, because the timer cannot fire while the functions run without I/O.
    const hasRoom = clock.monotonicMs() < this.#closeAtMs && this.#sizeBytes < MAX_GROUP_BYTES;
    if (!hasRoom || this.#candidates.shift()?.invite(this) !== true) return this.close();
    if (this.#timer !== undefined) return;
    // Commit after a delay at the latest: the next transaction's function may be slow, or may await an earlier one.
    this.#closeAtMs = clock.monotonicMs() + MAX_DELAY_MS;
    this.#timer = clock.setTimer(MAX_DELAY_MS, () => this.close());
  }

  async #send(first: Commit): Promise<void> {
    const members = this.#members;
    const deadline = {
      get endMs(): number {
        return Math.max(...members.map((member) => member.deadline.endMs));
      },
    };
    const controller = new AbortController();
    const timeoutMs = Math.max(1, ...members.map(({ call }) => call.leftMs));
    const options = { ...this.#options, timeoutMs, deadline, signal: controller.signal };
    const words = commitWords(members.map(({ commit }) => commit));
    const reply = await this.#calls.run(options, first.writes.length > 0, (call) => {
      this.#request = { call, controller };
      for (const member of members) member.call.carrier = call;
      return this.#calls.sendIn(call, accessOf(first), firstKeyOf(first), words);
    });
    const { count, failure } = commitResultOf(reply);
    this.#hasFailed ||= count < members.length;
    if (count > 0) members[0]?.deadline.recordSuccess();
    for (const [at, member] of members.entries()) {
      if (at < count) member.resolve('committed');
      else if (at === count && failure !== undefined) member.reject(failure);
      else member.resolve(at === 0 ? 'conflict' : 'dropped');
    }
  }

  #fail(error: unknown): void {
    this.#hasFailed = true;
    // After a malformed reply (`protocol`), the writes may have been applied.
    const isUnwritten = error instanceof TorcError && !['unknown', 'script', 'protocol'].includes(error.code);
    for (const { commit, resolve, reject } of this.#members) {
      if (isUnwritten || commit.writes.length === 0) resolve('dropped');
      else reject(error);
    }
  }

  /** Called when a member times out or is aborted. Its call has already chosen its error, by the request's state. */
  #withdraw(member: Member): void {
    // The subject is set only now, because an error of the shared request already has one.
    member.call.subject = { args: [member.call.isWrite ? 'EVAL' : 'EVAL_RO'], key: firstKeyOf(member.commit) };
    member.call.node = this.#request?.call.node;
    if (this.#request === undefined) {
      this.#hasFailed = true;
      // Drop the later members too, because they have read this member's writes.
      const at = this.#members.indexOf(member);
      if (at >= 0) for (const { resolve } of this.#members.splice(at).slice(1)) resolve('dropped');
      return this.close();
    }
    const mustNotBeSent = member.call.isWrite && !this.#request.call.mayHaveTakenEffect;
    if (mustNotBeSent || this.#members.every(({ call }) => call.isOver)) this.#request.controller.abort();
  }
}
