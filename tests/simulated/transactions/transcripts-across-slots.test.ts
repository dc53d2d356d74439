/**
 * Runs the transcripts on a sharded ring, with their hash tags disabled. The replies
 * must be those of an unsharded database.
 */
import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { TINY_TREE_SIZE_LIMITS_FOR_TESTS } from '@torc/collections/pages/tree-size-limits';
import type { TranscriptCase } from '@torc/testkit/clients/transcript';
import { FAMILIES } from '../../support/transcripts/families.ts';
import { assertReplies, replay } from '../../support/transcripts/replay.ts';
import { LAYOUTS, type Setup, SimulatedTorc } from '../../support/transcripts/simulated-torc.ts';

const RING = { layout: 'sharded', treeSizes: TINY_TREE_SIZE_LIMITS_FOR_TESTS } as const;

const SETUPS: Readonly<Record<string, Setup>> = {
  'in one turn': RING,
  'in slices, and with each page fetched alone': {
    ...RING,
    always: ['command-runs-long', 'script-runs-long', 'single-pages'],
  },
};

/** Matches a hash tag at the start of a key, but not a Lua table. */
const HASH_TAG = /\{(\w+)\}(?=[\w:*])/g;

/**
 * A script's declared keys are all tracked, even if it does not read them. With BCAST, the keys of different slots are
 * invalidated in separate messages.
 */
const DIFFERENCES = /^CLIENT TRACKING([^]*EVAL| ON BCAST[^]*MSET)/im;

function withoutHashTags(one: TranscriptCase): TranscriptCase {
  const untag = (text: string): string => text.replaceAll(HASH_TAG, '|$1|');
  const exchanges = one.exchanges.map((sent) => ({ ...sent, request: untag(sent.request), reply: untag(sent.reply) }));
  return { ...one, exchanges };
}

function mayCrossSlots({ tags, exchanges }: TranscriptCase): boolean {
  const requests = exchanges.map(({ request }) => request).join('\n');
  const runsSharded = tags.includes('sharded') || !LAYOUTS.some((layout) => tags.includes(layout));
  const hasSeveralKeys = requests.search(HASH_TAG) >= 0 || /^(SELECT|MOVE|COPY|RENAME) /m.test(requests);
  return runsSharded && hasSeveralKeys && !DIFFERENCES.test(requests);
}

for (const [how, setup] of Object.entries(SETUPS)) {
  describe(`commands across slots, ${how}`, () => {
    let torc: SimulatedTorc;
    before(async () => {
      torc = await SimulatedTorc.start(setup);
    });

    for (const { name, path, cases } of FAMILIES) {
      for (const one of cases.filter(mayCrossSlots)) {
        test(`${name}: ${one.title}`, async () => assertReplies(path, await replay(torc, withoutHashTags(one))));
      }
    }

    test('these cases have committed transactions', () => assert.ok(torc.committedTransactions > 40));
  });
}
