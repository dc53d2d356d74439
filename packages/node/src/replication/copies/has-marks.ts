/** Whether an engine has been a member's: only leaders and followers write marks. */
import type { Engine } from '@torc/storage/engine';
import { RecordPutter } from '../../store/record-putter.ts';
import { MarkRecords } from './mark-records.ts';

export function hasMarks(engine: Engine): boolean {
  return new MarkRecords(engine, new RecordPutter(engine)).load().length > 0;
}
