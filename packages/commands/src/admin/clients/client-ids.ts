/**
 * Each node numbers its connections from 1. A *ring id* adds a multiple of the member's actor number, so it is unique
 * in the ring and names its node. Except with `--client-scope node`, a member's connections have only ring ids.
 */

const IDS_PER_MEMBER = 1e11;

/** Returns `id` itself if it is a ring id. */
export function ringClientId(actor: number, id: number): number {
  return id < IDS_PER_MEMBER ? actor * IDS_PER_MEMBER + id : id;
}

/** Returns `undefined` unless `id` is a ring id. */
export function actorOfClientId(id: number): number | undefined {
  return id < IDS_PER_MEMBER ? undefined : Math.floor(id / IDS_PER_MEMBER);
}
