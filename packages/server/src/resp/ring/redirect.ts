/**
 * `MOVED`, for rings whose clients are all clients of Redis Cluster: most of these read the slots anew only when they
 * get it. A node sends it only for a slot of which it has no replica, so elections cause none, and the node that is
 * named has had its replica since before this one lost its own. Without `--redirect moved` it is sent only by a
 * member that is being removed (`ring/departure.ts`).
 */
import { positionOf, slotOf } from '@torc/base/position';
import { ringFor } from '../../admin/cluster/client-view.ts';
import { isNodeRedis } from './departure.ts';
import type { RingHost } from '../../admin/ring-host.ts';
import type { Session } from '@torc/commands/session';

/** The error reply for a command whose keys are in the partition of argument `keyAt`; `undefined`: it is forwarded. */
export function movedReply(session: Session, host: RingHost, keyAt: number): string | undefined {
  const isForAll = host.redirect === 'moved';
  if (!isForAll && !isNodeRedis(session)) return undefined;
  const { ring, leaders } = host;
  const { args, db } = session;
  const position = positionOf(args.bytes, args.starts[keyAt] as number, args.ends[keyAt] as number);
  if (!isForAll && !session.departure.redirects(db, position, host)) return undefined;
  const replicas = ring.replicasAt(db, position);
  if (replicas.some(({ actor }) => actor === ring.actor)) return undefined;
  const able = replicas.filter(({ actor, counted }) => counted && !ring.isDown(actor)).map(({ actor }) => actor);
  const leader = leaders.leaderOf(leaders.partitionAt(db, position) ?? 0);
  const to = able.find((actor) => actor === leader) ?? able[0];
  const place = to === undefined ? undefined : ringFor(session, host).placeOf(ring.nameOf(to));
  return place && `MOVED ${slotOf(position)} ${place.host}:${place.respPort}`;
}
