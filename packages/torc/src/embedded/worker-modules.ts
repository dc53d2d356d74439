/**
 * Finds the modules of an embedded node's worker threads. An application's bundler copies only what is imported, and so
 * leaves the workers' files behind. The library therefore also contains their code as text, and loads it as data URLs.
 */
import { existsSync } from 'node:fs';
import { siblingModuleUrl, type WorkerModuleUrls } from '@torc/server/ports/executor-worker';
import { WORKER_SOURCES } from './worker-sources.ts';

/** Returns `undefined` if the workers' files are in place. Those have source maps, and find the native LZ4 library. */
export function inlineWorkerModules(): WorkerModuleUrls | undefined {
  const sources = WORKER_SOURCES;
  if (sources === undefined || hasWorkerFiles()) return undefined;
  const urlOf = (name: keyof WorkerModuleUrls): string => {
    // Without a name, every line of a stack trace would contain the whole URL.
    const code = `${sources[name]}\n//# sourceURL=torc/${name}.js`;
    return `data:text/javascript;base64,${Buffer.from(code).toString('base64')}`;
  };
  return {
    'executor-worker-entry': urlOf('executor-worker-entry'),
    'engine-jobs': urlOf('engine-jobs'),
    'script-thread-entry': urlOf('script-thread-entry'),
  };
}

function hasWorkerFiles(): boolean {
  // A CommonJS bundle has no `import.meta`.
  const url = import.meta.url as string | undefined;
  return url?.startsWith('file:') === true && existsSync(new URL(siblingModuleUrl(url, 'executor-worker-entry')));
}
