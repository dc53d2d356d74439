/** RANDOMKEY: a key near a random position. */
import type { EngineKey } from '@torc/storage/key';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { keyScope } from '../../forwarding/key-scope.ts';
import { failure } from '../../ring/outcomes.ts';
import { walkKeys } from '../../ring/walk-keys.ts';
import type { Session } from '../../session.ts';
import type { Row } from '../../table/row.ts';

const LAST_POSITION = 0xffff_ffff;

/** From the random position so many keys are passed over, or fewer: keys that share a tag share a position. */
const MOST_PASSED = 16;

export const randomkey: Row = {
  name: 'randomkey',
  arity: 1,
  flags: ['readonly'],
  tips: ['request_policy:all_shards', 'nondeterministic_output'],
  since: '1.0.0',
  summary: 'Answers some key of the bucket.',
  begin: someKey,
  run(session): void {
    answer(session.reply, session.brought as Uint8Array | undefined);
  },
  comesAfterAll: true,
  async onRing(session, ring, host) {
    const { db, info } = session;
    const isWanted = keyScope(host, db);
    let passing = Math.floor(info.random() * MOST_PASSED);
    let found: Uint8Array | undefined;
    const take = (keys: readonly Uint8Array[]): boolean => {
      found = keys[Math.min(passing, keys.length - 1)] ?? found;
      passing -= keys.length;
      return passing < 0;
    };
    const from = Math.floor(info.random() * (LAST_POSITION + 1));
    let failed = await walkKeys(session, ring, { db, from, isWanted, take });
    if (failed === undefined && found === undefined) failed = await walkKeys(session, ring, { db, isWanted, take });
    return failed === undefined ? (reply) => answer(reply, found) : failure(failed);
  },
};

function answer(reply: ReplyBuffer, key: Uint8Array | undefined): void {
  if (key === undefined) reply.null();
  else reply.bulk(key, 0, key.length);
}

/** Not every key is as likely as every other: that would take a look at all of them. */
async function someKey({ db, info, node }: Session): Promise<Uint8Array | undefined> {
  const position = Math.floor(info.random() * (LAST_POSITION + 1));
  let passing = Math.floor(info.random() * MOST_PASSED);
  let found: Uint8Array | undefined;
  const take = (key: EngineKey): boolean => {
    found = key.bytes.slice(key.start, key.end);
    passing -= 1;
    return passing < 0;
  };
  await node.keys(db, { from: position, to: LAST_POSITION, most: Infinity }, take);
  if (found === undefined && position > 0) {
    await node.keys(db, { from: 0, to: position - 1, most: Infinity }, take);
  }
  return found;
}
