/**
 * Locates the modules of worker threads. A thread may start long after its node, when an upgrade has replaced or
 * removed the package's files, and an application's bundler never copies them. The main thread's code therefore
 * contains each module as text, so that a worker runs the same release as its node.
 */
import { readFileSync } from 'node:fs';
import { basename, extname } from 'node:path';
import process from 'node:process';
import { fallbackOnSystemError } from './process/error-code.ts';
import { workerSourceOf } from './worker-sources.ts';

/** The paths of the modules relative to this file, without an extension. */
export const WORKER_MODULES = ['ports/executor-worker-entry', 'engine-jobs', 'scripts/script-thread-entry'] as const;
type WorkerModule = (typeof WORKER_MODULES)[number];

export const SOURCE_MAP_LINK: RegExp = /\/\/# sourceMappingURL\S+\n$/;

/**
 * Returns the URL from which a thread that starts now loads a module. An unchanged file is preferred to a data URL,
 * because it has a source map and finds the native LZ4 library.
 */
export function workerModuleUrl(path: WorkerModule): string {
  const name = basename(path);
  const source = workerSourceOf(name);
  if (source === undefined) return siblingUrl(path + extname(import.meta.url));
  const file = siblingUrl(`${name}.js`);
  const found = fallbackOnSystemError('', () => readFileSync(new URL(file), 'utf8'));
  if (found.replace(SOURCE_MAP_LINK, '') === source) return file;
  // Without a name, every line of a stack trace would contain the whole URL.
  return `data:text/javascript;base64,${Buffer.from(`${source}//# sourceURL=torc/${name}.js`).toString('base64')}`;
}

/**
 * Returns the URL with which to start a worker on a module. A worker inherits the flag `--input-type` from a program
 * that was started with `--eval`, and then rejects a file as its entry point. It still accepts an import of that file.
 */
export function workerEntryUrl(path: WorkerModule): URL {
  const module = workerModuleUrl(path);
  if (!process.execArgv.some((flag) => flag.startsWith('--input-type'))) return new URL(module);
  return new URL(`data:text/javascript,${encodeURIComponent(`import ${JSON.stringify(module)};`)}`);
}

/**
 * Avoids `new URL(path, import.meta.url)`, which bundlers take for an asset. In an application's CommonJS bundle,
 * `import.meta` is empty and the result is no valid URL.
 */
function siblingUrl(path: string): string {
  return ((import.meta.url as string | undefined) ?? '').replace(/[^/]*$/, path);
}
