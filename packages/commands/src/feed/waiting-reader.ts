/**
 * The attempts of one TORC.FEED READ with BLOCK (`docs/internals/change-feed.md`). A reader whose position is among the
 * pages of the node's tail is answered from those. Any other reads for itself, and joins the tail if it finds nothing.
 *
 * 1. The position passes only changes that the reader would not get.
 * 2. A reply rests on a read that began after the call, so `current` means the same as without BLOCK.
 */
import type { FeedPage } from '@torc/node/feed/feed-page';
import {
  type FeedFailure,
  type FeedPosition,
  type FeedTail,
  positionOf,
  type TailReader,
} from '@torc/node/feed/feed-tail';
import { permissionErrorOf } from '../acl/access-check.ts';
import type { Call } from '../call.ts';
import type { BlockingWatch, Command } from '../command.ts';
import { abortCommand } from '../errors.ts';
import { aclReadableKeyFilter } from '../keys/whole-database.ts';
import type { ReplyRenderer } from '../render.ts';
import { FeedRead, positionArgOf, tailReaderOf } from './feed-read.ts';

type Result = FeedPage | FeedFailure | undefined;

export class WaitingReader implements BlockingWatch {
  readonly #call: Call;
  readonly #command: Command;
  readonly #wake: () => void;
  #follower: TailFollower | undefined;

  constructor(call: Call, command: Command, wake: () => void) {
    this.#call = call;
    this.#command = command;
    this.#wake = wake;
  }

  async attempt(isLast: boolean): Promise<ReplyRenderer | undefined> {
    const call = this.#call;
    const follower = (this.#follower ??= new TailFollower(call, this.#wake));
    const result = await follower.attempt(isLast);
    if (result === undefined) return undefined;
    // The user's permissions may have changed during the wait.
    const denial = call.session.needsAclCheck ? permissionErrorOf(call, this.#command) : undefined;
    if (denial !== undefined) abortCommand(denial);
    return follower.request.render(result);
  }

  close(): void {
    this.#follower?.leave();
  }
}

class TailFollower implements TailReader {
  readonly request: FeedRead;
  readonly prefix: Uint8Array;
  position: FeedPosition;
  readonly #call: Call;
  readonly #wake: () => void;
  #tail: FeedTail | undefined;
  /** The number of reads that the tail had begun before this reader joined it. */
  #earlierReads = 0;
  #failure: FeedFailure | undefined;
  #onPage: (() => void) | undefined;

  constructor(call: Call, wake: () => void) {
    this.position = positionArgOf(call);
    this.request = new FeedRead(call, this.position);
    this.prefix = this.request.options.prefix;
    this.#call = call;
    this.#wake = wake;
  }

  get awaitsPage(): boolean {
    return this.#onPage !== undefined;
  }

  notify(failure?: FeedFailure): void {
    const resume = this.#onPage ?? this.#wake;
    this.#failure ??= failure;
    this.#onPage = undefined;
    resume();
  }

  leave(): void {
    this.#tail?.remove(this);
  }

  /** Resolves to `undefined` only if `wake` has been or will be called. */
  async attempt(isLast: boolean): Promise<Result> {
    if (isLast && this.#mayRevealKeys()) await this.#awaitRead(this.#join().begunReads);
    if (this.#failure !== undefined) return this.#failure;
    let page = this.#keptPage();
    if (page?.changes.length === 0 && !isLast) return void this.#join();
    if (page !== undefined && this.#join().lastRead.number <= this.#earlierReads) {
      await this.#awaitRead(this.#earlierReads);
      page = this.#keptPage();
    }
    return this.#failure ?? page ?? this.#readAlone(isLast);
  }

  /** The time of the tail's last read would show whether a hidden key with the prefix has been written. */
  #mayRevealKeys(): boolean {
    const { db, session } = this.#call;
    const isLimited = this.prefix.length > 0 && aclReadableKeyFilter(this.#call) !== undefined;
    return isLimited && session.account?.rights.readsPrefix(db, this.prefix) !== true;
  }

  #keptPage(after: FeedPosition = this.position): FeedPage | undefined {
    const tail = this.#call.node.feeds.tailOf(this.#call.db);
    const kept = tail?.changesAfter(after, this.prefix);
    if (kept === undefined || tail?.position === undefined) return undefined;
    const changes = this.request.visible(kept);
    if (changes.length === 0 && after === this.position) this.position = tail.position;
    const { cursor } = tail.position;
    return this.request.fitsPage(changes) ? { cursor, isCurrent: tail.lastRead.isCurrent, changes } : undefined;
  }

  async #readAlone(isLast: boolean): Promise<Result> {
    const before = this.#call.node.feeds.tailOf(this.#call.db)?.position;
    const page = await this.request.readAfter(this.position.cursor);
    if ('error' in page || page.changes.length > 0 || !page.isCurrent || isLast) return page;
    this.position = positionOf(page.cursor);
    if (this.#keptPage() === undefined) {
      // Joining may begin a read, which is late enough.
      const earlierReads = this.#call.node.feeds.tailOf(this.#call.db)?.begunReads ?? 0;
      const tail = this.#join();
      await this.#awaitRead(earlierReads);
      // The reader's position lies between `before` and the tail's, because the three reads did not overlap.
      const since = before && this.#keptPage(before);
      if (since?.isCurrent === true && since.changes.length === 0) this.position = tail.position ?? this.position;
    }
    this.#wake();
    return undefined;
  }

  #join(): FeedTail {
    const { db, node, server } = this.#call;
    const tail = node.feeds.openTail(db, tailReaderOf(server, db));
    if (tail !== this.#tail) this.#earlierReads = tail.begunReads;
    this.#tail = tail;
    tail.add(this);
    return tail;
  }

  /** Resolves when a read after the first `count` has succeeded, or the tail has failed. */
  async #awaitRead(count: number): Promise<void> {
    const tail = this.#tail as FeedTail;
    while (tail.lastRead.number <= count && tail.has(this)) {
      await new Promise<void>((resolve) => {
        this.#onPage = resolve;
        if (tail.begunReads <= count) tail.readSoon();
      });
    }
  }
}
