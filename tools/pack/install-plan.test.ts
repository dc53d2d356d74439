/** Tests which packages the npm scripts install, with the repository's own lock file. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { root } from '../root.ts';
import { type Packages, planInstall } from './install-plan.mjs';

const { packages: locked } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as {
  readonly packages: Packages;
};
const LINUX = { os: 'linux', cpu: 'x64' };
const NOTHING = { remove: [], add: [] };

const only = (paths: readonly string[]): Packages => Object.fromEntries(paths.map((one) => [one, locked[one] ?? {}]));
const start = planInstall(locked, {}, 'start', LINUX).add;
const all = planInstall(locked, {}, 'all', LINUX).add;

it('a first start installs the runtime and the bundler, but no compiler, linter or browser driver', () => {
  const needed = ['node', 'torc', '@torc/cli', 'pino', 'tsyringe/node_modules/tslib', '@esbuild/linux-x64', 'preact'];
  for (const name of [...needed, '@aws-sdk/client-s3']) assert.ok(start.includes(`node_modules/${name}`), name);
  assert.doesNotMatch(start.join('\n'), /typescript|biome|oxlint|knip|playwright|ioredis|darwin|wasm/);
});

it('another platform gets its own native packages', () => {
  const { add } = planInstall(locked, {}, 'start', { os: 'darwin', cpu: 'arm64' });
  assert.ok(add.includes('node_modules/@esbuild/darwin-arm64'));
  assert.doesNotMatch(add.join('\n'), /linux|x64/);
});

it('a full install has every package that is not optional', () => {
  const required = Object.keys(locked).filter((path) => path.includes('node_modules/') && !locked[path]?.optional);
  for (const path of required) assert.ok(all.includes(path), path);
});

it('a developer script after a start adds the remaining packages, and touches no installed one', () => {
  const add = all.filter((path) => !start.includes(path));
  assert.deepEqual(planInstall(locked, only(start), 'all', LINUX), { remove: [], add });
});

it('nothing is installed twice, even if npm left out optional packages', () => {
  assert.deepEqual(planInstall(locked, only(start), 'start', LINUX), NOTHING);
  const withoutMusl = only(all.filter((path) => !path.endsWith('musl')));
  for (const scope of ['start', 'all'] as const) {
    assert.deepEqual(planInstall(locked, withoutMusl, scope, LINUX), NOTHING);
  }
});

it('a changed package is replaced with those inside it, and one that is no longer locked is removed', () => {
  const changed = { ...locked['node_modules/tsyringe'], integrity: 'sha512-other' };
  const installed = { ...only(all), 'node_modules/tsyringe': changed, 'node_modules/gone': { version: '1.0.0' } };
  const add = ['node_modules/tsyringe', 'node_modules/tsyringe/node_modules/tslib'];
  assert.deepEqual(planInstall(locked, installed, 'start', LINUX), { remove: [...add, 'node_modules/gone'], add });
});

it('a start ignores a changed development tool', () => {
  const installed = { ...only(all), 'node_modules/knip': { version: '0.0.1' } };
  assert.deepEqual(planInstall(locked, installed, 'start', LINUX), NOTHING);
  assert.deepEqual(planInstall(locked, installed, 'all', LINUX).add, ['node_modules/knip']);
});

it('the packages of a linked folder outside the checkout are never removed', () => {
  const installed = { ...only(start), '../other/node_modules/zod': { version: '1.0.0' } };
  assert.deepEqual(planInstall(locked, installed, 'all', LINUX).remove, []);
});
