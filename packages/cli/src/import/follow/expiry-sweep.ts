/**
 * Makes the source delete its expired keys, so that the deletions reach the target.
 *
 * A write that arrives late may create a key again that has just expired in the target, and the new key has no expiry.
 * The source's own deletion repairs that, but Redis deletes expired keys lazily. At the switch, such a key would
 * otherwise stay for ever. SCAN deletes the expired keys that it meets.
 */
import type { Reply } from '@torc/wire/resp/reply';
import { databaseSizes } from '../source/database-sizes.ts';
import { type ServerConnection, textOfReply } from '../source/server-connection.ts';

const PAGE_KEYS = '1000';

export async function sweepExpiredKeysOnSource(
  connection: ServerConnection,
  isImported: (db: number) => boolean,
): Promise<void> {
  for (const { db, expiringCount } of databaseSizes(await connection.ask('INFO', 'keyspace'))) {
    if (expiringCount === 0 || !isImported(db)) continue;
    await connection.ask('SELECT', String(db));
    let cursor = '0';
    do {
      const [next] = (await connection.ask('SCAN', cursor, 'COUNT', PAGE_KEYS)) as readonly Reply[];
      cursor = textOfReply(next);
    } while (cursor !== '0');
  }
}
