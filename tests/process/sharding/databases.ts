/** Observes and changes the layouts of a ring's databases, as a client and as an operator. */
import { databaseListText } from '@torc/server/settings/database-list';
import type { DatabaseStatus } from '@torc/server/status';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import type { TorcRing } from '@torc/testkit/processes/torc-ring';

/** Increments two keys of different slots in one transaction. Returns the replies, or the error's text. */
export async function incrementBoth(port: number, db: number): Promise<unknown> {
  using client = await RawRespClient.connect(port);
  for (const words of [['SELECT', String(db)], ['MULTI'], ['INCR', 'a'], ['INCR', 'b']]) await client.command(...words);
  const reply = await client.command('EXEC');
  return Array.isArray(reply) ? reply : replyToText(reply);
}

export async function databasesOf(ring: TorcRing): Promise<DatabaseStatus[]> {
  return (JSON.parse((await ring.run('torc db --json')).text) as { databases: DatabaseStatus[] }).databases;
}

/** Returns the unsharded databases as a list, such as `1-15`. */
export async function unshardedOf(ring: TorcRing): Promise<string> {
  const databases = await databasesOf(ring);
  return databaseListText(databases.filter(({ layout }) => layout === 'unsharded').map(({ db }) => db));
}

/** Adds n4 with `torc add`, and returns the command's output. */
export async function addFourthNode(ring: TorcRing, flags: string): Promise<string> {
  const n4 = await ring.standby('n4');
  const { text, err } = await ring.run(`torc add 127.0.0.1:${n4.port} ${flags} --yes`);
  await n4.ready();
  return text + err;
}
