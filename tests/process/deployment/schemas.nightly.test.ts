/** Validates the Compose file and the Kubernetes manifests against their published schemas, using two PyPI packages. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { CHART, helmMissing, helmOffline } from '../../../tools/kubernetes/chart.ts';
import { root } from '../../../tools/root.ts';
import { pythonEnvironment } from '@torc/testkit/python-environment';
import { ALL_FEATURES } from './chart-values.ts';

const LIMIT_MS = 600_000;
const requirements = readFileSync(join(import.meta.dirname, 'requirements.txt'), 'utf8');
const { folder, missing: skip } = pythonEnvironment('schemas', requirements.trim().split('\n'));

/**
 * Asserts that the file is valid, and that misspelling the key `name` makes it invalid. Returns the first run's output.
 */
function check(command: readonly string[], path: string, name: string): string {
  const [tool = '', ...args] = command;
  const run = (file: string): { readonly status: number | null; readonly stdout: string; readonly stderr: string } =>
    spawnSync(join(folder, 'bin', tool), [...args, file], { encoding: 'utf8', timeout: LIMIT_MS });
  const [file, spoilt] = [resolve(root, 'packaging', path), join(folder, 'spoilt.yaml')];
  const { status, stdout, stderr } = run(file);
  assert.equal(status, 0, stdout + stderr);
  writeFileSync(spoilt, readFileSync(file, 'utf8').replace(`${name}:`, `${name}x:`));
  assert.notEqual(run(spoilt).status, 0, `${name}x passes`);
  return stdout;
}

test('the Compose file is valid against the Compose schema', { skip }, () => {
  check(['check-jsonschema', '--builtin-schema', 'vendor.compose-spec'], 'docker/compose.yaml', 'stop_grace_period');
});

test('the Kubernetes manifests are valid against the Kubernetes schemas', { skip }, () => {
  const validate = ['kubernetes-validate', '--strict'];
  check(validate, 'kubernetes/backup.yaml', 'concurrencyPolicy');
  const said =
    check(validate, 'kubernetes/torc.yaml', 'readinessProbe') + check(validate, 'kubernetes/secret.yaml', 'stringData');
  assert.equal(said.match(/passed for resource/g)?.length, 9, said);
});

test('the Helm chart with every feature is valid against the Kubernetes schemas', {
  skip: skip || helmMissing,
}, async () => {
  const file = join(folder, 'chart.yaml');
  // A ServiceMonitor is not part of Kubernetes.
  writeFileSync(
    file,
    await helmOffline(['template', 'torc', CHART], { ...ALL_FEATURES, metrics: { annotations: true } }),
  );
  assert.equal(
    check(['kubernetes-validate', '--strict'], file, 'tolerations').match(/passed for resource/g)?.length,
    13,
  );
});
