/** Compares the settings of a joining node with those of the ring, for the plan of `torc add` and for the logs. */
import { DEFAULT_USER } from '@torc/commands/acl/user';
import { parseDatabaseNumbers } from '@torc/commands/admin/ring/database-list';
import { memberOf } from '@torc/control/member';
import type { TorcNode } from '@torc/node/node';
import { eventClassesText } from '@torc/node/pubsub/keyspace-events';
import {
  formatReplicationFactor,
  type ReplicationFactor,
  replicationFactorOf,
} from '@torc/ring/membership/initial-replicas';
import { hashPassword } from '../acl/passwords.ts';
import type { Users } from '../acl/users.ts';

const NAMES = [
  'maxmemory',
  'maxmemory-policy',
  'notify-keyspace-events',
  'requirepass',
  'users',
  'autoscale',
  'replicas',
  'zone',
  'read-level',
  'write-level',
  'may-shard',
] as const;

/** The settings that a joining node reports to the ring. `requirepass` and `users` are digests. */
export type JoinSettings = { readonly [Name in (typeof NAMES)[number]]?: string | undefined };

/** The parts of a member, or of a standalone node, that have the ring's settings. */
export interface RingSettingsSource {
  readonly node: TorcNode;
  readonly users: Users;
}

/** Keeps the known settings whose values are safe to print, and to store in the log of a membership change. */
export function parseJoinSettings(fields: Readonly<Record<string, unknown>>): JoinSettings {
  const isValid = (value: unknown): boolean => typeof value === 'string' && /^[!-~]{0,64}$/.test(value);
  return Object.fromEntries(NAMES.filter((name) => isValid(fields[name])).map((name) => [name, fields[name]]));
}

/** The databases that the addition of a node with these settings may shard. A malformed list permits nothing. */
export function shardableDatabasesOf({ 'may-shard': list = 'none' }: JoinSettings): number[] {
  const databases = parseDatabaseNumbers(list);
  return typeof databases === 'string' ? [] : databases;
}

/** Describes each difference between the settings of the node `name` and those of the ring, and its effect. */
export function settingDifferences(name: string, own: JoinSettings, { node, users }: RingSettingsSource): string[] {
  const differences = [
    ...budgetDifferences(own, node),
    ...userDifferences(own, users),
    ...eventDifferences(own, node),
    ...levelDifferences(own, node),
  ];
  return differences.map((text) => `${name} has ${text}`);
}

/** Like `settingDifferences`, for the plan of an addition. */
export function joinSettingNotes(name: string, own: JoinSettings, ring: RingSettingsSource): string[] {
  const autoscaler = `${name} has --autoscale: it scales the ring by its own policy whenever no other member does`;
  const topology = memberOf(ring.node)?.ring.topology;
  return [
    ...settingDifferences(name, own, ring),
    ...(topology === undefined ? [] : replicaDifferences(name, own, replicationFactorOf(topology))),
    ...(own.autoscale === undefined ? [] : [autoscaler]),
  ];
}

/** Unlike the other settings, `--replicas` has no effect on a restart either, so it is compared at every start. */
export function replicaDifferences(name: string, { replicas }: JoinSettings, ring: ReplicationFactor): string[] {
  const kept = formatReplicationFactor(ring);
  if (replicas === undefined || replicas === kept) return [];
  return [`${name} has --replicas ${replicas}, but the ring keeps ${kept}: use torc replicas to change it`];
}

function budgetDifferences(own: JoinSettings, { evictor }: TorcNode): string[] {
  const { maxBytes, policy } = evictor.settings.maxmemory;
  const ring = { maxmemory: String(maxBytes), 'maxmemory-policy': policy };
  return (['maxmemory', 'maxmemory-policy'] as const)
    .filter((name) => own[name] !== undefined && own[name] !== ring[name])
    .map((name) => `--${name} ${own[name]}, but the ring keeps ${ring[name]}: use CONFIG SET to change it`);
}

function userDifferences(own: JoinSettings, { sharedLines }: Users): string[] {
  const defaultRules = sharedLines.find((line) => line.startsWith(`user ${DEFAULT_USER} `))?.split(' ') ?? [];
  const effect =
    defaultRules.includes('on') && defaultRules.includes('nopass')
      ? 'the ring needs no password, so the setting applies only on that node'
      : "the ring's users apply instead";
  const differences: string[] = [];
  if (own.requirepass !== undefined && !defaultRules.some((rule) => digestOf(rule) === own.requirepass))
    differences.push(`a requirepass that is not the ring's password; ${effect}: use CONFIG SET to change the password`);
  if (own.users !== undefined && own.users !== digestOf(...sharedLines))
    differences.push(`other ACL users than the ring; ${effect}: use ACL SETUSER or ACL LOAD to change the users`);
  return differences;
}

/** The flag applies to each node separately, until CONFIG SET overrides it for the whole ring. */
function eventDifferences({ 'notify-keyspace-events': own = '' }: JoinSettings, { broker }: TorcNode): string[] {
  const ring = eventClassesText(broker.eventClasses);
  if (own === ring) return [];
  const flag = `--notify-keyspace-events "${own}"`;
  if (broker.eventClassesVersion === 0)
    return [`${flag} instead of "${ring}", which applies to the keys that it leads: give all nodes the same value`];
  return own === '' ? [] : [`${flag}, but the ring keeps "${ring}": use CONFIG SET to change it`];
}

/** A forgotten flag would silently weaken the consistency for the new node's clients. */
function levelDifferences(own: JoinSettings, { levels }: TorcNode): string[] {
  return (['read', 'write'] as const).flatMap((access) => {
    const [level, usual] = [own[`${access}-level`] ?? 'quorum', String(levels.ofNode[access])];
    if (level === usual) return [];
    return `--${access}-level ${level} instead of ${usual}, which applies to its own clients: use torc db levels to set levels for the whole ring`;
  });
}

export function digestOf(...lines: readonly string[]): string {
  return hashPassword(Buffer.from(lines.join('\n'), 'latin1'));
}
