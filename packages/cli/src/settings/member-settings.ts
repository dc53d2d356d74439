/** The settings of `torc start` for ring membership and peer authentication. */
import { parseBucketList } from '@torc/server/join/bucket-list';
import { parseDatabaseList } from '@torc/server/join/database-list';
import { parseAddress } from '@torc/server/join/node-address';
import { FIRST_PARTITIONS, MAX_MEMBERS, parsePeerList, PeerListError } from '@torc/server/join/peer-list';
import { InvalidArgumentError } from 'commander';
import { choice, list, onOff, option, type Setting, text, whole } from './setting.ts';

export const MEMBER_SETTINGS: readonly Setting[] = [
  text(
    'node',
    'name',
    'name of this node in the ring; used with --peers, --expect, --join or --standby',
    undefined,
    option('node'),
  ),
  list(
    'peers',
    'initial members of the ring, as name=host:peer-port separated by commas; each may be followed by /resp=, /dc=, /rack=, /host= and /weight=',
    (peers) => ({ members: asArgument(() => parsePeerList(peers)) }),
  ),
  onOff(
    'bootstrap',
    'create the ring given by --peers or --expect if the data directory is new; has no effect otherwise',
    option('mayFound'),
  ),
  list(
    'bucket',
    'how each database (bucket) of a new ring handles concurrent writes; for example, db1:siblings keeps all concurrent values in database 1; requires --peers, and must be the same on all nodes',
    (buckets) => ({ buckets: asArgument(() => parseBucketList(buckets)) }),
  ),
  list(
    'unsharded',
    'databases of a new ring that stay unsharded however it grows, such as 0-15 or none; all others are sharded; with --peers, it must be the same on all nodes',
    (databases) => ({ unsharded: asArgument(() => parseDatabaseList(databases)) }),
  ),
  list(
    'sharded',
    'databases of a new ring that are sharded from the start; by default only database 0 is, once the ring has more than three nodes; with --peers, it must be the same on all nodes',
    (databases) => ({ sharded: asArgument(() => parseDatabaseList(databases)) }),
  ),
  {
    ...choice(
      'partitions',
      'initial number of partitions, which doubles as the ring grows; requires --peers, and must be the same on all nodes',
      String(FIRST_PARTITIONS),
      ['4', '8', '16', '32', '64', '128', '256'],
      (count) => (Number(count) === FIRST_PARTITIONS ? {} : { partitions: Number(count) }),
    ),
    takes: 'n',
    native: 'number',
  },
  whole(
    'expect',
    'create a ring of this many nodes, and wait for the others to join; requires --bootstrap',
    undefined,
    [1, MAX_MEMBERS],
    option('expect'),
  ),
  text(
    'join',
    'host:port',
    'join a new or existing ring through the node with this client address; append @peer-port if that node uses a custom peer port',
    undefined,
    (endpoint) => {
      asArgument(() => parseAddress(endpoint));
      return { join: endpoint };
    },
  ),
  onOff(
    'join-unlisted',
    'join the ring if this node is not listed in --peers, so that all nodes can share the same settings',
    option('joinsUnlisted'),
  ),
  onOff('standby', 'wait until torc add or torc replace makes this node a member', option('standby')),
  {
    ...choice(
      'admit',
      'which nodes may join with --join: any node that authenticates, or only those added by torc add, torc replace or the autoscaler',
      'any',
      ['any', 'added'],
      option('admit'),
    ),
    takes: 'nodes',
  },
  whole(
    'peer-port',
    'port for connections from other members; defaults to --port plus 10000',
    undefined,
    [1, 65_535],
    option('peerPort'),
  ),
  text(
    'peer-secret-file',
    'file',
    'file of shared secrets that members use to authenticate each other, one per line',
    undefined,
    option('peerSecretFile'),
  ),
  {
    ...choice(
      'peer-auth',
      'whether peers must authenticate; use optional while adding the first secret or certificates to a running ring',
      'required',
      ['required', 'optional'],
      option('peerAuth'),
    ),
    takes: 'need',
  },
];

export function asArgument<T>(parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof PeerListError)) throw error;
    throw new InvalidArgumentError(error.message);
  }
}
