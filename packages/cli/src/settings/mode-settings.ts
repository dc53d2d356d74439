/** The settings that decide which kinds of Redis server a node imitates: a single one, a cluster, a Sentinel. */
import { DEFAULT_SENTINEL_NAME } from '@torc/server/serve-defaults';
import { InvalidArgumentError } from 'commander';
import {
  choiceSetting,
  type Setting,
  type StartOptions,
  textSetting,
  integerSetting,
  withImplicitDefault,
} from './setting.ts';

export const REDIS_MODE_SETTINGS: readonly Setting[] = [
  withImplicitDefault(
    choiceSetting(
      'cluster-enabled',
      'with "no", INFO, HELLO and CLUSTER answer as a single Redis server does, for clients that would otherwise switch to cluster mode; a standalone node answers CLUSTER INFO only with an explicit "yes"',
      'yes',
      ['yes', 'no'],
      (chosen) => ({ clusterEnabled: chosen === 'yes' }),
    ),
  ),
  {
    ...textSetting(
      'sentinel-name',
      'name',
      'master name that Sentinel clients ask for; use the same value on all nodes',
      (sentinelName) => {
        // Sentinel's events separate their fields with spaces, and INFO with commas.
        if (/^[\w.:-]{1,128}$/.test(sentinelName)) return { sentinelName };
        throw new InvalidArgumentError('expected up to 128 letters, digits and the characters _ . : -');
      },
    ),
    defaultValue: DEFAULT_SENTINEL_NAME,
  },
  integerSetting(
    'sentinel-port',
    'also act as a Sentinel on this port, with TLS if --tls-port is set; most Sentinel clients can use --port instead',
    undefined,
    [1, 65_535],
    'sentinelPort',
  ),
  choiceSetting(
    'sentinel-minority',
    'what a node without a majority tells Sentinel clients: that the master is "down", or a node on its own side that will "serve" them, possibly with old data',
    'down',
    ['down', 'serve'],
    'sentinelMinority',
  ),
  choiceSetting(
    'sentinel-replica-role',
    'the answer to ROLE on a node that Sentinel lists as a replica; "auto" is "master" until a client asks any node for that list, and then "slave"',
    'auto',
    ['auto', 'master', 'slave'],
    'sentinelReplicaRole',
  ),
  choiceSetting(
    'client-scope',
    'whose connections CLIENT LIST and CLIENT KILL cover; with "auto", those of all members that answer, and a KILL that misses a member replies with an error; "ring" does nothing while a member is down, "reachable" omits such members silently, and "node" covers one node',
    'auto',
    ['auto', 'node', 'ring', 'reachable'],
    'clientScope',
  ),
];

export function clusterDisabledFlagConflicts({ clusterEnabled, keyScope, redirect }: StartOptions): string[] {
  if (clusterEnabled !== false) return [];
  return [
    ...(redirect === 'moved' ? ['--redirect moved'] : []),
    ...(keyScope === 'node' ? ['--key-scope node'] : []),
  ].map((flag) => `${flag} is for cluster clients, which --cluster-enabled no turns away: remove one of the two`);
}
