/** The interface through which administrative commands access the ring. */
import type { MemberAddress } from '@torc/base/address';
import { sha1Hex } from '@torc/base/sha1';
import type { RingApi } from '@torc/control/ring-api';
import type { Autoscaler } from '@torc/control/autoscale/autoscaler';
import type { RingAccess } from '../ring-access.ts';

export interface AdminRingAccess extends RingAccess {
  /** The address of a member, or `undefined` if it is unknown. */
  placeOf(node: string): MemberAddress | undefined;
  /** Set if the member was started with an autoscaling policy. */
  readonly autoscaler?: Pick<Autoscaler, 'status'> | undefined;
}

/** A Redis Cluster node id: 40 hexadecimal digits, stable for a given cluster and node name. */
export function redisNodeId({ clusterId }: RingApi, node: string): string {
  return sha1Hex(`${clusterId}/${node}`);
}
