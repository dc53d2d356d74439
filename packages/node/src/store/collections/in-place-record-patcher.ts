/**
 * Stores the draft of a head or page as a patch: the record is changed in place in the memtable, and only the splices
 * are logged. The draft is never assembled.
 *
 * A patch is used only if the draft's base is the very record that the active memtable holds. The first change of a
 * record in each memtable is therefore logged whole.
 */
import {
  MAX_PATCHED_RECORD_BYTES,
  PATCH_HEADER_BYTES,
  RecordPatchView,
  writePatchHeader,
} from '@torc/base/record/patch';
import type { BlindWriteMetadata } from '@torc/base/record/encoded-record';
import type { UncommittedPageDraft } from '@torc/collections/pages/draft';
import type { Engine } from '@torc/storage/engine';
import { KEY_PREFIX_BYTES } from '@torc/storage/key';
import type { RunningCommand } from '../running-command.ts';

export class InPlaceRecordPatcher {
  readonly #engine: Engine;
  readonly #running: RunningCommand;
  readonly #patch = new RecordPatchView().pointAt(new Uint8Array(MAX_PATCHED_RECORD_BYTES), 0, 0);

  constructor(engine: Engine, running: RunningCommand) {
    this.#engine = engine;
    this.#running = running;
  }

  /**
   * Makes `draft` the next version of the record at `ref` in the active memtable. It must keep the stored type and
   * expiry. Returns false, and changes nothing, if the record must be written whole.
   */
  write(ref: number, draft: UncommittedPageDraft, version: BlindWriteMetadata): boolean {
    const { memtable } = this.#engine;
    const { base } = draft;
    const words = memtable.wordsOf(ref);
    const at = memtable.recordAt(ref);
    const recordBytes = memtable.recordBytes(ref);
    const valueBytes = words.getInt32(at + 8, true);
    const isStored = base.words === words && base.end === at + recordBytes && base.length === valueBytes;
    if (!isStored || words.getUint32(at + 12, true) !== version.actor) return false;
    const newBytes = recordBytes - valueBytes + draft.sizeBytes;
    if (PATCH_HEADER_BYTES + draft.spliceBytes >= Math.min(newBytes, MAX_PATCHED_RECORD_BYTES)) return false;
    const patch = this.#patch;
    writePatchHeader(patch.words, words, at, version);
    patch.end = draft.writeSplices(patch.words, PATCH_HEADER_BYTES);
    if (!this.#engine.writer.patch(ref, patch)) return false;
    // Followers that are catching up get the whole record, so that size counts towards the command's limit.
    if (this.#running.isActive) this.#running.wrote(at - memtable.keyAt(ref) - KEY_PREFIX_BYTES + newBytes);
    return true;
  }
}
