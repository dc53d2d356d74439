/** Describes how a type of collection uses its head. */
import type { ByteRange } from '@torc/base/byte-range';
import type { CollectionType, HeadType } from '@torc/base/record/value-type';
import { emptyCollectionHead } from './pages/head.ts';

export interface EmptyCollectionTemplate {
  readonly type: HeadType;
  /** The head from which a new collection starts. */
  readonly emptyHead: ByteRange;
  /** The expiry of a new collection. Default: none. */
  readonly expiresAtMs?: number;
}

/** `treeCount` and `fieldBytes` are part of the type's format. */
export function emptyCollectionTemplateOf(
  type: CollectionType,
  treeCount: number,
  fieldBytes = 0,
): EmptyCollectionTemplate {
  return { type, emptyHead: emptyCollectionHead(treeCount + 1, fieldBytes) };
}
