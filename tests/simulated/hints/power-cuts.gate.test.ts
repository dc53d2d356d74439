/** Tests that a power cut directly after the reply to a hinted write loses nothing. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { runHintPowerCut } from '@torc/sim/workloads/hint-power-cuts';

for (const level of ['one', 'local_one', 'local_quorum'] as const) {
  for (const coordinator of ['leader', 'follower'] as const) {
    it(`a write at ${level} through a ${coordinator} survives a power cut after its reply`, async () => {
      assert.deepEqual(await runHintPowerCut({ level, coordinator }, 1, []), []);
      const violations = await runHintPowerCut({ level, coordinator }, 1, ['hint-reply-before-sync']);
      assert.match(violations.at(-1) ?? '', /after the power cut/, 'a reply before the sync is detected');
    });
  }
}

it('a leader that keeps no hint loses a write at one when its entry is undone', async () => {
  const violations = await runHintPowerCut({ level: 'one', coordinator: 'leader' }, 1, ['leader-keeps-no-own-hint']);
  assert.deepEqual(violations, ['after the power cut, the keys that were written at one read as old old']);
});
