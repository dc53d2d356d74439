/**
 * Leaders follow the clients. Most Redis clients connect to one node, which then forwards two commands of three; that
 * costs it more than running them. So leaders gather at a node that takes nearly all commands, for as long as it does.
 *
 * Each node decides by its own counts, without a message. Only speed rests on that: leaders move by ordinary hand-overs.
 */

/** `spread`: leaders stay at their preferred replicas. */
export const LEADER_PLACEMENTS = ['follow-clients', 'spread'] as const;
export type LeaderPlacement = (typeof LEADER_PLACEMENTS)[number];

const WINDOW_MS = 1000;
/** Leaders move for so many forwarded commands a window, if one node's clients have this share, window after window. */
const GATHER = { commands: 1000, share: 0.9, windows: 3 };
/** They stay while those clients keep this share, and reach so many commands once in so many windows. */
const STAY = { commands: 100, share: 0.75, windows: 10 };

export class Gathering {
  /** The node at which leaders have gathered, or are about to, as far as this node can tell. */
  at: number | undefined;
  readonly #node: number;
  /** Of this window: the commands that each peer sent here. */
  readonly #served = new Map<number, number>();
  #before = { own: 0, forwarded: 0 };
  #beganMs = 0;
  /** The peer that sent nearly all commands of the last windows. */
  #streak: { readonly node: number; readonly windows: number } | undefined;
  #idleWindows = 0;
  #pausedUntilMs = 0;

  constructor(node: number) {
    this.#node = node;
  }

  /** The node that is to lead, wherever it can, the partitions that are led here. */
  get favourite(): number | undefined {
    return this.at === this.#node || (this.#streak?.windows ?? 0) >= GATHER.windows ? this.at : undefined;
  }

  served(node: number, commands: number): void {
    this.#served.set(node, (this.#served.get(node) ?? 0) + commands);
  }

  isDue(nowMs: number): boolean {
    return nowMs >= this.#beganMs + WINDOW_MS && nowMs >= this.#pausedUntilMs;
  }

  /** The open window lasts until then at least. */
  pause(untilMs: number): void {
    this.#pausedUntilMs = untilMs;
  }

  /** Ends a window. `totals`: all commands of this node's clients so far, and those of them that it forwarded. */
  review(nowMs: number, totals: { own: number; forwarded: number }, leadsAny: boolean): void {
    const own = totals.own - this.#before.own;
    const forwarded = totals.forwarded - this.#before.forwarded;
    const served = [...this.#served];
    const all = served.reduce((sum, [, commands]) => sum + commands, own);
    const [peer] = served.find(([, commands]) => commands >= Math.max(GATHER.commands, GATHER.share * all)) ?? [];
    const windows = peer === this.#streak?.node ? (this.#streak?.windows ?? 0) + 1 : 1;
    this.#streak = peer === undefined ? undefined : { node: peer, windows };
    this.#idleWindows = own < STAY.commands ? this.#idleWindows + 1 : 0;
    this.#served.clear();
    this.#before = totals;
    this.#beganMs = nowMs;
    const isLeft = this.#idleWindows >= STAY.windows || (all >= STAY.commands && own < STAY.share * all);
    if (windows >= GATHER.windows) this.at = peer;
    else if (forwarded >= GATHER.commands && own >= GATHER.share * all) this.at = this.#node;
    else if (this.at === this.#node ? isLeft : leadsAny) this.at = undefined;
  }
}
