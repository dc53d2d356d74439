/** The stores that the throughput benchmark compares, by name, in the order of its report. */
import { cassandra } from './cassandra.ts';
import type { Contender } from './contender.ts';
import { etcd } from './etcd.ts';
import { kvrocksContender, redisWithTls, replicatedRedisContender, singleRedisContender } from './redis.ts';
import { standaloneTorc, standaloneTorcWithTls, torcRing, torcRingWithTls } from './torc.ts';

export type Contenders = Readonly<Record<string, Contender> & { torc: Contender }>;

export const SINGLE_SERVERS: Contenders = {
  torc: standaloneTorc,
  'torc-tls': standaloneTorcWithTls,
  'redis-always': singleRedisContender('redis', 'always'),
  'redis-always-tls': redisWithTls,
  'redis-everysec': singleRedisContender('redis', 'everysec'),
  'redis-off': singleRedisContender('redis', 'off'),
  'valkey-always': singleRedisContender('valkey', 'always'),
  'valkey-off': singleRedisContender('valkey', 'off'),
  'kvrocks-sync': kvrocksContender(true),
  'kvrocks-nosync': kvrocksContender(false),
};

/** Each acknowledges a SET when two of its three replicas have it. */
export const REPLICATED_STORES: Contenders = {
  torc: torcRing,
  'torc-peer-tls': torcRingWithTls('peers'),
  'torc-tls': torcRingWithTls('peers and clients'),
  'redis-wait': replicatedRedisContender('redis'),
  'valkey-wait': replicatedRedisContender('valkey'),
  etcd,
  cassandra,
};
