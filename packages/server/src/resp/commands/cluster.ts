/** CLUSTER: what its subcommands, in the folder of that name, do. */
import { clusterCountkeysinslot } from './cluster/countkeysinslot.ts';
import { clusterGetkeysinslot } from './cluster/getkeysinslot.ts';
import { clusterHelp } from './cluster/help.ts';
import { clusterInfo } from './cluster/info.ts';
import { clusterKeyslot } from './cluster/keyslot.ts';
import { clusterMyid } from './cluster/myid.ts';
import { clusterNodes } from './cluster/nodes.ts';
import { clusterShards } from './cluster/shards.ts';
import { clusterSlots } from './cluster/slots.ts';
import type { Command } from '../command.ts';
import { wrongArity } from '../dispatch.ts';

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
