/** `torc status` combines the members' reports of pending settings. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterView } from '../../src/health/cluster-view.ts';
import { pendingSettingsProblems } from '../../src/health/pending-settings.ts';

/** `reports` has the members on which each reporter's users are pending. */
function pendingOn(reports: Readonly<Record<string, readonly string[]>>): string[] {
  const answers = Object.entries(reports).map(
    ([name, members]) => [name, { ring: { pendingSettings: [{ settings: 'users', members }] } }] as const,
  );
  const problems = pendingSettingsProblems({ answers: new Map(answers) } as unknown as ClusterView);
  return problems.map((text) => /pending on (\w+)/.exec(text)?.[1] ?? '');
}

test('settings are not pending on a member that has confirmed them to a third one', () => {
  assert.deepEqual(pendingOn({ n1: [], joined: ['n3'] }), []);
});

test('a member that lacks the settings confirms nothing', () => {
  assert.deepEqual(pendingOn({ n1: ['n3'], n2: ['n3'] }), ['n3']);
  assert.deepEqual(pendingOn({ n1: ['n2', 'n3'], n2: [] }), ['n2', 'n3']);
});
