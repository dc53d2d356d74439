/**
 * The stores under comparison, in the order of the report. Each acknowledges a SET when two of its three replicas have
 * it.
 */
import { cassandra } from './cassandra.ts';
import type { Contender } from './contender.ts';
import { earlier } from './earlier.ts';
import { etcd } from './etcd.ts';
import { floor } from './floor.ts';
import { replicatedRedisContender } from './redis.ts';
import { torcPeerTls, torcTls } from './torc-tls.ts';
import { torc } from './torc.ts';

export const contenderNames = [
  'torc',
  'torc-peer-tls',
  'torc-tls',
  'floor',
  'redis-wait',
  'valkey-wait',
  'etcd',
  'cassandra',
  'earlier',
] as const;

export type ContenderName = (typeof contenderNames)[number];

export const contenders: Readonly<Record<ContenderName, Contender>> = {
  torc,
  'torc-peer-tls': torcPeerTls,
  'torc-tls': torcTls,
  floor,
  'redis-wait': replicatedRedisContender('redis'),
  'valkey-wait': replicatedRedisContender('valkey'),
  etcd,
  cassandra,
  earlier,
};
