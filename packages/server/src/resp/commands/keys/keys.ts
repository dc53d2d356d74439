/** KEYS pattern: every key that matches; SCAN is the better way. */
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { Glob } from '../../values/glob.ts';
import { keyScope } from '../../forwarding/key-scope.ts';
import { failure } from '../../ring/outcomes.ts';
import { walkKeys } from '../../ring/walk-keys.ts';
import type { Session } from '../../session.ts';
import type { Row } from '../../table/row.ts';

/** An answer that would be longer is refused: it is held in memory as a whole. */
const MOST_KEYS = 1_000_000;
const MOST_BYTES: number = 16 * 1024 * 1024;

const LAST_POSITION = 0xffff_ffff;

export const keys: Row = {
  name: 'keys',
  arity: 2,
  flags: ['readonly'],
  categories: ['keyspace', 'dangerous'],
  tips: ['request_policy:all_shards', 'nondeterministic_output_order'],
  since: '1.0.0',
  summary: 'Answers every key of the bucket that matches a pattern.',
  complexity: 'O(N)',
  syntax: 'pattern:pattern',
  begin: allMatching,
  run(session): void {
    answer(session.reply, session.brought as readonly Uint8Array[] | undefined);
  },
  comesAfterAll: true,
  async onRing(session, ring, host) {
    const matching = new Matching(session);
    const take = (keys: readonly Uint8Array[]): boolean => keys.some((key) => matching.take(key, 0, key.length));
    const failed = await walkKeys(session, ring, { db: session.db, isWanted: keyScope(host, session.db), take });
    return failed === undefined ? (reply) => answer(reply, matching.keys) : failure(failed);
  },
};

function answer(reply: ReplyBuffer, found: readonly Uint8Array[] | undefined): void {
  if (found === undefined) return reply.error(`ERR more than ${MOST_KEYS} keys or ${MOST_BYTES} bytes match: use SCAN`);
  reply.array(found.length);
  for (const key of found) reply.bulk(key, 0, key.length);
}

async function allMatching(session: Session): Promise<readonly Uint8Array[] | undefined> {
  const matching = new Matching(session);
  const range = { from: 0, to: LAST_POSITION, most: Infinity };
  await session.node.keys(session.db, range, ({ bytes, start, end }) => matching.take(bytes, start, end));
  return matching.keys;
}

/** Copies of the keys that match argument 1. */
class Matching {
  readonly #glob: Glob;
  readonly #found: Uint8Array[] = [];
  #bytes = 0;

  constructor(session: Session) {
    this.#glob = new Glob(session.copy(1));
  }

  /** `true`: they are too many. */
  take(bytes: Uint8Array, start: number, end: number): boolean {
    if (!this.#glob.isAll && !this.#glob.matches(bytes, start, end)) return false;
    this.#found.push(bytes.slice(start, end));
    this.#bytes += end - start;
    return this.#isTooMuch;
  }

  /** `undefined` when there are too many. */
  get keys(): readonly Uint8Array[] | undefined {
    return this.#isTooMuch ? undefined : this.#found;
  }

  get #isTooMuch(): boolean {
    return this.#found.length > MOST_KEYS || this.#bytes > MOST_BYTES;
  }
}
