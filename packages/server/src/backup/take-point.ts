/**
 * The order in which a recovery point reads the change feed and takes its snapshot (`docs/internals/backups.md`). It
 * performs no I/O of its own, so a model and the simulator run the same code as `torc backup follow`.
 *
 * 1. The point's cursor is taken before its snapshot, so every later change is named after that cursor.
 * 2. The feed is read again after the snapshot, so every change in the snapshot has been named. Without that, a point
 *    could have half of a command.
 *
 * A key that is named between the two reads is thus read for this point and for the next.
 */

export interface PointSource<Cursor, Name, Snapshot> {
  /** Returns a cursor for the present. */
  cursor(): Promise<Cursor>;
  /** Reads to the present. Resolves to `undefined` if the feed cannot name all keys that have changed. */
  namesAfter(cursor: Cursor): Promise<{ cursor: Cursor; names: readonly Name[] } | undefined>;
  snapshot(): Promise<Snapshot>;
}

export interface TakenPoint<Cursor, Name, Snapshot> {
  readonly cursor: Cursor;
  readonly snapshot: Snapshot;
  /** At least the keys in which the snapshot differs from the previous point. Undefined if all must be compared. */
  readonly names: readonly Name[] | undefined;
}

/** `previous` is the cursor of the previous point. The caller must free each snapshot that the source has returned. */
export async function takePoint<Cursor, Name, Snapshot>(
  source: PointSource<Cursor, Name, Snapshot>,
  previous: Cursor | undefined,
): Promise<TakenPoint<Cursor, Name, Snapshot>> {
  const before = previous === undefined ? undefined : await source.namesAfter(previous);
  if (before !== undefined) {
    const snapshot = await source.snapshot();
    const after = await source.namesAfter(before.cursor);
    if (after !== undefined) return { cursor: before.cursor, snapshot, names: [...before.names, ...after.names] };
  }
  const cursor = await source.cursor();
  return { cursor, snapshot: await source.snapshot(), names: undefined };
}
