/** The settings of `torc start` for ring membership and peer authentication. */
import { parseBucketList } from '@torc/server/settings/bucket-list';
import { parseDatabaseList } from '@torc/server/settings/database-list';
import { parseAddress } from '@torc/server/settings/node-address';
import {
  DEFAULT_PARTITION_COUNT,
  MAX_MEMBERS,
  MEMBER_NAME_PATTERN,
  parsePeerList,
} from '@torc/server/settings/peer-list';
import { parseReplicas } from '@torc/server/settings/replicas';
import { InvalidArgumentError } from 'commander';
import { repetitionWarning } from '../flags/repeated-flags.ts';
import type { ResolvedSettings } from './resolve-settings.ts';
import { choiceSetting, listSetting, booleanSetting, type Setting, textSetting, integerSetting } from './setting.ts';

export const RING_MEMBER_SETTINGS: readonly Setting[] = [
  textSetting(
    'node',
    'name',
    'name of this node in the ring; used with --peers, --expect, --join or --standby',
    'node',
  ),
  listSetting(
    'peers',
    'initial members of the ring, as name=host:peer-port separated by commas; each may be followed by /resp=, /dc=, /rack=, /host= and /weight=',
    (peers) => ({ members: parsePeerList(peers) }),
  ),
  booleanSetting(
    'bootstrap',
    'create the ring given by --peers or --expect if the data directory is new; has no effect otherwise',
    'mayFound',
  ),
  {
    ...textSetting(
      'replicas',
      'n',
      'replicas of each key in a new ring, such as 5, or east=3,west=2 for each data centre; with --peers, it must be the same on all nodes; torc replicas changes it later',
      (text) => ({ replicas: parseReplicas(text) }),
    ),
    defaultValue: '3',
    tomlType: 'number',
    hasImplicitDefault: true,
  },
  textSetting(
    'zone',
    'name',
    'availability zone, which is reported to clients and becomes the rack of this member; unlike --rack, it needs no entry in --peers and may change between starts; once all members have one, replicas move to spread over the zones',
    (zone) => ({ zone: validName(zone) }),
  ),
  textSetting(
    'machine-id',
    'name',
    "identifies the machine, only for the warning about members that share it under different host labels; by default it is derived from the kernel's boot id, and off exempts this node",
    (id) => ({ machineId: validName(id) }),
  ),
  listSetting(
    'bucket',
    'how each database (bucket) of a new ring handles concurrent writes; for example, db1:siblings keeps all concurrent values in database 1; requires --peers, and must be the same on all nodes',
    (buckets) => ({ buckets: parseBucketList(buckets) }),
  ),
  listSetting(
    'unsharded',
    'databases of a new ring that are unsharded, such as 0-15 or none; all others are sharded; with --peers, it must be the same on all nodes',
    (databases) => ({ unsharded: parseDatabaseList(databases) }),
  ),
  listSetting(
    'sharded',
    'databases of a new ring that are sharded from the start; by default only database 0 is, if the ring starts with more nodes than replicas; with --peers, it must be the same on all nodes',
    (databases) => ({ sharded: parseDatabaseList(databases) }),
  ),
  listSetting(
    'may-shard',
    'databases that are sharded when this node is added to a ring and gives it more nodes than replicas, such as 0; a database whose recorded uses would fail, or are unknown, stays unsharded',
    (databases) => ({ mayShard: parseDatabaseList(databases) }),
  ),
  {
    ...choiceSetting(
      'partitions',
      'initial number of partitions, which doubles as the ring grows; requires --peers, and must be the same on all nodes',
      String(DEFAULT_PARTITION_COUNT),
      ['4', '8', '16', '32', '64', '128', '256'],
      (count) => (Number(count) === DEFAULT_PARTITION_COUNT ? {} : { partitions: Number(count) }),
    ),
    valueName: 'n',
    tomlType: 'number',
  },
  integerSetting(
    'expect',
    'create a ring of this many nodes, and wait for the others to join; requires --bootstrap',
    undefined,
    [1, MAX_MEMBERS],
    'expect',
  ),
  textSetting(
    'join',
    'host:port',
    'join a new or existing ring through the node with this client address; append @peer-port if that node uses a custom peer port',
    (endpoint) => {
      parseAddress(endpoint);
      return { join: endpoint };
    },
  ),
  booleanSetting(
    'join-unlisted',
    'join the ring if this node is not listed in --peers, so that all nodes can share the same settings',
    'joinsUnlisted',
  ),
  booleanSetting('standby', 'wait until torc add or torc replace makes this node a member', 'standby'),
  {
    ...choiceSetting(
      'admit',
      'which nodes may join with --join: any node that authenticates, or only those added by torc add, torc replace or the autoscaler',
      'any',
      ['any', 'added'],
      'admit',
    ),
    valueName: 'nodes',
  },
  integerSetting(
    'peer-port',
    'port for connections from other members; defaults to --port plus 10000',
    undefined,
    [1, 65_535],
    'peerPort',
  ),
  textSetting(
    'peer-secret-file',
    'file',
    'file of shared secrets that members use to authenticate each other, one per line',
    'peerSecretFile',
  ),
  {
    ...choiceSetting(
      'peer-auth',
      'whether peers must authenticate; use optional while adding the first secret or certificates to a running ring',
      'required',
      ['required', 'optional'],
      'peerAuth',
    ),
    valueName: 'need',
  },
];

/** Warns of members in a valid `--peers` list that have an attribute twice, as in `/dc=east/dc=west`. */
export function repeatedAttributeWarnings({ resolved }: ResolvedSettings): string[] {
  const { text = '', where } = resolved.find(({ setting }) => setting.name === 'peers') ?? {};
  return text.split(',').flatMap((member) => {
    const [[node] = [], ...attributes] = member
      .trim()
      .split('/')
      .map((pair) => pair.split('='));
    return [...new Set(attributes.map(([name]) => name))].flatMap((name) => {
      const values = attributes.filter(([other]) => other === name).map(([, value = '']) => value);
      return repetitionWarning(`${where}: /${name} of ${node}`, values, false) ?? [];
    });
  });
}

function validName(text: string): string {
  if (MEMBER_NAME_PATTERN.test(text)) return text;
  throw new InvalidArgumentError('expected at most 64 letters, digits, dots, dashes and underscores.');
}
