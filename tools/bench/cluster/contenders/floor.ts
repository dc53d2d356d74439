/**
 * Starts the baseline ("floor") cluster for the cluster benchmark. Its nodes only forward commands, append them to a
 * log and sync that log, so it gives a lower bound on the cost of a replicated store. Its nodes forward every command,
 * whichever node receives it. It therefore takes no part in the workloads in which clients connect directly to a key's
 * leader.
 */
import { join } from 'node:path';
import { freePorts, startServer } from '../../server-process.ts';
import { VALUE_BYTES } from '../load.ts';
import { respConnectionOpener } from '../resp-connection.ts';
import type { Contender } from './contender.ts';

const SERVER = join(import.meta.dirname, '..', 'floor', 'floor-server.ts');

export const floor: Contender = {
  meaning: 'Node processes that only relay, append and sync; every command is forwarded',
  warmOperations: 100_000,
  takesPartIn: ({ clients }) => clients !== 'leader' && clients !== 'cluster',
  find: () => ({ software: `Node ${process.version}` }),
  async start(folder, _options, nodes) {
    const ports = await freePorts(2 * nodes);
    const peerPorts = ports.splice(nodes);
    const servers = await Promise.all(
      ports.map((port, index) => {
        const args = [SERVER, join(folder, `${index}.log`), ...[VALUE_BYTES, index, port, ...peerPorts].map(String)];
        return startServer({ file: process.execPath, args, ready: /^floor ready/m, port });
      }),
    );
    return { servers, ports, open: respConnectionOpener(false), isPlainResp: true };
  },
};
