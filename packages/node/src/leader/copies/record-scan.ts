/** Walks over records as they are at this moment, what is not durable yet included, within one turn. */
import type { Engine } from '@torc/storage/engine';
import { AT_ENTRY, type BlockWant, type Cursor, NEEDS_DISK } from '@torc/storage/cursor';
import type { KeyRange } from '@torc/storage/key';
import { currentCursor } from '@torc/storage/read/snapshot';

/** Hands every record of a range to `visit`, tombstones too, and waits for the disk where it has to. Nothing is to be written meanwhile. */
export function eachRecordNow(engine: Engine, range: KeyRange, visit: (at: Cursor) => void): void {
  const cursor = currentCursor(engine.parts, range);
  const { from } = range;
  let isFirst = true;
  for (;;) {
    const code = isFirst ? cursor.seek(from, 0, from.length) : cursor.next();
    if (code === NEEDS_DISK) {
      cursor.provide(engine.parts.blocks.loadToHold(cursor.wants as BlockWant));
      continue;
    }
    isFirst = false;
    if (code !== AT_ENTRY) return;
    visit(cursor);
  }
}
