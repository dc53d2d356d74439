/** Finds the databases of a server that have keys. */
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { textOfReply } from '../reply-fields.ts';
import type { ServerConnection } from './server-connection.ts';

export interface DatabaseSize {
  readonly db: number;
  readonly keyCount: number;
}

/** Bounds the probing, because a proxy may accept SELECT with any number. */
const MAX_PROBED_DATABASES = 1024;

/** Parses the reply to INFO KEYSPACE. */
export function databaseSizes(info: Reply): DatabaseSize[] {
  return [...textOfReply(info).matchAll(/^db(\d+):keys=(\d+)/gm)].map(([, db, keys]) => ({
    db: Number(db),
    keyCount: Number(keys),
  }));
}

/** Tries each database, or those in `only`, for a server whose INFO does not list them. */
export async function probeDatabases(
  connection: ServerConnection,
  only: readonly number[] | undefined,
): Promise<DatabaseSize[]> {
  const sizes: DatabaseSize[] = [];
  for (const db of only?.toSorted((a, b) => a - b) ?? new Array<number>(MAX_PROBED_DATABASES).keys()) {
    const reply = await connection.attemptSelect(db);
    if (reply instanceof ErrorReply && reply.code === 'ERR') break;
    connection.require('SELECT', reply);
    const keyCount = Number(await connection.ask('DBSIZE'));
    if (keyCount > 0) sizes.push({ db, keyCount });
  }
  return sizes;
}
