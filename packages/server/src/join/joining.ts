/**
 * Whom a node asks that wants to belong to a cluster, and what it makes of the answers. No I/O.
 *
 * 1. It stays with the founder while that answers: so the founder knows that it is here.
 * 2. When a server is silent, or knows less, it goes round all servers that it has heard of: any member tells the list,
 *    so neither the node that it was started with nor the founder has to be up.
 * 3. It believes a list only if it stands in it as it is.
 */
import { answerOfMember, JoinRefusal, type JoinAnswer } from './join-answer.ts';
import { doorOf, HERE_MS } from './founding.ts';
import { MOST_MEMBERS, type ListedMember } from './peer-list.ts';

/** Servers beyond these are not remembered: twice as many as a cluster has. */
const MOST_DOORS = 128;

/** So long a name may be taken: by then whoever died with it is forgotten. */
const TAKEN_MS = 2 * HERE_MS;

export class Joining {
  readonly #own: ListedMember;
  readonly #doors: string[];
  #at = 0;
  #takenSinceMs: number | undefined;

  /** `asked`: the server that the node was started with. */
  constructor(own: ListedMember, asked: string) {
    this.#own = own;
    this.#doors = [asked];
  }

  /** Whom to ask next. */
  get door(): string {
    return this.#doors[this.#at] as string;
  }

  /** What it tells others that ask this node: the servers it knows of, first the one that it asks. */
  get doors(): readonly string[] {
    return [this.door, ...this.#doors.filter((door) => door !== this.door)].slice(0, MOST_MEMBERS);
  }

  /**
   * The server answered. The list of members, when it was that. Throws a `JoinRefusal` for a list without this node.
   */
  heard(answer: JoinAnswer): readonly ListedMember[] | undefined {
    this.#takenSinceMs = undefined;
    if (answer.state === 'formed') {
      answerOfMember(answer.members, this.#own);
      return answer.members;
    }
    const own = doorOf(this.#own);
    const news = answer.ask.filter((door) => door !== own && !this.#doors.includes(door));
    // Next in the round: whoever is not the founder names the one that it asks first.
    this.#doors.splice(this.#at + 1, 0, ...news.slice(0, MOST_DOORS - this.#doors.length));
    if (answer.expected === 0) this.silent();
    return undefined;
  }

  /** The server did not answer. */
  silent(): void {
    this.#at = (this.#at + 1) % this.#doors.length;
  }

  /** The server refused this node. Throws the refusal when it is not worth while to ask again. */
  refused(refusal: JoinRefusal, nowMs: number): void {
    this.#takenSinceMs ??= nowMs;
    if (refusal.code === 'refused' || nowMs - this.#takenSinceMs > TAKEN_MS) throw refusal;
  }
}
