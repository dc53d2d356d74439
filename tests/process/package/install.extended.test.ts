/** Runs the installer of the npm scripts in a project of three tiny packages, which a mock registry serves. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, it } from 'node:test';
import { until } from '@torc/testkit/until';
import { root } from '../../../tools/root.ts';
import { environment } from '../../support/external-tools.ts';
import { type MockPackage, MockRegistry, PASSWORD } from './mock-registry.ts';

const scratch = mkdtempSync(join(tmpdir(), 'torc-install-'));
const packages = ['node', 'runtime', 'tool'].map(pack);
let beforeDownload = (): Promise<unknown> => Promise.resolve();
const registry = new MockRegistry(packages, async ({ name }) => {
  await beforeDownload();
  return readFileSync(join(scratch, `${name}.tgz`));
});

before(() => registry.listen());
after(() => {
  registry.close();
  rmSync(scratch, { recursive: true, force: true });
});

it('two scripts at once install once, whatever the settings of npm omit', async () => {
  const project = newProject();
  writeFileSync(join(project, '.npmrc'), 'omit=dev\nengine-strict=true\nbin-links=false\npackage-lock=false\n');
  const outputs = await Promise.all([1, 2].map(() => run(project, { NODE_ENV: 'production' }).output));
  for (const output of outputs) assert.match(output, /^ran$/m);
  assert.equal(outputs.join('').match(/^torc: installing/gm)?.length, 1);
  assert.equal(await run(project).output, 'ran\n');
});

it('a missing package is added without replacing the others, and a changed hash is noticed', async () => {
  const project = newProject();
  await run(project).output;
  const [marker, lock] = [join(project, 'node_modules/runtime/marker'), join(project, 'package-lock.json')];
  const locked = readFileSync(lock, 'utf8');
  writeFileSync(marker, '');
  rmSync(join(project, 'node_modules/tool'), { recursive: true });
  assert.match(await run(project).output, /^ran$/m);
  assert.ok(existsSync(marker));
  assert.equal(readFileSync(lock, 'utf8'), locked);

  writeFileSync(lock, locked.replace(packages[2]?.integrity ?? '', hashOf(Buffer.alloc(0))));
  const output = await run(project).output;
  assert.match(output, /EINTEGRITY.*torc: npm \w+ failed/s);
  assert.ok(!output.includes(PASSWORD));
});

for (const victim of ['group', 'script'] as const) {
  it(`an install is completed after its ${victim === 'group' ? 'processes are' : 'script is'} killed`, async () => {
    const project = newProject();
    let resume: (() => void) | undefined;
    const resumed = new Promise<void>((resolve) => {
      beforeDownload = () => {
        resume = resolve;
        return resumed;
      };
    });
    const first = run(project);
    await until('npm downloads a package', 60_000, () => resume);
    process.kill(victim === 'group' ? -first.pid : first.pid, 'SIGKILL');
    const second = run(project);
    if (victim === 'script') await until('the second script waits', 60_000, () => /waiting/.test(second.soFar()));
    resume?.();
    assert.match(await second.output, /^ran$/m);
    await first.output;
  });
}

it('a lock that names no running install is ignored', { timeout: 120_000 }, async () => {
  const project = newProject();
  await run(project).output;
  const lock = join(project, 'build/install.pid');
  for (const text of ['', '\n', '0', '-1', 'text', '\0\0\0', '99999999999']) {
    writeFileSync(lock, text);
    assert.equal(await run(project).output, 'ran\n', JSON.stringify(text));
  }
  writeFileSync(lock, `${process.pid}\n`);
  assert.match(await run(project).output, /^torc: installing.*^ran$/ms);
});

/** The program of `node` stands in for the pinned Node. */
function pack(name: string): MockPackage {
  const manifest = { name, version: '1.0.0', engines: { node: '>=999' }, bin: { [name]: 'program' } };
  const folder = join(scratch, name);
  mkdirSync(folder);
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  writeFileSync(join(folder, 'program'), `#!/bin/sh\nexec '${process.execPath}' "$@"\n`, { mode: 0o755 });
  execFileSync('tar', ['-czf', `${name}.tgz`, name], { cwd: scratch });
  return { ...manifest, integrity: hashOf(readFileSync(`${folder}.tgz`)) };
}

function newProject(): string {
  const project = mkdtempSync(join(scratch, 'project-'));
  for (const path of ['tools/with-install.mjs', 'tools/pack'])
    cpSync(join(root, path), join(project, path), { recursive: true });
  const manifest = { dependencies: { runtime: '1.0.0' }, devDependencies: { node: '1.0.0', tool: '1.0.0' } };
  const locked = packages.map(
    ({ name, ...entry }) => [`node_modules/${name}`, { ...entry, dev: name !== 'runtime' }] as const,
  );
  const lock = { lockfileVersion: 3, packages: { '': manifest, ...Object.fromEntries(locked) } };
  writeFileSync(join(project, 'package.json'), JSON.stringify(manifest));
  writeFileSync(join(project, 'package-lock.json'), JSON.stringify(lock));
  writeFileSync(join(project, 'main.cjs'), "require('runtime/package'); require('tool/package'); console.log('ran');");
  return project;
}

function run(cwd: string, more: NodeJS.ProcessEnv = {}): { pid: number; soFar(): string; output: Promise<string> } {
  const env = { ...environment(), ...registry.environment(join(cwd, 'cache')), ...more };
  const child = spawn('node', ['tools/with-install.mjs', 'run', 'main.cjs'], { cwd, env, detached: true });
  assert.ok(child.pid !== undefined);
  let text = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (text += chunk.toString()));
  return { pid: child.pid, soFar: () => text, output: once(child, 'close').then(() => text) };
}

function hashOf(bytes: Buffer): string {
  return `sha512-${createHash('sha512').update(bytes).digest('base64')}`;
}
