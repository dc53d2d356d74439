/** The buckets of a simulated ring, and the names of their keys in verdicts. */

export const LATEST_DB = 0;
export const SIBLINGS_DB = 1;
/** A `latest` bucket with its own number of copies, if the plan has one. */
export const OTHER_DB = 2;

export interface BucketKey {
  readonly db: number;
  readonly key: string;
}

export function nameOf({ db, key }: BucketKey): string {
  return `${db}/${key}`;
}

/** Whether a key of this name answers one value. */
export function isLatest(name: string): boolean {
  return !name.startsWith(`${SIBLINGS_DB}/`);
}
