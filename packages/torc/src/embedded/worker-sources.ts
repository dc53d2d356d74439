/**
 * The code of the worker threads' modules, by name. `tools/pack/bundle.ts` replaces this file with one that has it.
 * Sources that run directly always have their workers' files.
 */
import type { WorkerModuleUrls } from '@torc/server/ports/executor-worker';

export const WORKER_SOURCES: Readonly<Record<keyof WorkerModuleUrls, string>> | undefined = undefined;
