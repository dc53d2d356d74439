/** The ring of this checkout. */
import { profileFlags, ringPrograms } from '../../ring.ts';
import { type Program, startServer } from '../../server-process.ts';
import { nameOf } from '../lane.ts';
import { keysByLeader } from '../leaders.ts';
import { respLanes } from '../resp-lane.ts';
import type { Cluster, Contender } from './contender.ts';

export const torc: Contender = {
  meaning: 'the defaults: durable on two nodes before the reply, linearizable reads',
  warmOperations: 1_500_000,
  find: () => ({ software: `Node ${process.version}` }),
  start: async (folder, { torcMain, profileFolder }) =>
    startRing(await ringPrograms(folder, torcMain, profileFlags(profileFolder))),
};

export async function startRing(programs: readonly Program[]): Promise<Cluster> {
  const servers = await Promise.all(programs.map(startServer));
  const ports = servers.map(({ port }) => port);
  return { servers, ports, open: respLanes(false), keysByLeader: (keys) => keysByLeader(ports, keys.map(nameOf)) };
}
