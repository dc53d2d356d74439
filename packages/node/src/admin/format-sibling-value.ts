/** Describes the content of a version for TORC.EXPLAIN, without showing it. */
import type { Sibling } from '@torc/base/record/record';
import { TYPE_NAMES } from '@torc/base/record/value-type';

export function formatSiblingValue({ tombstone, type, value }: Sibling): string {
  if (tombstone === true) return 'deleted';
  return type === undefined ? `${value.length} bytes` : `${TYPE_NAMES[type]} with a head of ${value.length} bytes`;
}
