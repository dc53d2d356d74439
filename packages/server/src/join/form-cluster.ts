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
import { DirectoryLock } from '../directory/directory-lock.ts';
import { nameOf } from '../directory/lock-holder.ts';
import type { NodeLog } from '../log/node-log.ts';
import { logRefusals } from '../log/peer-refusals.ts';
import { AskError } from '../net/ask-server.ts';
import { endpointText } from '../net/endpoint.ts';
import { NodeCredentials } from '../node-credentials.ts';
import { PeerDialer } from '../peer-auth/peer-dialer.ts';
import { FsDisk } from '../ports/disk-fs.ts';
import { PeerPort } from '../ports/transport-tcp.ts';
import { type ProtectionOptions, requireProtection } from '../protection.ts';
import { clientTls } from '../tls/node-tls.ts';
import { askToJoin } from './ask-member.ts';
import { FormingServer } from './forming-server.ts';
import { Founding } from './founding.ts';
import { decodeAnswer, joinReply, JoinRefusal, type JoinAnswer } from './join-answer.ts';
import { Joining } from './joining.ts';
import { readMembers, writeMembers, type StoredMembers } from './members-file.ts';
import { parseAddress } from './node-address.ts';
import { type AddressOptions, formingHost, ownAddress, type OwnAddress } from './own-address.ts';
import { memberText, parseMember, PEER_PORT_OFFSET, PeerListError, type ListedMember } from './peer-list.ts';
import type { Peering } from './peering.ts';
import { parseQuestion } from './questions.ts';
import { onStranger } from './stranger.ts';

export interface FormOptions extends AddressOptions, ProtectionOptions {
  readonly dataDirectory: string;
  /** For clients. 0 picks a free one. */
  readonly port: number;
  /** 10,000 above `port` without it. */
  readonly peerPort?: number;
  /** The attributes given for this node. The rest has its defaults, or is what the directory knows. */
  readonly own: Partial<Pick<ListedMember, 'node' | 'dc' | 'rack' | 'hostLabel' | 'weight'>>;
  /** Found a cluster of so many, or join that of the node behind a server, `host:port`. */
  readonly how: { readonly expect: number } | { readonly join: string };
  readonly log: NodeLog;
  /** Called once others can ask this node. */
  readonly waits: (own: ListedMember) => void;
}

const ASK_PAUSE_MS = 250;
/** Free ports that are tried when any will do. */
const MOST_PICKS = 64;

type List = readonly ListedMember[];

interface Formed extends StoredMembers {
  readonly address: OwnAddress;
}

/** `undefined`: it was stopped before the cluster was there. Rejects with a `MembershipError` or `JoinRefusal` that says what to do. */
export async function formCluster(options: FormOptions, stopped: Promise<unknown>): Promise<Peering | undefined> {
  const { dataDirectory, how, log } = options;
  const lock = await DirectoryLock.acquire(dataDirectory, (holder) => {
    log.emit('waits-for-holder', { holder: nameOf(holder) });
  });
  const disk = new FsDisk(dataDirectory, lock.tenure.require);
  // The list is on the disk: that this node founds or joins has been settled by it.
  const rest = { mayFound: true, ...('join' in how && { seed: parseAddress(how.join) }) };
  try {
    const stored = readMembers(disk);
    if (stored !== undefined) return { ...asBefore(stored, options), ...rest };
    requireUnused(disk);
    const formed = await waitForAll(options, stopped);
    if (formed !== undefined) await writeMembers(disk, formed);
    return formed && { ...formed, ...rest };
  } finally {
    lock.release();
  }
}

/** Refuses a name or attributes that are not those of the list. The address may be a new one. */
function asBefore(stored: StoredMembers, options: FormOptions): Formed {
  const known = stored.members.find(({ node }) => node === stored.node) as ListedMember;
  const asked = { ...known, ...options.own };
  if (memberText(asked) !== memberText(known)) {
    throw new MembershipError(
      `the directory is that of ${memberText(known)}, and ${memberText(asked)} was to be started on it. Members are fixed: start it with the flags of its first start`,
    );
  }
  const { port, peerPort = port === 0 ? known.peerPort : usualPeerPort(port) } = options;
  const usual = { host: formingHost(options, known.host), respPort: port === 0 ? known.respPort : port, peerPort };
  return { ...stored, address: ownAddress(options, usual) };
}

async function waitForAll(options: FormOptions, stopped: Promise<unknown>): Promise<Formed | undefined> {
  const { how, waits, log } = options;
  const credentials = new NodeCredentials(options, options.own.node);
  const ports = await openPorts(options, credentials);
  const { own, address, server, peerPort } = ports;
  const end = new AbortController();
  try {
    if (options.insecure === true) log.emit('insecure', { bind: address.bind.join() });
    credentials.watch(log);
    peerPort.gate.answerer = (from, line) => {
      const question = parseQuestion(line);
      return question?.kind === 'join' && server.node
        ? joinReply(server.node.answer, question.member, from)
        : undefined;
    };
    const dialer = new PeerDialer(own.node, credentials.peers);
    const formed =
      'expect' in how
        ? found(own, how.expect, ports, log)
        : join(own, how.join, server, { log, dialer, signal: end.signal });
    waits(own);
    const members = await Promise.race([formed, stopped.then(() => undefined)]);
    return members && { node: own.node, members, address };
  } finally {
    end.abort();
    credentials.close();
    peerPort.close();
    await server.close();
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
  readonly dialer: PeerDialer;
  readonly signal: AbortSignal;
}

/** Asks until it is told the list, or the signal ends it. */
async function join(
  own: ListedMember,
  asked: string,
  server: FormingServer,
  setting: JoinSetting,
): Promise<List | undefined> {
  const { log, signal } = setting;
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
    const outcome = await askOnce(joining, own, setting);
    if (typeof outcome !== 'string') return outcome;
    progress = outcome;
    // Each once: a founder that is away is asked again and again, and others between.
    if (!said.has(outcome) && !signal.aborted) log.emit('waits-to-join', { told: outcome });
    said.add(outcome);
    await sleep(ASK_PAUSE_MS, undefined, { signal }).catch(() => undefined);
  }
  return undefined;
}

/** One question: the list, or how things stand, for people. */
async function askOnce(joining: Joining, own: ListedMember, { dialer, signal }: JoinSetting): Promise<List | string> {
  const { endpoint } = joining;
  try {
    const decoded = decodeAnswer(await askToJoin(dialer, parseAddress(endpoint), own, signal));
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
  readonly own: ListedMember;
  readonly address: OwnAddress;
  readonly server: FormingServer;
  readonly peerPort: PeerPort;
}

/** The ports that the member will have: so of two nodes that claim one place, one gets no further. */
async function openPorts(options: FormOptions, { certificates, peers }: NodeCredentials): Promise<Ports> {
  const { port, log } = options;
  const host = formingHost(options);
  const { bind } = ownAddress(options, { host, respPort: port, peerPort: 0 });
  requireProtection(options, { bind, port, isMember: true });
  const tls = clientTls(options, certificates, log);
  const refusals = logRefusals(log, () => performance.now());
  const refused = (node: string, why: string): void => refusals({ node }, why);
  for (let attempt = 1; ; attempt += 1) {
    const server = await FormingServer.open({ host, bind, port, tls }, peers.methods.includes('none'));
    try {
      const respPort = server.port;
      const address = ownAddress(options, { host, respPort, peerPort: options.peerPort ?? usualPeerPort(respPort) });
      const own = ownEntry(options, address);
      // There are no members yet: any node that proves itself may ask.
      const keeper = { node: own.node, credentials: peers, isMember: () => true, refused };
      const peerPort = new PeerPort({ host: bind, port: address.peerPort }, keeper);
      await peerPort.bound;
      return { own, address, server, peerPort };
    } catch (error) {
      await server.close();
      // A free port whose peer port is taken, or none at all: another one.
      if (port !== 0 || attempt === MOST_PICKS) throw error;
    }
  }
}

function usualPeerPort(port: number): number {
  if (port + PEER_PORT_OFFSET <= 65_535) return port + PEER_PORT_OFFSET;
  throw new PeerListError(
    `port ${port} leaves no peer port, which is ${PEER_PORT_OFFSET} above it: use a lower --port, or --peer-port`,
  );
}

/** Throws a `PeerListError` for names and weights that are none. */
function ownEntry({ own }: FormOptions, { advertised: { host, respPort, peerPort } }: OwnAddress): ListedMember {
  const node = own.node ?? `${hostname().replaceAll(/[^\w.-]/g, '-')}-${respPort}`;
  const usual = parseMember(`${node}=${endpointText({ host, port: peerPort })}/resp=${respPort}`);
  return parseMember(memberText({ ...usual, ...own }));
}
