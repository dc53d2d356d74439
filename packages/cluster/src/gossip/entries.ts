/**
 * How two entries about one member combine. The order of arrival does not matter, so all lists come to agree.
 *
 * 1. The higher incarnation wins whole.
 * 2. Within one incarnation the higher counter brings its facts, the worse health wins, and accusers add up.
 * 3. Only a new incarnation ends an accusation. A higher counter may have been under way since before a crash.
 */
import { CONFIRMATIONS, type Entry, HEALTHS, NO_FACTS } from './messages.ts';

export function unheardEntry(actor: number): Entry {
  return { actor, incarnation: 0, counter: 0, health: 'alive', accusers: [], facts: NO_FACTS };
}

/** Answers `known` itself if `told` adds nothing. */
export function mergeEntries(known: Entry, told: Entry): Entry {
  if (told.incarnation !== known.incarnation) return told.incarnation > known.incarnation ? told : known;
  const isWorse = HEALTHS.indexOf(told.health) > HEALTHS.indexOf(known.health);
  const added = told.accusers.filter((accuser) => !known.accusers.includes(accuser));
  const hasMore = added.length > 0 && known.accusers.length < CONFIRMATIONS;
  if (!isWorse && !hasMore && told.counter <= known.counter) return known;
  return {
    ...(told.counter > known.counter ? told : known),
    health: isWorse ? told.health : known.health,
    accusers: hasMore ? [...known.accusers, ...added].slice(0, CONFIRMATIONS) : known.accusers,
  };
}

/** Whether `entry` shows a later heartbeat than `other`. */
export function isLater(entry: Entry, other: Entry): boolean {
  return entry.incarnation === other.incarnation
    ? entry.counter > other.counter
    : entry.incarnation > other.incarnation;
}

/** A node that was cut off holds everybody to be down. To the others, such a verdict is only an accusation. */
export function asHearsay(told: Entry): Entry {
  return told.health === 'down' && told.accusers.length < CONFIRMATIONS ? { ...told, health: 'suspect' } : told;
}
