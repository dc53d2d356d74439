/**
 * The process of one node of the baseline ("floor") cluster. Its arguments include the peer ports of all nodes:
 * `node floor-server.ts LOG_FILE VALUE_BYTES INDEX CLIENT_PORT PEER_PORT...`.
 * It listens on loopback only, and prints `floor ready` when all peers are connected.
 */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { BaselineNode } from './floor-node.ts';
import { CommitLog } from './log.ts';

const HOST = '127.0.0.1';
const RETRY_MS = 50;

const [logFile = '', ...numbers] = process.argv.slice(2);
const [valueBytes = 0, index = 0, clientPort = 0, ...peerPorts] = numbers.map(Number);

/** Connects to a node with a lower index, and sends this node's index as the first byte. */
async function dial(peer: number): Promise<Socket> {
  for (;;) {
    const socket = connect(peerPorts[peer] as number, HOST);
    try {
      await once(socket, 'connect');
      socket.write(Uint8Array.of(index));
      return socket;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ECONNREFUSED') throw error;
      await sleep(RETRY_MS);
    }
  }
}

const onAccepted = new Map<number, (socket: Socket) => void>();
const links = peerPorts.slice(1).map((_, step) => {
  const peer = (index + 1 + step) % peerPorts.length;
  return peer < index ? dial(peer) : new Promise<Socket>((resolve) => onAccepted.set(peer, resolve));
});
createServer((socket) => {
  socket.once('readable', () => onAccepted.get((socket.read(1) as Buffer).readUInt8())?.(socket));
}).listen(peerPorts[index], HOST);

const node = new BaselineNode(new CommitLog(logFile), valueBytes);
for (const socket of await Promise.all(links)) node.addPeer(socket);
createServer((socket) => node.addClient(socket)).listen(clientPort, HOST, () => process.stdout.write('floor ready\n'));
