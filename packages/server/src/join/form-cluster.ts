/**
 * Creates or joins a ring for `torc start --bootstrap --expect`, `--join` and `--standby`. This runs before the node
 * itself is started. The protocol is in `bootstrap-registry.ts` and `join-state-machine.ts`; this file does the network
 * and disk I/O. See `docs/internals/protocols/join.md`.
 *
 * 1. If the data directory already has a member list or topology, no other node is contacted.
 * 2. The member list or topology is durable before it is returned, and therefore before it is used or sent to other
 *    nodes.
 * 3. The data directory is validated before any join request is sent, because such a request may make this node a
 *    member.
 */
import { CodecError, fallbackOn } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import type { PeerIdentity } from '@torc/base/ports/transport';
import {
  MembershipError,
  requireUnusedDataDirectory,
  enrolAdmittedNode,
  requireNotRemovedFromRing,
} from '@torc/ring/membership/enrol';
import { initialShardingLayouts, type NewRingChoices } from '@torc/ring/membership/initial-sharding-layouts';
import { encodeTopology, firstTopology } from '@torc/ring/membership/first-topology';
import { readIdentity } from '@torc/ring/membership/identity-file';
import { readTopology, decodeTopologyFile } from '@torc/ring/membership/topology-file';
import { FRAME_KIND_HELLO } from '@torc/wire/frame/frame';
import { FRAME_READY, FrameReader, NEED_MORE } from '@torc/wire/frame/frame-reader';
import { decodeHello } from '@torc/wire/frame/hello';
import { isDefaultReplicationFactor, unknownDcProblem } from '@torc/ring/membership/initial-replicas';
import { DirectoryLock } from '../directory/directory-lock.ts';
import { describeHolder } from '../directory/lock-holder.ts';
import type { NodeLog } from '../log/node-log.ts';
import { peerRefusalLogger } from '../log/peer-refusals.ts';
import { NodeCredentials } from '../node-credentials.ts';
import { loadUsersReadOnly } from '../open-users.ts';
import { PeerDialer } from '../peer-auth/peer-dialer.ts';
import { FsDisk } from '../ports/disk-fs.ts';
import { PeerPort } from '../ports/transport-tcp.ts';
import { type SecurityOptions, requireSecureBind } from '../secure-bind.ts';
import { clientTlsSettings } from '../tls/node-tls.ts';
import { type JoinSuccess, RingJoinRetryLoop } from './ring-join-retry-loop.ts';
import { BootstrapServer } from './bootstrap-server.ts';
import { BootstrapNodeRegistry } from './bootstrap-registry.ts';
import { joinAdmittedAnswer, replyTextForJoinRequest, JoinRefusal, PASSWORD_REFUSAL } from './join-answer.ts';
import { readMembers, type StoredMembers, writeMembers } from '../directory/members-file.ts';
import { parseAddress } from '../settings/node-address.ts';
import { type AddressOptions, hostToAdvertise, ownAddress, type OwnAddress } from '../settings/own-address.ts';
import { type OwnNameLocationAndWeight, ownMemberEntry, defaultPeerPort } from '../settings/own-entry.ts';
import { memberText, type PeerListEntry, randomClusterId } from '../settings/peer-list.ts';
import type { PeerSettings } from './peer-network.ts';
import { encodeJoinCandidate, parsePeerRequest } from './peer-requests.ts';
import { giveRingTimeToCall, newRingRefusal, type RingCall, ringCallOf } from './ring-call.ts';
import { joinSettingsOf, type JoinSettingsSource } from './own-join-settings.ts';
import { allMembersHaveAddresses, toJoiningNode, membersWithAddresses } from './topology-members.ts';

const IDLE_TIMEOUT_MS = 3000;

interface Bootstrap extends NewRingChoices {
  readonly expect: number;
}

interface JoinVia {
  readonly join: string;
  /** Fallback addresses, tried when `join` does not respond. */
  readonly others?: readonly string[];
}

type FormationMode = Bootstrap | JoinVia | { readonly standby: true };

export interface FormClusterOptions extends AddressOptions, SecurityOptions, JoinSettingsSource {
  readonly dataDirectory: string;
  /** The client port. 0 picks a free port. */
  readonly port: number;
  /** The port for connections from other nodes. Default: `port` + 10,000. */
  readonly peerPort?: number;
  /**
   * The member attributes that were set explicitly for this node. Omitted ones come from the data directory, or have
   * their defaults.
   */
  readonly own: OwnNameLocationAndWeight;
  /** Bootstrap a ring of `expect` nodes, join through the node at `host:port`, or wait in standby to be added. */
  readonly how: FormationMode;
  readonly log: NodeLog;
  /**
   * Called when this node has begun to accept requests from other nodes. `own` is this node's entry for the member
   * list.
   */
  readonly waits: (own: PeerListEntry) => void;
}

/** Maximum number of attempts to find a free pair of ports when the port is 0. */
const MAX_PORT_ATTEMPTS = 64;

interface Formed {
  readonly node: string;
  readonly joined: JoinSuccess;
  readonly address: OwnAddress;
}

/**
 * Returns `undefined` if the node was stopped before the ring was formed. Rejects with a `MembershipError` or
 * `JoinRefusal` that suggests a fix.
 */
export async function formCluster(
  options: FormClusterOptions,
  stopped: Promise<unknown>,
): Promise<PeerSettings | undefined> {
  const { dataDirectory, how, log } = options;
  const lock = await DirectoryLock.acquire(dataDirectory, (holder) => {
    log.emit('waits-for-holder', { holder: describeHolder(holder) });
  });
  const disk = new FsDisk(dataDirectory, lock.lockGuard.require);
  // `mayFound` allows a node with an empty data directory to create a new cluster. The flag only has an effect on a
  // node that is in the stored list of founding members. It is therefore safe to set it always, even for a node that
  // joins an existing cluster.
  const rest = { mayFound: true, ...('join' in how && { seed: parseAddress(how.join) }) };
  try {
    const known = knownMembers(disk);
    if (known !== undefined) return { ...peeringOf(known, existingMemberAddress(known, options), how), ...rest };
    requireUnusedDataDirectory(disk);
    const formed = await waitForAll(options, disk, stopped);
    return (
      formed && { ...peeringOf(await storeMembership(disk, formed.node, formed.joined), formed.address, how), ...rest }
    );
  } finally {
    lock.release();
  }
}

/** Several founders start from a member list without a topology only if it describes their ring (`newRing`). */
function peeringOf(
  { node, members }: KnownMembers,
  address: OwnAddress,
  how: FormationMode,
): Omit<PeerSettings, 'mayFound'> {
  const isSoleFounder = members.length === 1;
  const choices: NewRingChoices = 'expect' in how ? how : {};
  return {
    node,
    members,
    address,
    isSoleFounder,
    role: 'expect' in how ? 'bootstrap' : 'join',
    ...(isSoleFounder && { ...initialShardingLayouts(choices, members), replicas: choices.replicas }),
  };
}

/**
 * Returns the address of a node that is already a member. The address may have changed, but this throws if the name or
 * attributes differ from the stored member list.
 */
function existingMemberAddress(
  { node: name, members, hasChanged }: KnownMembers,
  options: FormClusterOptions,
): OwnAddress {
  const known = members.find(({ node }) => node === name) as PeerListEntry;
  // Once the membership has changed, ignore the weight in the startup flags. `torc weight` may have changed the node's
  // weight since its first start.
  const asked = { ...known, ...options.own, ...(hasChanged && { weight: known.weight }) };
  if (memberText(asked) !== memberText(known)) {
    throw new MembershipError(
      `the directory belongs to ${memberText(known)}, but the flags describe ${memberText(asked)}: use the flags of its first start. To change the weight use torc weight; for other attributes use torc replace`,
    );
  }
  const { port, peerPort = port === 0 ? known.peerPort : defaultPeerPort(port) } = options;
  const usual = { host: hostToAdvertise(options, known.host), respPort: port === 0 ? known.respPort : port, peerPort };
  return ownAddress(options, usual);
}

async function waitForAll(
  options: FormClusterOptions,
  disk: Disk,
  stopped: Promise<unknown>,
): Promise<Formed | undefined> {
  const { how, waits, log } = options;
  const credentials = new NodeCredentials(options, options.own.node);
  credentials.password.users = loadUsersReadOnly(options);
  // Only the founder's users become those of the ring.
  const needsPassword = 'expect' in how && credentials.password.isRequired;
  const ports = await openPorts(options, credentials);
  const { own, address, server, peerPort } = ports;
  const end = new AbortController();
  try {
    if (options.insecure === true) log.emit('insecure', { bind: address.bind.join() });
    credentials.watch(log);
    const dialer = new PeerDialer(own.node, credentials.peers);
    const freeBytes = (): number => disk.freeBytes();
    const settings = joinSettingsOf(options);
    const { join: asked, others = [] } = 'join' in how ? how : {};
    const joiner =
      'expect' in how
        ? undefined
        : new RingJoinRetryLoop({ own, asked, others, freeBytes, settings, log, dialer, signal: end.signal });
    server.node = joiner;
    if (needsPassword) server.joinsAtPeerPort = address.advertised.peerPort;
    let ringCall: RingCall | undefined;
    peerPort.authenticator.onRequest = (from, line, isByName, hasProof) => {
      const question = parsePeerRequest(line);
      ringCall ??= ringCallOf(from, question, isByName);
      if (question?.kind === 'describe')
        return joiner && encodeJoinCandidate({ member: own, freeBytes: freeBytes(), settings });
      if (question?.kind === 'roll-call' && question.address !== undefined) joiner?.onContacted(question.address);
      if (question?.kind !== 'join' || server.node === undefined) return undefined;
      return needsPassword && !hasProof
        ? PASSWORD_REFUSAL
        : replyTextForJoinRequest(server.node.answer, question.member, from);
    };
    const create = async (bootstrap: Bootstrap): Promise<JoinSuccess> => {
      const [ring] = await Promise.all([
        found(own, bootstrap, ports, log),
        options.port !== 0 && giveRingTimeToCall(peerPort),
      ]);
      if (ringCall !== undefined) throw newRingRefusal(own.node, ringCall);
      return ring;
    };
    const formed = 'expect' in how ? create(how) : joiner?.run();
    waits(own);
    const joined = await Promise.race([formed, stopped.then(() => undefined)]);
    return joined && { node: own.node, joined, address };
  } finally {
    end.abort();
    credentials.close();
    peerPort.close();
    await server.close();
  }
}

/** Resolves when all expected nodes have arrived. There is no timeout. */
function found(own: PeerListEntry, how: Bootstrap, { server, peerPort }: Ports, log: NodeLog): Promise<JoinSuccess> {
  const { expect } = how;
  const founding = new BootstrapNodeRegistry(own, expect);
  return new Promise((resolve, reject) => {
    const look = (): void => {
      if (founding.list === undefined) return;
      const problem = unknownDcProblem(founding.list, how.replicas);
      if (problem === undefined) resolve(newRing(founding.list, how));
      else reject(new MembershipError(`cannot create the cluster: ${problem}`));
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
        return `bootstrapping a ring of ${expect} nodes, ${names.length} present so far: ${names.join(', ')}`;
      },
    };
    onForeignPeer(peerPort, ({ node, clusterId }) => {
      reject(
        new MembershipError(
          `cannot bootstrap a new cluster: node ${node} of the existing cluster ${clusterId} expects a member at this address. If this is ${own.node} with a new disk, start it with --join and the address of another member; otherwise choose another --port`,
        ),
      );
    });
    look();
  });
}

/**
 * Describes a new ring as its founder stores it, and later sends it to the other members. The member list suffices if
 * there are no others, or if all databases are sharded and have the default replication factor. Otherwise the founder
 * computes the first topology, with the addresses of all members.
 */
function newRing(members: readonly PeerListEntry[], choices: NewRingChoices): JoinSuccess {
  const settings = { ...initialShardingLayouts(choices, members), replicas: choices.replicas };
  const isListEnough = settings.unsharded.length === 0 && isDefaultReplicationFactor(settings.replicas);
  if (members.length === 1 || isListEnough) return { state: 'formed', members };
  return joinAdmittedAnswer(encodeTopology(firstTopology(randomClusterId(), members.map(toJoiningNode), settings)));
}

interface Ports {
  readonly own: PeerListEntry;
  readonly address: OwnAddress;
  readonly server: BootstrapServer;
  readonly peerPort: PeerPort;
}

/**
 * Binds this node's client and peer ports before it joins a ring. Holding the ports ensures that no other node can
 * register with the same address.
 */
async function openPorts(options: FormClusterOptions, { certificates, peers }: NodeCredentials): Promise<Ports> {
  const { port, log, zone } = options;
  const host = hostToAdvertise(options);
  const { bind } = ownAddress(options, { host, respPort: port, peerPort: 0 });
  requireSecureBind(options, { bind, port, isMember: true });
  const tls = clientTlsSettings(options, certificates, log);
  const refusals = peerRefusalLogger(log, () => performance.now());
  const refused = (node: string, why: string): void => refusals({ node }, why);
  for (let attempt = 1; ; attempt += 1) {
    const server = await BootstrapServer.open({ host, bind, port, tls }, peers.methods.includes('none'));
    try {
      const respPort = server.port;
      const address = ownAddress(options, { host, respPort, peerPort: options.peerPort ?? defaultPeerPort(respPort) });
      const own = ownMemberEntry({ ...options.own, ...(zone !== undefined && { rack: zone }) }, address);
      const keeper = { node: own.node, credentials: peers, refused };
      const peerPort = new PeerPort({ host: bind, port: address.peerPort }, keeper);
      await peerPort.bound;
      return { own, address, server, peerPort };
    } catch (error) {
      await server.close();
      // The peer port derived from the client port may be in use or out of range. If the system chose the client port
      // (port 0), try again with another one.
      if (port !== 0 || attempt === MAX_PORT_ATTEMPTS) throw error;
    }
  }
}

interface KnownMembers extends StoredMembers {
  /**
   * Whether the ring's membership has changed since its creation. If so, the members were read from the stored topology
   * instead of the list of founding members.
   */
  readonly hasChanged: boolean;
}

/**
 * Reads the ring's members from the data directory. Uses the stored topology if it contains addresses, and otherwise
 * the stored list of founding members. Returns `undefined` if neither exists. Throws a `MembershipError` if this node
 * has been removed from the ring.
 */
function knownMembers(disk: Disk): KnownMembers | undefined {
  requireNotRemovedFromRing(disk);
  const identity = readIdentity(disk);
  const topology = identity && readTopology(disk);
  if (identity !== undefined && topology !== undefined && allMembersHaveAddresses(topology)) {
    return { node: identity.node, members: membersWithAddresses(topology), hasChanged: true };
  }
  const stored = readMembers(disk);
  return stored && { ...stored, hasChanged: false };
}

/** Stores the member list or topology from the reply, and resolves when it is durable. */
async function storeMembership(disk: Disk, node: string, joined: JoinSuccess): Promise<KnownMembers> {
  if (joined.state === 'formed') {
    await writeMembers(disk, { node, members: joined.members });
    return { node, members: joined.members, hasChanged: false };
  }
  const bytes = new Uint8Array(Buffer.from(joined.topology, 'base64'));
  const topology = decodeTopologyFile(bytes);
  const actor = topology?.members.find(({ id }) => id === node)?.actor;
  if (topology === undefined || actor === undefined || !allMembersHaveAddresses(topology)) {
    throw new JoinRefusal(
      'refused',
      `cannot join the ring: the received topology does not include ${node}, or lacks the address of a member`,
    );
  }
  await enrolAdmittedNode(disk, node, { actor, topology: bytes });
  return { node, members: membersWithAddresses(topology), hasChanged: true };
}

/**
 * Calls `found` if a member of an existing cluster connects to this node while this node is bootstrapping a new
 * cluster. That happens only if this node used to belong to the existing cluster and has lost its disk. The caller must
 * then stop bootstrapping, so as not to create a second cluster.
 */
function onForeignPeer(port: PeerPort, found: (who: PeerIdentity) => void): void {
  port.authenticator.onPeer = ({ socket, head }) => {
    const reader = new FrameReader();
    socket.setTimeout(IDLE_TIMEOUT_MS, () => socket.destroy());
    const received = (chunk: Uint8Array): void => {
      reader.feed(chunk);
      const progress = reader.next();
      if (progress === NEED_MORE) return;
      // Ignore the connection unless its first frame is a hello of the current peer protocol version.
      const who = progress === FRAME_READY && reader.kind === FRAME_KIND_HELLO ? identityIn(reader) : undefined;
      socket.destroy();
      if (who !== undefined) found(who);
    };
    socket.on('data', received).resume();
    if (head !== undefined) received(head);
  };
}

function identityIn({ bytes, start, end }: FrameReader): PeerIdentity | undefined {
  return fallbackOn([CodecError], undefined, () => decodeHello(bytes, start, end).identity);
}
