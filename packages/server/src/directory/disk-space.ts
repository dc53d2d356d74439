/** A node's disk space by kind, as TORC.STATUS and the metrics report it. The field names are public. */

/** `docs/reference/disk-space.md` explains the kinds. */
export const SPACE_KINDS = [
  'data',
  'log',
  'reserve',
  'garbage',
  'tombstones',
  'hints',
  'checkpoints',
  'snapshots',
  'temporary',
  'salvaged',
  'redis',
  'foreign',
] as const;

export type SpaceKind = (typeof SPACE_KINDS)[number];

export interface SpaceHolder {
  /** Relative to the data directory. */
  readonly name: string;
  readonly kind: SpaceKind;
  /** For a checkpoint, this includes the files that it shares with the live data. */
  readonly bytes: number;
}

export interface DiskSpace {
  /** The kinds do not overlap, and add up to the size of the data directory. */
  readonly bytes: Readonly<Record<SpaceKind, number>>;
  /** The largest few checkpoints, files of Redis, and foreign files. */
  readonly largest: readonly SpaceHolder[];
  /** The space that the file system uses outside the data directory. */
  readonly outsideBytes: number;
  /** Null if it is unknown. */
  readonly freeBytes: number | null;
  /** The free space at which a node with a full disk accepts writes again. */
  readonly neededBytes: number;
  /** Present while the disk is full for another reason than its free space: the cause, and the remedy. */
  readonly limit?: string;
}

export function noSpaceByKind(): Record<SpaceKind, number> {
  return Object.fromEntries(SPACE_KINDS.map((kind) => [kind, 0])) as Record<SpaceKind, number>;
}

export function totalBytesOf({ bytes }: DiskSpace): number {
  return Object.values(bytes).reduce((sum, one) => sum + one, 0);
}
