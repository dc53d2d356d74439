/** CLUSTER: what its subcommands, in the folder of that name, do. */
import { clusterCountkeysinslot } from './countkeysinslot.ts';
import { clusterGetkeysinslot } from './getkeysinslot.ts';
import { clusterHelp } from './help.ts';
import { clusterInfo } from './info.ts';
import { clusterKeyslot } from './keyslot.ts';
import { clusterMyid } from './myid.ts';
import { clusterNodes } from './nodes.ts';
import { clusterShards } from './shards.ts';
import { clusterSlots } from './slots.ts';
import type { Command } from '../../command.ts';
import { wrongArity } from '../../dispatch.ts';

export const cluster: Command = {
  name: 'cluster',
  writes: false,
  arity: -2,
  flags: [],
  keys: [0, 0, 0],
  group: 'cluster',
  since: '3.0.0',
  summary: 'Tells where keys live, in the words of Redis Cluster.',
  complexity: 'Depends on subcommand',
  syntax: '',
  subcommands: [
    clusterCountkeysinslot,
    clusterGetkeysinslot,
    clusterHelp,
    clusterInfo,
    clusterKeyslot,
    clusterMyid,
    clusterNodes,
    clusterShards,
    clusterSlots,
  ],
  run(session): void {
    session.reply.error(wrongArity(cluster));
  },
};
