/** Lists a bare engine's keys in name order, for the runs and tests that compare it with a model. */
import { latin1Text } from '@torc/base/bytes';
import { CURSOR_AT_END, CURSOR_NEEDS_DISK_READ } from '@torc/storage/cursor';
import type { Engine } from '@torc/storage/engine';
import { NameCursor } from '@torc/storage/key-index/name-cursor';
import type { NameRange, NameScope } from '@torc/storage/key-index/name-range';

export interface ListedName {
  readonly name: string;
  readonly header: Uint8Array;
}

/**
 * Resolves to every name that the cursor passes, or to `undefined` if a name file is missing or has just been found
 * damaged. The snapshot is taken before this returns.
 */
export async function listStoredNames(
  engine: Engine,
  scope: NameScope,
  range: NameRange,
): Promise<ListedName[] | undefined> {
  const snapshot = engine.snapshots.take();
  const cursor = NameCursor.open(engine.parts, snapshot, scope, range);
  const names: ListedName[] = [];
  try {
    if (cursor === undefined) return undefined;
    for (let code = cursor.next(); code !== CURSOR_AT_END; code = cursor.next()) {
      const { bytes, start, end } = cursor.key;
      if (code === CURSOR_NEEDS_DISK_READ) await engine.provide(cursor);
      else names.push({ name: latin1Text(bytes, start, end), header: cursor.header.slice() });
    }
    return names;
  } catch (error) {
    if (cursor?.discardUnreadableFile(error) !== true) throw error;
    return undefined;
  } finally {
    cursor?.close();
    snapshot.close();
  }
}
