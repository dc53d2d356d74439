/** Checks of the `torc` package in a project outside the checkout. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from '../../../tools/root.ts';
import { smokeTestServer, versionOf } from '../../../tools/smoke/serve.ts';
import { runOutsideCheckout } from '../../support/external-tools.ts';

export const version: string = (JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string })
  .version;

/** The first program of the README: it writes and updates an account. */
const PROGRAM = /^```js\n(.*?)^```/ms.exec(readFileSync(join(root, 'README.md'), 'utf8'))?.[1] ?? '';

/** A program that exercises the package's types, including misuses that the compiler must reject. */
const TYPED = `
import { cluster, open, UnknownOutcome, type Cluster, type Torc } from 'torc';
import { connect, unionOfSets, type Store } from 'torc/client';

export const torc: Torc = await open('./data', { timeoutMs: 100 });
export const ring: Cluster = await cluster({ nodes: 5 });
export const store: Store = await connect({ nodes: ['127.0.0.1:7379'], readLevel: 'one' });
const read = await store.get('k', { resolver: unionOfSets, level: 2 });
export const value: Uint8Array | undefined = read;
export const text: string | undefined = read?.toString('hex');
export const id = (error: UnknownOutcome): string | undefined => error.id;
for await (const key of torc.scan({ prefix: 'k' })) key.toString();
// @ts-expect-error a value is no number, with Node's types or without
export const wrong: number | undefined = read;
// @ts-expect-error there is no such level, and the types say so
await store.get('k', { level: 'most' });
`;

/** Creates an empty npm project in `folder`, and returns its directory. */
export async function createProject(folder: string, name: string): Promise<string> {
  const directory = join(folder, name);
  await mkdir(directory);
  await writeFile(join(directory, 'package.json'), '{ "private": true }\n');
  return directory;
}

/** Asserts that the installed `torc` command starts a server, and that the README's program runs. */
export async function assertServerAndProgramRun(directory: string, node: string): Promise<void> {
  const command = join(directory, 'node_modules', 'torc', 'dist', 'torc', 'main.js');
  assert.equal(await versionOf([node, command]), version);
  await smokeTestServer([node, command]);
  await writeFile(join(directory, 'first.mjs'), PROGRAM);
  assert.equal(await runOutsideCheckout(directory, node, 'first.mjs'), '101\n');
  await rm(join(directory, 'data'), { recursive: true });
}

/** Asserts that the package's declarations and a program that uses them compile in a new project. */
export async function assertTypesCompile(directory: string, node: string, compiler: string): Promise<void> {
  await writeFile(join(directory, 'use.mts'), TYPED);
  await runOutsideCheckout(directory, node, compiler, '--init');
  await runOutsideCheckout(directory, node, compiler, '--noEmit', '--skipLibCheck', 'false');
  await rm(join(directory, 'tsconfig.json'));
}
