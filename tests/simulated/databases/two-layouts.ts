/** Options and a client for a simulated ring whose database 0 is sharded and whose database 1 is unsharded. */
import assert from 'node:assert/strict';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { type SimRingOptions, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import type { ClusterWorld } from '@torc/sim/cluster/cluster-world';
import type { ReplyRecordingConnection } from '@torc/sim/cluster/reply-recording-connection';
import type { SimMember } from '@torc/sim/cluster/sim-member';

export const [SHARDED, UNSHARDED] = [0, 1];

/** The words of a command. A string is split at its spaces. */
export type CommandArgs = string | readonly string[];

export const BOTH_LAYOUTS: SimRingOptions = {
  ...SMALL_SHARDED,
  buckets: DEFAULT_BUCKETS.slice(0, 2),
  unsharded: [UNSHARDED],
  partitionBits: 2,
  cruelty: 0,
  engineScale: 16,
};

/** Sends a pipeline on a new connection, whose first reply is that of SELECT. */
export function send(member: SimMember, db: number, commands: readonly CommandArgs[]): ReplyRecordingConnection {
  const connection = member.connectRaw();
  for (const command of [`SELECT ${db}`, ...commands]) {
    const words = typeof command === 'string' ? command.split(' ') : command;
    const text = `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
    connection.send(Buffer.from(text, 'latin1'));
  }
  return connection;
}

/** Runs a pipeline, and returns its replies as text. */
export async function runPipeline(
  world: ClusterWorld,
  member: SimMember,
  db: number,
  ...commands: CommandArgs[]
): Promise<string[]> {
  const connection = send(member, db, commands);
  assert.ok(await world.scheduler.runUntil(() => connection.received.length > commands.length, 60_000));
  connection.close();
  return connection.received.slice(1).map(textOf);
}

export function textOf(reply: Reply): string {
  if (reply instanceof ErrorReply) return reply.text;
  if (reply instanceof Uint8Array) return Buffer.from(reply).toString('latin1');
  if (Array.isArray(reply)) return `[${reply.map(textOf).join(' ')}]`;
  return typeof reply === 'string' ? reply : JSON.stringify(reply);
}
