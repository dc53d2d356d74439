/**
 * Which commands a copy of a partition has seen carried out lately, so that none is carried out twice when a node sends it again after a failover.
 *
 * 1. It has every command that changed something here after the stamp `since`. Names are not written down, so that begins anew when a node starts,
 *    above the stamps of all frames that its disk holds.
 * 2. A command is first sent at a stamp below the one at which it is carried out: every message raises the receiver's stamp. So one that was first sent
 *    after `since`, and is not here, was never carried out.
 * 3. What was never committed is no longer here once a join has replaced it, nor is what it answered.
 * 4. Small replies are kept with the names, the newest up to a limit for all of them: only what clients still wait for is ever asked for.
 */
import type { CommandName, KeptReply, NamedCommand } from './messages.ts';
import { comparePositions, type Position } from './position.ts';

export const NO_REPLY: KeptReply = new Uint8Array(0);

interface Seen {
  readonly name: CommandName;
  readonly stamp: number;
  readonly at: Position;
  reply: KeptReply;
}

/** `new`: it was never carried out. `done`: at this position, and with this reply. `lost`: nobody can tell any more. */
export type Earlier =
  | { readonly was: 'new' | 'lost' }
  | { readonly was: 'done'; readonly at: Position; readonly reply: KeptReply };

export class CommandNames {
  #seen: Seen[] = [];
  /** Made when it is first asked for: that happens after failovers only. */
  #byName: Map<string, Seen> | undefined;
  #since: number;
  #replyBytes = 0;
  /** Those before this one have no reply any more. */
  #firstReply = 0;

  constructor(since: number) {
    this.#since = since;
  }

  get since(): number {
    return this.#since;
  }

  get replyBytes(): number {
    return this.#replyBytes;
  }

  /** `reply` is kept as it is: it must not be a part of something large. */
  add(name: CommandName, at: Position, stamp: number, reply: KeptReply): void {
    const seen = { name, at, stamp, reply };
    this.#seen.push(seen);
    this.#replyBytes += reply.length;
    this.#byName?.set(nameText(name), seen);
  }

  /** What was carried out after a position. */
  after(position: Position): NamedCommand[] {
    let from = this.#seen.length;
    while (from > 0 && comparePositions((this.#seen[from - 1] as Seen).at, position) > 0) from -= 1;
    return this.#seen.slice(from).map(({ name, stamp, reply }) => ({ name, stamp, reply }));
  }

  /** The leader's commands take the place of those after a commit. `since`: what the leader itself can say. */
  rejoin(commit: Position, at: Position, commands: readonly NamedCommand[], since: number): void {
    const kept = this.#seen.filter((seen) => comparePositions(seen.at, commit) <= 0);
    for (const { name, stamp, reply } of commands) kept.push({ name, stamp, reply: copyOf(reply), at });
    this.#since = Math.max(this.#since, since);
    this.#replace(kept);
  }

  find(name: CommandName, firstSent: number): Earlier {
    this.#byName ??= new Map(this.#seen.map((seen) => [nameText(seen.name), seen]));
    const seen = this.#byName.get(nameText(name));
    if (seen !== undefined) return { was: 'done', at: seen.at, reply: seen.reply };
    return { was: firstSent > this.#since ? 'new' : 'lost' };
  }

  /** Lets go of the oldest names, down to so many, and of the oldest replies, down to so many bytes. */
  trim(most: number, replyBytes: number): void {
    for (; this.#replyBytes > replyBytes; this.#firstReply += 1) {
      const seen = this.#seen[this.#firstReply] as Seen;
      this.#replyBytes -= seen.reply.length;
      seen.reply = NO_REPLY;
    }
    const surplus = this.#seen.length - most;
    // In one go, now and then: each time it costs as much as all that stays.
    if (surplus < most / 4) return;
    for (const { stamp } of this.#seen.splice(0, surplus)) this.#since = Math.max(this.#since, stamp);
    this.#replace(this.#seen);
  }

  #replace(seen: Seen[]): void {
    this.#seen = seen;
    this.#byName = undefined;
    this.#firstReply = 0;
    this.#replyBytes = seen.reduce((bytes, { reply }) => bytes + reply.length, 0);
  }
}

/** Of a reply in a message: a part of that would keep all of it. */
export function copyOf(reply: KeptReply): KeptReply {
  return reply.length === 0 ? NO_REPLY : reply.slice();
}

export function nameText({ node, boot, count }: CommandName): string {
  return `${node}.${boot}.${count}`;
}
