/** For commands that walk the keys of a bucket: they are written once, for a lone node and for a ring. */
import { positionOf } from '@torc/base/position';
import type { KeyFilter } from '../acl/rights.ts';
import type { Command } from '../command.ts';
import { keyScope } from '../routing/key-scope.ts';
import { failure } from '../render.ts';
import type { Render } from '@torc/server/resp/ring/parked-replies';
import { walkKeys } from './walk-keys.ts';
import type { Session } from '../session.ts';

export const LAST_POSITION = 0xffff_ffff;

/** The fields of a row whose reply takes more than a turn. The arguments are valid until `work` first awaits. */
export function deferred(
  work: (session: Session) => Promise<Render>,
): Pick<Command, 'begin' | 'run' | 'onRing' | 'comesAfterAll'> {
  return { begin: work, run: ({ brought, reply }) => (brought as Render)(reply), onRing: work, comesAfterAll: true };
}

/**
 * Visits the keys that the user may read, in the order of their positions, until `visitor` returns true; their bytes
 * are valid during the call. A walk without `to` is subject to `--key-scope`. Resolves with the error reply if the walk failed.
 */
export async function eachKey(
  session: Session,
  { from = 0, to }: { readonly from?: number; readonly to?: number },
  visitor: KeyFilter,
  isVisible: KeyFilter | undefined = session.visibleKeys(),
): Promise<Render | undefined> {
  const { db, host, node } = session;
  const visit: KeyFilter = isVisible === undefined ? visitor : (...key) => isVisible(...key) && visitor(...key);
  if (host === undefined) {
    await node.keys(db, { from, to: to ?? LAST_POSITION, most: Infinity }, (key) =>
      visit(key.bytes, key.start, key.end),
    );
    return undefined;
  }
  const take = (keys: readonly Uint8Array[]): boolean =>
    keys.some((key) => (to !== undefined && positionOf(key, 0, key.length) > to) || visit(key, 0, key.length));
  const isWanted = to === undefined ? keyScope(host, db) : undefined;
  const failed = await walkKeys(session, host.ring, { db, from, isWanted, take });
  return failed && failure(failed);
}
