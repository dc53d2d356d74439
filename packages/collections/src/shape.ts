/** Describes how a type of collection uses its head. */
import type { ByteRange } from '@torc/base/byte-range';
import type { CollectionType } from '@torc/base/record/value-type';
import { emptyHead } from './pages/head.ts';

export interface CollectionShape {
  readonly type: CollectionType;
  /** The head from which a new collection starts. */
  readonly emptyHead: ByteRange;
  /** The expiry of a new collection. Default: none. */
  readonly expiresAtMs?: number;
}

/** `treeCount` and `fieldBytes` are part of the type's format. */
export function shapeOf(type: CollectionType, treeCount: number, fieldBytes = 0): CollectionShape {
  return { type, emptyHead: emptyHead(treeCount + 1, fieldBytes) };
}
