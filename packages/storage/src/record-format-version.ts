/** The oldest version of a data directory that may hold a record (`docs/internals/formats/commit-log.md`). */
import { COLLECTION_RECORD_FORMAT_VERSION, VALUE_TYPE_SHIFT } from '@torc/base/record/codec';
import { COLLECTION_PAGE_VALUE_TYPE } from '@torc/base/record/value-type';
import {
  FILE_FORMAT_VERSION,
  FORMAT_VERSION_OF_RELEASE_0_4,
  FORMAT_VERSION_WITH_COLLECTIONS,
} from './commit-log/frame.ts';

/** The arguments are the record's first two bytes. */
export function formatVersionOfRecord(recordVersion: number, flags: number): number {
  if (recordVersion !== COLLECTION_RECORD_FORMAT_VERSION) return FILE_FORMAT_VERSION;
  const isNewType = flags >>> VALUE_TYPE_SHIFT > COLLECTION_PAGE_VALUE_TYPE;
  return isNewType ? FORMAT_VERSION_OF_RELEASE_0_4 : FORMAT_VERSION_WITH_COLLECTIONS;
}
