/** Finds the ring-wide settings that a member has not confirmed to this one. The field names are public. */
import type { SharedDocumentExchange } from '@torc/ring/documents/shared-document-exchange';
import type { RingMember } from '../member.ts';

export interface PendingSettings {
  readonly settings: 'levels' | 'eviction' | 'users' | 'functions' | 'indexes';
  /** The members that may still apply an older version. */
  readonly members: readonly string[];
}

export function pendingSettings({ eviction, functions, indexes, levels, ring, users }: RingMember): PendingSettings[] {
  const exchanges: [PendingSettings['settings'], Pick<SharedDocumentExchange, 'pendingMembers'> | undefined][] = [
    ['levels', levels],
    ['eviction', eviction()],
    ['users', users],
    ['functions', functions],
    ['indexes', indexes],
  ];
  return exchanges.flatMap(([settings, exchange]) => {
    const members = exchange?.pendingMembers().map((actor) => ring.nameOf(actor)) ?? [];
    return members.length === 0 ? [] : [{ settings, members }];
  });
}

/** The names of the members that have not confirmed the levels or the budget of a database. */
export function pendingMembersOf({ eviction, levels, ring }: RingMember, db: number): string[] {
  const actors = [
    ...levels.pendingMembers([`read.${db}`, `write.${db}`]),
    ...(eviction()?.pendingMembers([`cache.${db}`]) ?? []),
  ];
  return [...new Set(actors)].map((actor) => ring.nameOf(actor));
}
