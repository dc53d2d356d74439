/**
 * The records on top of which a write set buffers its writes: this node's `RecordStore`, or the records that a command
 * across slots has acquired from their leaders.
 */
import type { TorcRecord } from '@torc/base/record/record';
import type { EngineKey } from '@torc/storage/key';
import type { StoredPages } from './collections/stored-pages.ts';
import type { RunningCommand } from './running-command.ts';
import type { KeyReadResultView } from './views.ts';
import type { WriteAdmission } from './write-admission.ts';

export interface WriteSetSource {
  readonly admission: Pick<WriteAdmission, 'admit' | 'measure'>;
  readonly pages: Pick<StoredPages, 'read' | 'sizeOf' | 'missedPages'>;
  readonly running: Pick<RunningCommand, 'requireRoom'>;
  read(key: EngineKey, into: KeyReadResultView): boolean;
  record(key: EngineKey): TorcRecord | undefined;
  stampOf(key: EngineKey): number;
}
