/** Parses the reply to INFO KEYSPACE, which lists the databases that have keys. */
import type { Reply } from '@torc/wire/resp/reply';
import { textOfReply } from './server-connection.ts';

export interface DatabaseSize {
  readonly db: number;
  readonly keyCount: number;
  readonly expiringCount: number;
}

export function databaseSizes(info: Reply): DatabaseSize[] {
  return [...textOfReply(info).matchAll(/^db(\d+):keys=(\d+),expires=(\d+)/gm)].map(([, db, keys, expiring]) => ({
    db: Number(db),
    keyCount: Number(keys),
    expiringCount: Number(expiring),
  }));
}
