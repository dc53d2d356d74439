/**
 * Tests the settings in the Kubernetes manifest that protect data. `tools/kubernetes` tests it on a real control plane.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { root } from '../../../tools/root.ts';

interface Resource {
  readonly kind: string;
  readonly spec?: {
    readonly replicas?: number;
    readonly persistentVolumeClaimRetentionPolicy?: Readonly<Record<string, string>>;
  };
  readonly data?: Readonly<Record<string, string>>;
  readonly rules?: readonly { readonly verbs: readonly string[]; readonly resourceNames?: readonly string[] }[];
}

const text = readFileSync(join(root, 'packaging/kubernetes/torc.yaml'), 'utf8');
const resources = parseAllDocuments(text).map((one) => one.toJS() as Resource);
const resource = (kind: string): Resource => resources.find((one) => one.kind === kind) ?? assert.fail(`no ${kind}`);

test('the StatefulSet sets no replica count, and retains volumes when scaled down or deleted', () => {
  const { spec } = resource('StatefulSet');
  assert.equal(spec?.replicas, undefined);
  assert.deepEqual(spec?.persistentVolumeClaimRetentionPolicy, { whenScaled: 'Retain', whenDeleted: 'Retain' });
});

test('the service account may delete only the volume claims of pods that the autoscaler can add', () => {
  const policy = resource('ConfigMap').data?.['policy.toml'] ?? '';
  const [min = 0, max = 0] = [/^min-nodes = (\d+)/m, /^max-nodes = (\d+)/m].map((one) => Number(one.exec(policy)?.[1]));
  const deletable = resource('Role').rules?.filter(({ verbs }) => verbs.includes('delete'));
  assert.deepEqual(
    deletable?.map(({ resourceNames }) => resourceNames),
    [Array.from({ length: max - min }, (_, at) => `data-torc-${min + at}`)],
  );
});
