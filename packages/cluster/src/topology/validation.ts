/** Validates a topology against the rules in `topology.ts` and `limits.ts`, and describes each violation. */
import { MAX_PARTITION_BITS } from '../ring/partitions.ts';
import { isValidName, isPrintableText, TOPOLOGY_LIMITS } from './limits.ts';
import { isMemberChangeUnfinished } from './member-change.ts';
import type { ReplicationFactor } from './replication-factor.ts';
import {
  allowsMembershipChanges,
  usesTopologyVoting,
  needsUnanimousVote,
  partitionCountOf,
  TopologyError,
  UNSHARDED_PLACEMENT_CLASS,
  MIN_FORMAT_FOR_REPLICATION_CHANGES,
  MIN_FORMAT_FOR_UNSHARDED_DBS,
  UNSHARDED_PARTITION_COUNT,
  type Member,
  type PlacementClassWithReplicas,
  type PlacedReplica,
  type PartitionPlacement,
  type Topology,
} from './topology.ts';

/**
 * Maximum number of violations reported. Without a limit, one error repeated in every partition would produce thousands
 * of lines.
 */
const MAX_FAULTS = 20;

/** Returns up to `MAX_FAULTS` violations. The list is empty if the topology is valid. */
export function validationErrorsOf(topology: Topology): readonly string[] {
  const faults: string[] = [];
  const fault = (condition: boolean, what: () => string): void => {
    if (condition && faults.length < MAX_FAULTS) faults.push(what());
  };
  checkHead(topology, fault);
  checkMembers(topology, fault);
  const byActor = new Map(topology.members.map((member) => [member.actor, member]));
  checkVoters(topology, byActor, fault);
  fault(
    topology.classes.length > TOPOLOGY_LIMITS.classes,
    () => `more than ${TOPOLOGY_LIMITS.classes} placement classes`,
  );
  checkSorted('classes', topology.classes, (one) => one.name, fault);
  for (const placed of topology.classes) checkClass(topology, placed, byActor, fault);
  checkBuckets(topology, fault);
  checkHistory(topology, fault);
  if (allowsMembershipChanges(topology)) checkGrowth(topology, byActor, fault);
  else
    fault(
      hasGrowth(topology),
      () =>
        `topology format ${topology.formatNumber} is too old for the contents of this topology: a later format is required for addresses, planned replicas, membership changes, labels or data centre fencing state`,
    );
  return faults;
}

/** Returns the topology if it is valid. Otherwise throws a `TopologyError` with the first violations. */
export function requireValidTopology(topology: Topology): Topology {
  const faults = validationErrorsOf(topology);
  if (faults.length > 0) throw new TopologyError(faults.slice(0, 3).join('; '));
  return topology;
}

type Fault = (condition: boolean, what: () => string) => void;

function checkHead({ clusterId, formatNumber, epoch, partitionBits, nextActor }: Topology, fault: Fault): void {
  fault(!isValidName(clusterId), () => `"${clusterId}" is not a valid cluster id`);
  fault(
    !isIntegerBetween(formatNumber, 1, 0xffff),
    () => `${formatNumber} is not a valid format number for a topology`,
  );
  fault(!isIntegerBetween(epoch, 1, Number.MAX_SAFE_INTEGER), () => `${epoch} is not a valid epoch`);
  fault(
    !isIntegerBetween(partitionBits, 0, MAX_PARTITION_BITS),
    () => `2^${partitionBits} is not a valid number of partitions`,
  );
  fault(
    !isIntegerBetween(nextActor, 1, TOPOLOGY_LIMITS.actor + 1),
    () => `${nextActor} is not valid as the next unassigned numeric node id`,
  );
}

function checkMembers({ members, nextActor }: Topology, fault: Fault): void {
  fault(members.length > TOPOLOGY_LIMITS.members, () => `more than ${TOPOLOGY_LIMITS.members} members`);
  checkSorted('members', members, (member) => member.actor, fault);
  const ids = new Set<string>();
  const firstOnHost = new Map<string, Member>();
  for (const member of members) {
    const { id, actor, host, rack, dc, weight } = member;
    for (const name of [id, host, rack, dc])
      fault(!isValidName(name), () => `"${name}" is not a valid node, host, rack or data centre name`);
    fault(ids.has(id), () => `two members are called ${id}`);
    fault(!isIntegerBetween(actor, 1, TOPOLOGY_LIMITS.actor), () => `${actor} is not a valid numeric node id`);
    fault(
      actor >= nextActor,
      () =>
        `numeric id ${actor} of ${id} is not below the next unassigned id, ${nextActor}, so it could be assigned twice`,
    );
    fault(!isIntegerBetween(weight, 0, TOPOLOGY_LIMITS.weight), () => `${weight} is not a valid weight for ${id}`);
    const other = firstOnHost.get(host) ?? member;
    fault(
      other.rack !== rack || other.dc !== dc,
      () => `${other.id} and ${id} share host ${host} but differ in rack or data centre`,
    );
    ids.add(id);
    firstOnHost.set(host, other);
  }
}

function checkVoters({ voters }: Topology, byActor: ReadonlyMap<number, Member>, fault: Fault): void {
  fault(
    voters.length === 0 || voters.length > TOPOLOGY_LIMITS.voters,
    () => `${voters.length} voters; expected 1 to ${TOPOLOGY_LIMITS.voters}`,
  );
  checkSorted('voters', voters, (actor) => actor, fault);
  for (const actor of voters) fault(!byActor.has(actor), () => `voter ${actor} is not a member`);
}

function checkHistory(topology: Topology, fault: Fault): void {
  const { history = [] } = topology;
  fault(
    history.length > (usesTopologyVoting(topology) ? TOPOLOGY_LIMITS.history : 0),
    () => `too many history entries: ${history.length}`,
  );
  checkSorted('past changes', history, ({ epoch }) => epoch, fault);
  for (const { epoch, wallMs, by, text } of history) {
    const isSound =
      isIntegerBetween(epoch, 1, topology.epoch) &&
      isIntegerBetween(wallMs, 0, Number.MAX_SAFE_INTEGER) &&
      isValidName(by);
    fault(
      !isPrintableText(text, TOPOLOGY_LIMITS.changeBytes) || !isSound,
      () => `the topology history entry of epoch ${epoch} is malformed`,
    );
  }
}

function hasGrowth({ changes, classes, labels, members }: Topology): boolean {
  const parts = [changes, labels, ...classes.map(({ homes }) => homes), ...members.map(({ address }) => address)];
  return (
    parts.some((part) => part !== undefined) || classes.some(({ placements }) => placements.some(needsUnanimousVote))
  );
}

function checkGrowth(topology: Topology, byActor: ReadonlyMap<number, Member>, fault: Fault): void {
  const { classes, labels = [], members } = topology;
  for (const { id, address } of members) {
    fault(
      address !== undefined && !isPrintableText(address, TOPOLOGY_LIMITS.addressBytes),
      () => `the address of ${id} is malformed`,
    );
  }
  for (const { name, placements, homes = [] } of classes) {
    fault(
      homes.length !== placements.length,
      () =>
        `replication group ${name} has ${homes.length} planned replica sets for ${placements.length} partitions; expected one per partition`,
    );
    homes.forEach((home, partition) => {
      const min = Math.min(placements[partition]?.replicas.length ?? 0, 1);
      fault(
        !areOnDistinctHosts(home, byActor) || !isIntegerBetween(home.length, min, TOPOLOGY_LIMITS.replicationFactor),
        () =>
          `replication group ${name}, partition ${partition}: the planned replicas must be members on distinct hosts`,
      );
    });
  }
  fault(labels.length > TOPOLOGY_LIMITS.labels, () => `more than ${TOPOLOGY_LIMITS.labels} labels`);
  checkSorted('labels', labels, ({ key }) => key, fault);
  for (const { key, value } of labels) {
    fault(
      !isValidName(key) || !isPrintableText(value, TOPOLOGY_LIMITS.labelBytes),
      () => `the label "${key}" is malformed`,
    );
  }
  checkChanges(topology, fault);
}

function areOnDistinctHosts(actors: readonly number[], byActor: ReadonlyMap<number, Member>): boolean {
  const hosts = actors.map((actor) => byActor.get(actor)?.host);
  return hosts.every((host, at) => host !== undefined && hosts.indexOf(host) === at);
}

function checkChanges({ changes = [], formatNumber }: Topology, fault: Fault): void {
  const open = changes.filter(isMemberChangeUnfinished).length;
  fault(
    open > TOPOLOGY_LIMITS.openChanges,
    () => `more than ${TOPOLOGY_LIMITS.openChanges} changes would be in progress`,
  );
  fault(
    changes.length - open > TOPOLOGY_LIMITS.endedChanges,
    () => `more than ${TOPOLOGY_LIMITS.endedChanges} ended changes`,
  );
  checkSorted('changes', changes, ({ id }) => id, fault);
  for (const { id, kind, factors, node, replacement, by, weight, formerWeight, replicas, bytes, log } of changes) {
    const isSound =
      isIntegerBetween(id, 1, 0xffffffff) &&
      (kind === 'replicas') === (factors !== undefined) &&
      isValidName(by) &&
      [node, replacement].every((name) => name === '' || isValidName(name)) &&
      [weight, formerWeight].every((one) => isIntegerBetween(one, 0, TOPOLOGY_LIMITS.weight)) &&
      isIntegerBetween(replicas, 0, 0xffffffff) &&
      isIntegerBetween(bytes, 0, Number.MAX_SAFE_INTEGER) &&
      isIntegerBetween(log.length, 1, TOPOLOGY_LIMITS.changeLines) &&
      log.every(
        ({ wallMs, text }) =>
          isIntegerBetween(wallMs, 0, Number.MAX_SAFE_INTEGER) && isPrintableText(text, TOPOLOGY_LIMITS.changeBytes),
      );
    fault(!isSound, () => `change ${id} is malformed`);
    if (factors === undefined) continue;
    fault(
      formatNumber < MIN_FORMAT_FOR_REPLICATION_CHANGES,
      () => `topology format ${formatNumber} is too old for a change of the replication factor`,
    );
    for (const factor of [factors.from, factors.to]) checkReplicationFactor(`change ${id}`, factor, fault);
  }
}

function checkReplicationFactor(
  owner: string,
  { replicaCount, replicaCountByDc }: ReplicationFactor,
  fault: Fault,
): void {
  fault(
    !isIntegerBetween(replicaCount, 1, TOPOLOGY_LIMITS.replicationFactor),
    () => `${owner} requests ${replicaCount} replicas; expected 1 to ${TOPOLOGY_LIMITS.replicationFactor}`,
  );
  checkSorted(`data centres of ${owner}`, replicaCountByDc, ({ dc }) => dc, fault);
  for (const { dc, replicaCount: count } of replicaCountByDc) {
    fault(!isValidName(dc), () => `"${dc}" is not a valid data centre name`);
    fault(
      !isIntegerBetween(count, 1, TOPOLOGY_LIMITS.replicationFactor),
      () =>
        `${owner} requests ${count} replicas in data centre ${dc}; expected 1 to ${TOPOLOGY_LIMITS.replicationFactor}`,
    );
  }
  const sum = replicaCountByDc.reduce((total, { replicaCount: count }) => total + count, 0);
  fault(
    replicaCountByDc.length > 0 && sum !== replicaCount,
    () => `${owner}: the replicas per data centre add up to ${sum} instead of ${replicaCount}`,
  );
}

function checkClass(
  topology: Topology,
  placed: PlacementClassWithReplicas,
  byActor: ReadonlyMap<number, Member>,
  fault: Fault,
): void {
  const { name, placements } = placed;
  fault(!isValidName(name), () => `"${name}" is not a valid name for a replication group of databases`);
  checkReplicationFactor(`replication group ${name}`, placed, fault);
  fault(
    name === UNSHARDED_PLACEMENT_CLASS && topology.formatNumber < MIN_FORMAT_FOR_UNSHARDED_DBS,
    () => `topology format ${topology.formatNumber} is too old for unsharded databases`,
  );
  const partitions = partitionCountOf(topology, name);
  fault(
    placements.length !== partitions,
    () => `class ${name}: ${placements.length} placements for ${partitions} partitions`,
  );
  for (const [partition, placement] of placements.entries()) {
    const why = faultOfPlacement(placement, byActor, allowsMembershipChanges(topology) ? 1 : 0);
    fault(why !== undefined, () => `class ${name}, partition ${partition}: ${why}`);
  }
}

/**
 * Validates one partition's replica list, and describes the violation, if any. `maxShared` is how many of its replicas
 * may be on a host that already has another one. Replicas share a host only while a replica is moving between two
 * members on that host.
 */
function faultOfPlacement(
  { number, replicas }: PartitionPlacement,
  byActor: ReadonlyMap<number, Member>,
  maxShared: number,
): string | undefined {
  let shared = 0;
  const isSound = ({ survivor, rebuilding }: PlacedReplica): boolean => survivor !== true || !rebuilding;
  if (!replicas.every(isSound))
    return 'a replica is marked both as rebuilding and as kept after a data centre was fenced; only one is allowed';
  if (!isIntegerBetween(number, 0, TOPOLOGY_LIMITS.placementNumber))
    return `${number} is not a valid version of a replica set`;
  if (number === 0 && replicas.length > 0)
    return 'a partition has replicas, but its replica set has version 0, which is reserved for partitions that never had replicas';
  if (replicas.length > TOPOLOGY_LIMITS.replicas)
    return `${replicas.length} replicas, more than ${TOPOLOGY_LIMITS.replicas}`;
  if (replicas.some(({ rebuilding, counted }) => !counted && !rebuilding))
    return 'a replica is excluded from the quorum, which is allowed only while it is rebuilding';
  for (let at = 0; at < replicas.length; at += 1) {
    const member = byActor.get((replicas[at] as PartitionPlacement['replicas'][number]).actor);
    if (member === undefined) return `replica ${at} belongs to no member of the ring`;
    if (member.state === 'joining') return `${member.id} is still joining, so it must not hold a replica`;
    for (let before = 0; before < at; before += 1) {
      const other = byActor.get((replicas[before] as PartitionPlacement['replicas'][number]).actor);
      if (other?.host !== member.host) continue;
      shared += 1;
      if (other === member || shared > maxShared) return `two replicas on host ${member.host}`;
    }
  }
  return undefined;
}

function checkBuckets({ buckets, classes }: Topology, fault: Fault): void {
  checkSorted('buckets', buckets, ({ db }) => db, fault);
  const names = new Set<string>();
  for (const { name, db, placementClass } of buckets) {
    fault(!isValidName(name), () => `"${name}" is not a valid bucket name`);
    fault(names.has(name), () => `two buckets are called ${name}`);
    fault(
      !isIntegerBetween(db, 0, TOPOLOGY_LIMITS.bucketNumber),
      () => `${db} is not a valid database number for bucket ${name}`,
    );
    fault(
      !classes.some((one) => one.name === placementClass),
      () =>
        `bucket ${name} has an unknown placement class: "${placementClass}" (no replication group of databases has that name)`,
    );
    fault(
      placementClass === UNSHARDED_PLACEMENT_CLASS && db >= UNSHARDED_PARTITION_COUNT,
      () => `database ${db} cannot be unsharded: the highest such database is ${UNSHARDED_PARTITION_COUNT - 1}`,
    );
    names.add(name);
  }
}

/** Requires strictly ascending order, which rules out duplicates and makes the encoding canonical. */
function checkSorted<T>(what: string, list: readonly T[], keyOf: (item: T) => number | string, fault: Fault): void {
  for (let at = 1; at < list.length; at += 1) {
    const before = keyOf(list[at - 1] as T);
    const key = keyOf(list[at] as T);
    fault(!(before < key), () => `${what} are not sorted or contain a duplicate: ${before}, ${key}`);
  }
}

function isIntegerBetween(value: number, min: number, max: number): boolean {
  return Number.isSafeInteger(value) && value >= min && value <= max;
}
