/**
 * From a directory and a place to the list of all members: what `torc start --bootstrap --expect` and `--join` do
 * before there is a node. The protocol is in `founding.ts` and `joining.ts`; here are sockets, pauses and the disk.
 * `docs/protocols/join.md`.
 *
 * 1. A directory that has its list asks nobody.
 * 2. The list is durable before it is given back: before anything acts by it, or tells it.
 * 3. Only a directory that can become a member's asks: the list may be closed with that question.
 */
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { MembershipError, requireUnused } from '@torc/node/membership/enrol';
import { askServer, AskError, parseEndpoint } from '../net/ask-server.ts';
import { DirectoryLock } from '../directory/directory-lock.ts';
import { FsDisk } from '../ports/disk-fs.ts';
import { nameOf } from '../directory/lock-holder.ts';
import type { NodeLog } from '../log/node-log.ts';
import { requireLoopback } from '../net/loopback.ts';
import { PeerPort } from '../ports/transport-tcp.ts';
import { FormingServer } from './forming-server.ts';
import { Founding } from './founding.ts';
import { decodeAnswer, JoinRefusal, type JoinAnswer } from './join-answer.ts';
import { Joining } from './joining.ts';
import { readMembers, writeMembers, type StoredMembers } from './members-file.ts';
import { memberText, parseMember, PEER_PORT_OFFSET, PeerListError, type ListedMember } from './peer-list.ts';
import { onStranger } from './stranger.ts';

export interface FormOptions {
  readonly dataDirectory: string;
  readonly host: string;
  /** For clients; peers find the node 10,000 above. 0 picks free ones for both. */
  readonly port: number;
  /** The attributes given for this node. The rest has its defaults, or is what the directory knows. */
  readonly own: Partial<Pick<ListedMember, 'node' | 'dc' | 'rack' | 'hostLabel' | 'weight'>>;
  /** Found a cluster of so many, or join that of the node behind a server, `host:port`. */
  readonly how: { readonly expect: number } | { readonly join: string };
  readonly log: NodeLog;
  /** Called once others can ask this node. */
  readonly waits: (own: ListedMember) => void;
}

const ASK_PAUSE_MS = 250;
const ASK_WAIT_MS = 1000;
/** Free ports that are tried when any will do. */
const MOST_PICKS = 64;

type List = readonly ListedMember[];

/** `undefined`: it was stopped before the cluster was there. Rejects with a `MembershipError` or `JoinRefusal` that says what to do. */
export async function formCluster(options: FormOptions, stopped: Promise<unknown>): Promise<StoredMembers | undefined> {
  requireLoopback(options.host);
  const lock = await DirectoryLock.acquire(options.dataDirectory, (holder) => {
    options.log.emit('waits-for-holder', { holder: nameOf(holder) });
  });
  const disk = new FsDisk(options.dataDirectory, lock.tenure.require);
  try {
    const stored = readMembers(disk);
    if (stored !== undefined) return asBefore(stored, options);
    requireUnused(disk);
    const formed = await waitForAll(options, stopped);
    if (formed !== undefined) await writeMembers(disk, formed);
    return formed;
  } finally {
    lock.release();
  }
}

/** Refuses what says something else than the list. */
function asBefore(stored: StoredMembers, { own, port }: FormOptions): StoredMembers {
  const known = stored.members.find(({ node }) => node === stored.node) as ListedMember;
  const asked = { ...known, ...own, ...(port === 0 ? {} : { respPort: port }) };
  if (memberText(asked) === memberText(known)) return stored;
  throw new MembershipError(
    `the directory is that of ${memberText(known)}, and ${memberText(asked)} was to be started on it. Members are fixed: start it with the flags of its first start`,
  );
}

async function waitForAll(options: FormOptions, stopped: Promise<unknown>): Promise<StoredMembers | undefined> {
  const { how, waits } = options;
  const ports = await openPorts(options);
  const end = new AbortController();
  try {
    const own = ownEntry(options, ports.server.port);
    const formed =
      'expect' in how
        ? found(own, how.expect, ports, options.log)
        : join(own, how.join, ports.server, { log: options.log, signal: end.signal });
    waits(own);
    const members = await Promise.race([formed, stopped.then(() => undefined)]);
    return members === undefined ? undefined : { node: own.node, members };
  } finally {
    end.abort();
    ports.peerPort.close();
    await ports.server.close();
  }
}

/** Settles when all are here; never, when they do not come. */
function found(own: ListedMember, expect: number, { server, peerPort }: Ports, log: NodeLog): Promise<List> {
  const founding = new Founding(own, expect);
  return new Promise((resolve, reject) => {
    const look = (): void => {
      if (founding.list !== undefined) resolve(founding.list);
    };
    server.node = {
      answer: (asker) => {
        const isNew = !founding.names.includes(asker.node);
        const answer = founding.ask(asker, performance.now());
        if (isNew) log.emit('founder-asked', { peer: asker.node, here: founding.names.length, expected: expect });
        look();
        return answer;
      },
      get waitsFor() {
        const { names } = founding;
        return `it founds one of ${expect} nodes, and ${names.length} came so far, ${names.join(', ')}`;
      },
    };
    onStranger(peerPort, ({ node, clusterId }) => {
      reject(
        new MembershipError(
          `node ${node} of cluster ${clusterId} looks for a member here: that cluster is there already, and no second one is founded beside it. If this is ${own.node} with a new disk, start it with --join and the address of another member; if not, choose another --port`,
        ),
      );
    });
    look();
  });
}

interface JoinSetting {
  readonly log: NodeLog;
  readonly signal: AbortSignal;
}

/** Asks until it is told the list, or the signal ends it. */
async function join(
  own: ListedMember,
  asked: string,
  server: FormingServer,
  { log, signal }: JoinSetting,
): Promise<List | undefined> {
  const joining = new Joining(own, asked);
  let progress = 'it has not asked yet';
  const said = new Set<string>();
  server.node = {
    answer: () => ({ state: 'waiting', here: 0, expected: 0, ask: joining.endpoints }),
    get waitsFor() {
      return `it waits to join that of ${asked}: ${progress}`;
    },
  };
  while (!signal.aborted) {
    const outcome = await askOnce(joining, own);
    if (typeof outcome !== 'string') return outcome;
    progress = outcome;
    // Each once: a founder that is away is asked again and again, and others between.
    if (!said.has(outcome)) log.emit('waits-to-join', { told: outcome });
    said.add(outcome);
    await sleep(ASK_PAUSE_MS, undefined, { signal }).catch(() => undefined);
  }
  return undefined;
}

/** One question: the list, or how things stand, for people. */
async function askOnce(joining: Joining, own: ListedMember): Promise<List | string> {
  const { endpoint } = joining;
  try {
    const answer = await askServer(parseEndpoint(endpoint), ['TORC.JOIN', memberText(own)], { waitMs: ASK_WAIT_MS });
    const decoded = decodeAnswer(answer);
    const list = joining.heard(decoded);
    if (list !== undefined) return list;
    return progressOf(endpoint, decoded);
  } catch (error) {
    if (error instanceof JoinRefusal) joining.refused(error, performance.now());
    else if (error instanceof AskError) joining.silent();
    else throw error;
    return error.message;
  }
}

function progressOf(endpoint: string, answer: JoinAnswer): string {
  if (answer.state === 'formed') return `${endpoint} has the list`;
  if (answer.expected === 0) return `${endpoint} waits itself, and founds nothing`;
  return `${answer.here} of ${answer.expected} nodes are there`;
}

interface Ports {
  readonly server: FormingServer;
  readonly peerPort: PeerPort;
}

/** The ports that the member will have: so of two nodes that claim one place, one gets no further. */
async function openPorts({ host, port }: FormOptions): Promise<Ports> {
  if (port + PEER_PORT_OFFSET > 65_535) {
    throw new PeerListError(
      `port ${port} leaves no peer port, which is ${PEER_PORT_OFFSET} above it: use a lower --port`,
    );
  }
  for (let attempt = 1; ; attempt += 1) {
    const server = await FormingServer.open(host, port);
    const peerPort = new PeerPort({ host, port: server.port + PEER_PORT_OFFSET });
    try {
      await peerPort.bound;
      return { server, peerPort };
    } catch (error) {
      await server.close();
      // A free port whose peer port is taken, or none at all: another one.
      if (port !== 0 || attempt === MOST_PICKS) throw error;
    }
  }
}

/** Throws a `PeerListError` for names and weights that are none. */
function ownEntry({ host, own }: FormOptions, respPort: number): ListedMember {
  const node = own.node ?? `${hostname().replaceAll(/[^\w.-]/g, '-')}-${respPort}`;
  const usual = parseMember(`${node}=${host}:${respPort + PEER_PORT_OFFSET}`);
  return parseMember(memberText({ ...usual, ...own }));
}
