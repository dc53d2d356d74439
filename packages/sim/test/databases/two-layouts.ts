/** A simulated ring whose database 0 is sharded and whose database 1 is unsharded. */
import assert from 'node:assert/strict';
import { withUnshardedPlacementClass } from '@torc/cluster/layout/unsharded-class';
import { withShardingLayout } from '@torc/cluster/topology/database-layout';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { ClusterWorld, buildInitialTopology } from '../../src/cluster/cluster-world.ts';
import type { ReplyRecordingConnection } from '../../src/cluster/reply-recording-connection.ts';
import type { SimMember } from '../../src/cluster/sim-member.ts';
import { SimCoverageAndFaultProbe, type SimCoverageAndFaultProbeOptions } from '../../src/probe.ts';
import { SimRandom } from '../../src/random.ts';

export const [SHARDED, UNSHARDED] = [0, 1];

/** The words of a command. A string is split at its spaces. */
export type CommandArgs = string | readonly string[];

export async function startRingWithBothLayouts(
  always: SimCoverageAndFaultProbeOptions['always'] = [],
): Promise<ClusterWorld> {
  const random = new SimRandom(1).fork('two layouts');
  const probe = new SimCoverageAndFaultProbe({ random: random.fork('probe'), cruelty: 0, always });
  const sharded = buildInitialTopology({
    members: ['a1', 'a2', 'a3'].map((id) => ({ id, host: id, rack: 'r', dc: 'a', weight: 100 })),
    partitionBits: 2,
    classes: [{ name: 'main', replicaCount: 3, replicaCountByDc: [] }],
    buckets: ['sharded', 'unsharded'].map((name, db) => ({ name, db, conflict: 'latest', placementClass: 'main' })),
  });
  const topology = withShardingLayout(withUnshardedPlacementClass(sharded), [UNSHARDED], 'unsharded');
  const world = new ClusterWorld({
    random,
    probe,
    topology,
    roomyShare: 1,
    engineScale: 16,
    reportViolation: assert.fail,
  });
  await world.start();
  await world.pass(2500);
  return world;
}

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
