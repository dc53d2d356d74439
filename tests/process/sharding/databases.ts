/** Observes the layouts of a ring's databases, as a client and as an operator. */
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
