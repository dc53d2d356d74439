/** Walks over one snapshot for a reader on any node. The walk runs at most one page ahead of that reader. */
import { Glob } from '@torc/base/glob';
import { NAME_PAGE_BYTES } from '@torc/node/store/name-walk';
import type { EngineKey } from '@torc/storage/key';
import { nameRangeOfPrefix } from '@torc/storage/key-index/name-range';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import { refusalReply, type ReplyBody, type RequestBody } from '../peers/peer-request.ts';
import type { PageDeps } from './page-sources.ts';
import {
  deleteExpiredKey,
  loadAndDeleteExpiredKey,
  NOT_HERE,
  SOURCE_WAIT_MS,
  type SourceCheck,
} from './source-check.ts';

/** Interval at which a paused walk checks whether the node is stopping, which waits for the walk. */
const STOP_POLL_MS = 100;

export type SnapshotRequest = Extract<RequestBody, { kind: 'list-snapshot' }>;

export interface ListingPage {
  readonly keys: readonly Uint8Array[];
  readonly isLast: boolean;
}

export class SnapshotListing {
  readonly #deps: PageDeps;
  readonly #check: SourceCheck;
  readonly #glob: Glob;
  /** A reply says why the walk has failed. */
  readonly #walk: Promise<'complete' | ReplyBody>;
  #keys: Uint8Array[] = [];
  #keyBytes = 0;
  #hasEnded = false;
  #isClosed = false;
  #wakeReader: (() => void) | undefined;
  #wakeWalk: (() => void) | undefined;

  /** Takes the snapshot, so `check` must have begun in this turn. */
  constructor(deps: PageDeps, ask: SnapshotRequest, check: SourceCheck) {
    this.#deps = deps;
    this.#check = check;
    this.#glob = new Glob(ask.pattern.slice());
    this.#walk = ask.inNameOrder ? this.#walkNames(ask) : this.#walkKeys(ask);
    void Promise.allSettled([this.#walk]).then(() => {
      this.#hasEnded = true;
      this.#wakeReader?.();
    });
  }

  /** Resolves to a refusal if the listing cannot continue, and rejects if a read has failed. A page may be empty. */
  async takePage(deadlineMs: number): Promise<ListingPage | ReplyBody> {
    if (!this.#hasEnded && !this.#isFull) await this.#sleep(SOURCE_WAIT_MS, (wake) => (this.#wakeReader = wake));
    const end = this.#hasEnded ? await this.#walk : undefined;
    if (typeof end === 'object') return end;
    const page = { keys: this.#keys, isLast: end === 'complete' };
    [this.#keys, this.#keyBytes] = [[], 0];
    this.#wakeWalk?.();
    return (await this.#check.confirm(deadlineMs)) ? page : NOT_HERE;
  }

  /** Ends the walk, which frees the snapshot. */
  close(): void {
    this.#isClosed = true;
    this.#wakeWalk?.();
  }

  get #isFull(): boolean {
    return this.#keys.length >= PEER_LIMITS.pageEntries || this.#keyBytes >= NAME_PAGE_BYTES;
  }

  async #walkKeys({ bucket, fromAnyReplica, ranges }: SnapshotRequest): Promise<'complete' | ReplyBody> {
    const { from, to } = ranges[0] ?? { from: 0, to: 0 };
    const onExpired = fromAnyReplica ? undefined : (key: EngineKey) => deleteExpiredKey(this.#deps, key);
    const rest = await this.#deps.node.keys(
      bucket,
      { from, to, maxKeys: Infinity, onExpired },
      ({ bytes, start, end }) => this.#add(bytes, start, end),
    );
    return rest === undefined ? 'complete' : NOT_HERE;
  }

  async #walkNames({
    bucket: db,
    fromAnyReplica,
    ranges: positions,
  }: SnapshotRequest): Promise<'complete' | ReplyBody> {
    const range = nameRangeOfPrefix(this.#glob.literalPrefix());
    const onExpired = fromAnyReplica ? undefined : (key: EngineKey) => loadAndDeleteExpiredKey(this.#deps, key);
    const end = await this.#deps.node.names(
      { db, positions, range, maxEntries: Infinity, needsOneSnapshot: true, onExpired },
      (name) => this.#add(name, 0, name.length),
    );
    if ('failure' in end) return refusalReply('no-index', end.text);
    return end.last === undefined ? 'complete' : NOT_HERE;
  }

  /** Returns true to end the walk. */
  #add(bytes: Uint8Array, start: number, end: number): boolean | Promise<boolean> {
    if (this.#isClosed) return true;
    if (!this.#glob.isAll && !this.#glob.matches(bytes, start, end)) return false;
    this.#keys.push(bytes.slice(start, end));
    this.#keyBytes += end - start;
    return this.#isFull && this.#waitForReader();
  }

  async #waitForReader(): Promise<boolean> {
    this.#wakeReader?.();
    while (this.#isFull) {
      if (this.#isClosed || this.#deps.peers.isClosed) return true;
      await this.#sleep(STOP_POLL_MS, (wake) => (this.#wakeWalk = wake));
    }
    return false;
  }

  /** Sleeps for `ms`, or until the function that `keep` receives is called. */
  #sleep(ms: number, keep: (wake: () => void) => void): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#deps.clock.setTimer(ms, resolve);
      keep(() => {
        timer.cancel();
        resolve();
      });
    });
  }
}
