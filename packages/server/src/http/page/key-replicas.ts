/** Reads the replicas of a key from the reply of TORC.EXPLAIN, whose lines are a stable interface. */
import type { KeyReplicas, Replica } from '@torc/dashboard/model';
import { UNSHARDED_PLACEMENT_CLASS } from '../../status.ts';

export function parseKeyReplicas(lines: readonly string[]): KeyReplicas {
  const find = (pattern: RegExp): string[] => lines.flatMap((line) => pattern.exec(line)?.slice(1) ?? []);
  const [slot, position] = find(/^key: .*, slot (\d+), position (0x[\da-f]+)$/);
  const [partition, placementClass] = find(/^partition: (\d+) of class ([^,]+),/);
  return {
    slot: Number(slot),
    position: Number(position) / 2 ** 32,
    partition: partition === undefined || placementClass === UNSHARDED_PLACEMENT_CLASS ? null : Number(partition),
    replicas: partition === undefined ? [onlyReplica(find(/^(?:winner|sibling|damaged): (.*)$/))] : ringReplicas(lines),
  };
}

function onlyReplica(versions: readonly string[]): Replica {
  return { node: null, isLeader: true, match: 'same', held: versions.join('; ') || 'no record' };
}

function ringReplicas(lines: readonly string[]): Replica[] {
  const leader = lines.flatMap((line) => /^leader: ([^\s,]+)(?:,|$)/.exec(line)?.[1] ?? [])[0];
  const replicas = lines.flatMap((line) => {
    const [, node, held = ''] = /^seat \d+: ([^\s,]+).*?, (?:votes|filling|down): (.*)$/.exec(line) ?? [];
    return node === undefined ? [] : [{ node, held, isKnown: !/^(did not answer|cannot be read)/.test(held) }];
  });
  const leading = replicas.find(({ node, isKnown }) => node === leader && isKnown);
  return replicas.map(({ node, held, isKnown }) => ({
    node,
    isLeader: node === leading?.node,
    match: !isKnown || leading === undefined ? 'unknown' : held === leading.held ? 'same' : 'differs',
    held,
  }));
}
