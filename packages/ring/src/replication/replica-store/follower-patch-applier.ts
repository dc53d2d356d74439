/**
 * Applies the leader's patches on a follower.
 *
 * The follower freezes its memtables at other times than the leader, so a patch's base may lie outside its active
 * memtable. The result is then logged whole. Such a base was written recently, and is nearly always in a frozen or kept
 * memtable. Only after a restart or a table transfer does it take a disk read, which blocks.
 */
import { copyBytes, dataViewOf } from '@torc/base/bytes';
import { DamageError, DiskError, fallbackOn } from '@torc/base/errors';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { MAX_PATCHED_RECORD_BYTES, RecordPatchView } from '@torc/base/record/patch';
import { KEY_COUNT_UNCHANGED } from '@torc/storage/commit-log/entry';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import type { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';

export class FollowerPatchApplier {
  /** The offsets of the patches that did not apply, in their list of changes. The caller empties this list. */
  readonly failedOffsets: number[] = [];
  readonly #engine: Engine;
  readonly #putter: LocalRecordOverwriter;
  readonly #probe: TestInstrumentationProbe;
  readonly #patch: RecordPatchView;
  readonly #view = new RecordView();
  readonly #record = new Uint8Array(MAX_PATCHED_RECORD_BYTES);
  readonly #words = dataViewOf(this.#record);
  readonly #logsFirstPatch: boolean;

  constructor(engine: Engine, putter: LocalRecordOverwriter, probe: TestInstrumentationProbe) {
    this.#engine = engine;
    this.#putter = putter;
    this.#probe = probe;
    this.#patch = new RecordPatchView(probe.planted('patch-ignores-base'));
    this.#logsFirstPatch = probe.planted('patch-first-in-memtable');
  }

  /** Applies the patch `changes[start, end)`. Call it inside `Engine.withLoaded`. */
  put(key: EngineKey, changes: Uint8Array, start: number, end: number): void {
    const patch = this.#patch.pointAt(changes, start, end);
    const ref = this.#engine.memtable.find(key);
    if (ref === 0 ? this.#putWhole(key, patch) : this.#engine.writer.patch(ref, patch)) return;
    this.#probe.reached('follower: a patch does not apply');
    this.failedOffsets.push(start);
  }

  #putWhole(key: EngineKey, patch: RecordPatchView): boolean {
    const baseBytes = this.#readBase(key);
    if (baseBytes === 0 || !patch.fits(this.#words, 0, baseBytes)) return false;
    this.#probe.reached('follower: a patch is logged whole');
    if (this.#logsFirstPatch) return this.#patchUnloggedBase(key, patch, baseBytes);
    patch.applyTo(this.#record, this.#words, 0);
    this.#putter.put(key, this.#record, 0, patch.sizeBytes, KEY_COUNT_UNCHANGED);
    return true;
  }

  /** Copies the key's record, and returns its size. Returns 0 if it is missing, unreadable or too large for a base. */
  #readBase(key: EngineKey): number {
    const view = this.#view;
    const isFound = fallbackOn([DamageError, DiskError], false, () => this.#engine.readStored(key, view));
    if (!isFound || view.end - view.start > MAX_PATCHED_RECORD_BYTES) return 0;
    copyBytes(view.bytes, view.start, view.end, this.#record, 0);
    return view.end - view.start;
  }

  /** A planted bug: the patch becomes the key's first log entry in this memtable. */
  #patchUnloggedBase(key: EngineKey, patch: RecordPatchView, baseBytes: number): boolean {
    const { memtable, openBatch } = this.#engine;
    const ref = memtable.stage(key, 0, baseBytes, openBatch, false);
    copyBytes(this.#record, 0, baseBytes, memtable.bytesOf(ref), memtable.recordAt(ref));
    memtable.publish(ref, key, 0, openBatch);
    return this.#engine.writer.patch(ref, patch);
  }
}
