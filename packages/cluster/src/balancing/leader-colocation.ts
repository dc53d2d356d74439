/**
 * Moves partition leaders to the node that clients are connected to. Most Redis clients connect to a single node. With
 * leaders spread over three nodes, that node forwards two of every three commands, and forwarding costs more than
 * running them. So leaders are moved to a node for as long as it receives nearly all client commands.
 *
 * Each node decides from its own counters, without messages. The decision affects only performance, because leaders
 * move by ordinary leadership transfers.
 */

/**
 * The policies for choosing partition leaders. With `follow-clients`, leaders move to the node that receives most
 * client commands. With `spread`, each partition is led by its preferred replica.
 */
export const LEADER_PLACEMENT_POLICIES = ['follow-clients', 'spread'] as const;
export type LeaderPlacementPolicy = (typeof LEADER_PLACEMENT_POLICIES)[number];

const WINDOW_MS = 1000;
/**
 * Thresholds for moving partition leaders to the node that clients are connected to. Both must be met in `windows`
 * consecutive one-second windows: the node forwards at least `commands` commands to leaders, and its clients send at
 * least the fraction `share` of all commands. The rate is low because a connection forwards its writes to one key one
 * at a time, which limits the client of a queue to a few hundred a second.
 */
const COLOCATE = { commands: 200, share: 0.9, windows: 3 };
/**
 * Thresholds for keeping all partition leaders on the node that clients are connected to. The leaders stay while that
 * node's clients send at least the fraction `share` of all commands. They spread out again if the share drops, or after
 * `windows` consecutive seconds with fewer than `commands` commands each.
 */
const STAY = { commands: 100, share: 0.75, windows: 10 };

export class LeaderColocation {
  /**
   * The node that leaders are being concentrated on because it receives most client commands, according to this node's
   * counters.
   */
  at: number | undefined;
  readonly #node: number;
  /** The number of commands that each peer forwarded to this node in the current window. */
  readonly #served = new Map<number, number>();
  #before = { own: 0, forwarded: 0 };
  #beganMs = 0;
  /**
   * The peer that has been forwarding nearly all of the commands that this node runs, and the number of consecutive
   * one-second windows in which it has done so.
   */
  #streak: { readonly node: number; readonly windows: number } | undefined;
  #idleWindows = 0;
  #pausedUntilMs = 0;

  constructor(node: number) {
    this.#node = node;
  }

  /**
   * The node that should lead every partition of which it has a replica, because it receives most client commands.
   * `undefined` if there is no such node.
   */
  get colocationNode(): number | undefined {
    return this.at === this.#node || (this.#streak?.windows ?? 0) >= COLOCATE.windows ? this.at : undefined;
  }

  served(node: number, commands: number): void {
    this.#served.set(node, (this.#served.get(node) ?? 0) + commands);
  }

  isDue(nowMs: number): boolean {
    return nowMs >= this.#beganMs + WINDOW_MS && nowMs >= this.#pausedUntilMs;
  }

  /** Commands are counted in time windows. This keeps the current window from ending before `untilMs`. */
  pause(untilMs: number): void {
    this.#pausedUntilMs = untilMs;
  }

  /**
   * Ends a measurement window, and decides whether partition leaders should be concentrated on one node. `totals` has
   * cumulative counts of the commands from this node's clients, and of those that it forwarded to other nodes.
   */
  review(nowMs: number, totals: { own: number; forwarded: number }, leadsAny: boolean): void {
    const own = totals.own - this.#before.own;
    const forwarded = totals.forwarded - this.#before.forwarded;
    const served = [...this.#served];
    const all = served.reduce((sum, [, commands]) => sum + commands, own);
    const [peer] = served.find(([, commands]) => commands >= Math.max(COLOCATE.commands, COLOCATE.share * all)) ?? [];
    const windows = peer === this.#streak?.node ? (this.#streak?.windows ?? 0) + 1 : 1;
    this.#streak = peer === undefined ? undefined : { node: peer, windows };
    this.#idleWindows = own < STAY.commands ? this.#idleWindows + 1 : 0;
    this.#served.clear();
    this.#before = totals;
    this.#beganMs = nowMs;
    const isLeft = this.#idleWindows >= STAY.windows || (all >= STAY.commands && own < STAY.share * all);
    if (windows >= COLOCATE.windows) this.at = peer;
    else if (forwarded >= COLOCATE.commands && own >= COLOCATE.share * all) this.at = this.#node;
    else if (this.at === this.#node ? isLeft : leadsAny) this.at = undefined;
  }
}
