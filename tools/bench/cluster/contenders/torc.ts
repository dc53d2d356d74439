/** Runs a Torc ring from this checkout in the cluster benchmark. */
import { nodeNames, profileFlags, ringNodeCommands, mainFileOf } from '../../ring.ts';
import { type Program, startServer } from '../../server-process.ts';
import { keyNameOf } from '../load-connection.ts';
import { keysByLeader } from '../leaders.ts';
import { respConnectionOpener } from '../resp-connection.ts';
import type { Cluster, Contender } from './contender.ts';

export const torc: Contender = {
  meaning: 'the defaults: durable on two nodes before the reply, linearizable reads',
  warmOperations: 1_500_000,
  takesPartIn: () => true,
  find: () => ({ software: `Node ${process.version}` }),
  start: async (folder, { torcMain = mainFileOf(), profileFolder }, nodes) =>
    startRing(await ringNodeCommands(folder, torcMain, profileFlags(profileFolder), nodeNames(nodes))),
};

export async function startRing(programs: readonly Program[]): Promise<Cluster> {
  const servers = await Promise.all(programs.map(startServer));
  const ports = servers.map(({ port }) => port);
  return {
    servers,
    ports,
    open: respConnectionOpener(false),
    isPlainResp: true,
    keysByLeader: (keys) => keysByLeader(ports, keys.map(keyNameOf)),
  };
}
