/**
 * Lets readers wait for a key, writes it, and checks that they are woken.
 *
 * Faults may delay a reply, so a plain read through the reader's node is the witness. A wake-up is lost if a reader
 * keeps waiting while several such reads in a row return the key. Its node's periodic read would hide that later.
 */
import type { FeedReply } from '@torc/client/api/feed-follower';
import type { SimRandom } from '../../random.ts';
import { bytesToText, LWW_DB } from '../buckets.ts';
import { COMMAND_TIMEOUT_MS } from '../member-resp-server.ts';
import type { SimMember } from '../sim-member.ts';
import { succeeds } from './entry-checker.ts';
import { type CursorAge, FeedClient, type FeedRun } from './feed-client.ts';

const BLOCK_MS = 8000;
const WITNESS_INTERVAL_MS = 250;

/** During faults, the node's shared read may be waiting for a lost message until its timeout. */
const WITNESSES = { faults: COMMAND_TIMEOUT_MS / WITNESS_INTERVAL_MS + 2, healed: 2 };

/** The write may come before, during or after the readers' first reads. */
const MAX_WRITE_DELAYS_MS = [1, 10, 100, 2000];

interface Round {
  readonly key: string;
  readonly cursor: string;
  readonly age: CursorAge;
  /** Resolves to whether the write was acknowledged. */
  readonly written: Promise<boolean>;
}

export class WakeUpChecker {
  readonly #run: FeedRun;
  readonly #random: SimRandom;
  readonly #client: FeedClient;
  #count = 0;
  #phase: keyof typeof WITNESSES = 'faults';

  constructor(run: FeedRun, random: SimRandom) {
    this.#run = run;
    this.#random = random;
    this.#client = new FeedClient(run, LWW_DB, random.fork('client'));
  }

  async runRound(phase: 'faults' | 'healed'): Promise<void> {
    this.#phase = phase;
    await succeeds(this.#runRound());
  }

  async #runRound(): Promise<void> {
    const [client, random, { world }] = [this.#client, this.#random, this.#run];
    const [key, age] = [`fed:woken:${(this.#count += 1)}:`, client.ageNow()];
    const cursor = await client.takeCursor();
    const written = world
      .sleep(random.fraction() * random.pick(MAX_WRITE_DELAYS_MS))
      .then(() => succeeds(client.send([['SET', key, key, 'PX', '60000']])));
    const readers = Array.from({ length: 1 + random.below(3) }, () => random.pick(world.members));
    await Promise.all(readers.map((at) => this.#check(at, { key, cursor, age, written })));
  }

  async #check(at: SimMember, round: Round): Promise<void> {
    const { violations, world } = this.#run;
    const reader = { isWaiting: true };
    const waited = succeeds(this.#waitForKey(at, round)).then(() => (reader.isWaiting = false));
    const isWritten = await round.written;
    for (let witnesses = 0; isWritten && reader.isWaiting;) {
      await Promise.race([waited, world.sleep(WITNESS_INTERVAL_MS)]);
      if (!reader.isWaiting) break;
      witnesses = (await this.#isReadable(at, round)) ? witnesses + 1 : 0;
      if (witnesses === WITNESSES[this.#phase] && reader.isWaiting)
        violations.push(`a wake-up for ${round.key} is lost at ${at.id}`);
    }
    await waited;
  }

  async #waitForKey(at: SimMember, { key, cursor, age, written }: Round): Promise<void> {
    const { violations, world } = this.#run;
    const write = { isAcknowledged: false };
    void written.then((isWritten) => (write.isAcknowledged = isWritten));
    for (let next = cursor; ;) {
      const isDue = write.isAcknowledged;
      const reply = await this.#client.read(next, age, { at, prefix: key, blockMs: BLOCK_MS });
      if (reply === undefined) return;
      if (names(reply, key)) return world.probe.reached('judged: wake-ups of waiting readers');
      if (reply.isCurrent && isDue) return void violations.push(`a waiting reader has passed ${key}`);
      if (reply.isCurrent && !(await written)) return;
      next = reply.cursor;
    }
  }

  async #isReadable(at: SimMember, { key, cursor, age }: Round): Promise<boolean> {
    let isReadable = false;
    const read = this.#client.read(cursor, age, { at, prefix: key });
    await succeeds(read.then((reply) => (isReadable = reply?.isCurrent === true && names(reply, key))));
    return isReadable;
  }
}

function names({ changes }: FeedReply, wanted: string): boolean {
  return changes.some(({ key }) => bytesToText(key) === wanted);
}
