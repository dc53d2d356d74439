/** Compares a draft with an array, over seeded random splices, reads and truncations. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteRange } from '@torc/base/byte-range';
import { SimRandom } from '@torc/sim/random';
import { UncommittedPageDraft } from '../src/pages/draft.ts';
import { PageDraftSpliceJournal } from '../src/pages/draft-journal.ts';

test('a prefix of a draft is up to date after any splices and truncations', () => {
  const random = new SimRandom(1);
  const journal = new PageDraftSpliceJournal(Infinity);
  const { bytes, words } = ByteRange.of(Uint8Array.from({ length: 40 }, (_, n) => n));
  for (let start = 0; start < 16; start += 1) {
    journal.clear();
    const draft = new UncommittedPageDraft(journal, new ByteRange(bytes, words, start, start + 20));
    let model = [...draft.base.view()];
    const savepoints: { readonly end: number; readonly model: number[] }[] = [];
    for (let step = 0; step < 60; step += 1) {
      const undone = random.below(4) === 0 ? savepoints.pop() : undefined;
      if (undone === undefined) {
        savepoints.push({ end: journal.end, model: [...model] });
        const offset = random.below(model.length + 1);
        const removedBytes = Math.min(random.below(3), model.length - offset);
        const inserted = Array.from({ length: random.below(3) }, () => random.below(256));
        journal.bytes.set(inserted, draft.splice(offset, removedBytes, inserted.length));
        model.splice(offset, removedBytes, ...inserted);
      } else {
        draft.truncate(undone.end);
        journal.end = undone.end;
        model = undone.model;
      }
      const sizeBytes = random.below(model.length + 1);
      assert.deepEqual([...draft.contentUpTo(sizeBytes).view().subarray(0, sizeBytes)], model.slice(0, sizeBytes));
    }
    assert.deepEqual([...draft.content().view()], model);
  }
});
