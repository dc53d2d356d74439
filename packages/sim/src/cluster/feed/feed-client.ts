/** Sends the commands of a feed's reader through random nodes, and checks that every `RESYNC` has a cause. */
import type { Level } from '@torc/base/consistency-level';
import { TorcError } from '@torc/client/api/errors';
import type { FeedReply, KeyChange } from '@torc/client/api/feed-follower';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import type { SimRandom } from '../../random.ts';
import { bytesToText } from '../buckets.ts';
import type { ClusterWorld } from '../cluster-world.ts';
import type { SimMember } from '../sim-member.ts';
import type { ReportedCuts } from './reported-cuts.ts';

const TRANSIENT_ERROR = /^(UNKNOWN|UNAVAILABLE|TIMEOUT|OVERLOADED|LEVEL|DISKFULL|OOM|DAMAGED|IOERR|STOPPED)/;

/** The events that may invalidate any cursor, as the probe counts them. */
const CAUSES = ['feed: renewed', 'feed: a damaged head stops its log'];

/** An event may take this long to reach every leader and reader. */
const CAUSE_LASTS_MS = 60_000;

export interface FeedRun {
  readonly world: ClusterWorld;
  readonly keepSeconds: number;
  readonly violations: string[];
  /** The number of times that the operator has begun or finished stopping a feed. It is odd in between. */
  stops: number;
  readonly reportedCuts: ReportedCuts;
}

/** What was known when a cursor last stood for the present. */
export interface CursorAge {
  readonly slowestClockMs: number;
  readonly causes: number;
}

interface ReadOptions {
  /** Default: a random node. */
  readonly at?: SimMember;
  readonly prefix?: string;
  readonly blockMs?: number | undefined;
}

export class FeedClient {
  readonly db: number;
  readonly #run: FeedRun;
  readonly #random: SimRandom;
  #slowestOffsetMs = Infinity;
  /** The counts of causes, each with the time until which it held, oldest first. */
  readonly #causes: { readonly count: number; untilMs: number }[] = [];

  constructor(run: FeedRun, db: number, random: SimRandom) {
    this.#run = run;
    this.db = db;
    this.#random = random;
  }

  /** Throws a transient `TorcError` unless every command has a proper reply, or `RESYNC` or `NOFEED`. */
  async send(
    commands: readonly (readonly string[])[],
    level: Level = 'strict',
    at: SimMember = this.#random.pick(this.#run.world.members),
  ): Promise<Reply[]> {
    const connection = at.member && at.connect();
    const replies: Reply[] = [];
    const parse = (reply: Reply): { outcome: 'applied'; values: [] } => {
      replies.push(reply instanceof Uint8Array ? reply.slice() : reply);
      return { outcome: 'applied', values: [] };
    };
    const steps = commands.map((args) => ({ args, parse, takesErrors: true }));
    await connection?.send({ db: this.db, level }, steps);
    connection?.close();
    const errors = replies.filter((reply) => reply instanceof ErrorReply).filter(({ code }) => !isFeedError(code));
    for (const { text } of errors.filter(({ text }) => !TRANSIENT_ERROR.test(text)))
      this.#run.violations.push(`${commands[0]?.join(' ')} is answered with ${text}`);
    if (replies.length < commands.length || errors.length > 0) throw new TorcError('unavailable', 'a command failed');
    return replies;
  }

  /** Call before the command whose cursor stands for the present. */
  ageNow(): CursorAge {
    const nowMs = this.#run.world.scheduler.nowMs();
    const [count, causes] = [this.#causeCount(), this.#causes];
    if (causes.at(-1)?.count !== count) causes.push({ count, untilMs: nowMs });
    (causes.at(-1) as (typeof causes)[number]).untilMs = nowMs;
    while (causes.length > 1 && (causes[1] as (typeof causes)[number]).untilMs < nowMs - CAUSE_LASTS_MS) causes.shift();
    this.#sampleClocks();
    return {
      slowestClockMs: nowMs + this.#slowestOffsetMs,
      causes: this.#run.stops % 2 === 1 ? -1 : (causes[0]?.count ?? 0),
    };
  }

  async start(): Promise<void> {
    await this.send([['TORC.FEED', 'START', 'KEEP', String(this.#run.keepSeconds)]]);
  }

  /** Starts the feed again if it is off. */
  async takeCursor(): Promise<string> {
    const [reply] = await this.send([['TORC.FEED', 'CURSOR']]);
    if (reply instanceof Uint8Array) return bytesToText(reply);
    await this.start();
    throw new TorcError('unavailable', 'the feed was off');
  }

  /** Resolves to `undefined` for `all`, `RESYNC` and `NOFEED`. */
  async read(
    cursor: string,
    age: CursorAge,
    { at, prefix, blockMs }: ReadOptions = {},
  ): Promise<FeedReply | undefined> {
    const command = ['TORC.FEED', 'READ', cursor, 'COUNT', String(this.#random.pick([1, 10, 1000]))];
    if (prefix !== undefined) command.push('PREFIX', prefix);
    if (blockMs !== undefined) command.push('BLOCK', String(blockMs));
    const [reply] = await this.send([command], 'strict', at);
    if (reply instanceof ErrorReply) {
      this.#judge(reply, age);
      return undefined;
    }
    const [next, isCurrent, pairs] = reply as [Uint8Array, number, [Uint8Array, Uint8Array | null][]];
    const changes = pairs.map(([event, key]) => ({ event: bytesToText(event), key: key?.slice() }));
    if (changes.some(({ event }) => event === 'all')) {
      this.#run.world.probe.reached('feed: all is read');
      return undefined;
    }
    return { cursor: bytesToText(next), isCurrent: isCurrent === 1, changes: changes as KeyChange[] };
  }

  #judge({ code, text }: ErrorReply, age: CursorAge): void {
    const { keepSeconds, reportedCuts, violations, world } = this.#run;
    world.probe.reached(`judged: ${code} of a feed`);
    const fastestMs = world.scheduler.nowMs() + this.#sampleClocks();
    const slowestMs = Math.min(age.slowestClockMs, world.scheduler.nowMs() + this.#slowestOffsetMs);
    const isOld =
      code === 'RESYNC' && slowestMs < Math.max(fastestMs - keepSeconds * 1000, reportedCuts.beforeMs(this.db));
    if (!isOld && this.#causeCount() === age.causes)
      violations.push(`a reader of database ${this.db} gets an error without a cause: ${text}`);
  }

  #causeCount(): number {
    const { stops, world } = this.#run;
    return CAUSES.reduce((sum, name) => sum + (world.probe.counts.get(name) ?? 0), stops);
  }

  /** Returns how far the fastest clock is ahead of the simulated time. An entry may have the time of any clock. */
  #sampleClocks(): number {
    const { members, scheduler } = this.#run.world;
    const offsets = members.flatMap(({ clock, member }) =>
      [clock.wallMs(), member?.node.wallMs() ?? clock.wallMs()].map((wallMs) => wallMs - scheduler.nowMs()),
    );
    this.#slowestOffsetMs = Math.min(this.#slowestOffsetMs, ...offsets);
    return Math.max(...offsets);
  }
}

function isFeedError(code: string): boolean {
  return code === 'RESYNC' || code === 'NOFEED';
}
