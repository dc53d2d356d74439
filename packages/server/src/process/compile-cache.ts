/** Keeps V8's bytecode of the server on disk, which shortens later starts. Node.js has this cache since 22.10. */
import module from 'node:module';
import { isAbsolute, join } from 'node:path';
import process from 'node:process';

interface CompileCacheApi {
  readonly enableCompileCache?: (directory: string) => unknown;
  readonly flushCompileCache?: () => void;
}

/**
 * Caches the modules that `load` imports. A directory that cannot be written is ignored. Node's default directory is
 * avoided, because other users could put code into the temporary folder.
 */
export async function withCompileCache<T>(load: () => Promise<T>): Promise<T> {
  const { enableCompileCache, flushCompileCache } = module as CompileCacheApi;
  const caches = process.env['XDG_CACHE_HOME'] || join(process.env['HOME'] ?? '', '.cache');
  // This has no effect if NODE_COMPILE_CACHE or NODE_DISABLE_COMPILE_CACHE is set.
  if (isAbsolute(caches)) enableCompileCache?.(join(caches, 'torc', 'compile-cache'));
  const loaded = await load();
  // Node.js would otherwise keep the bytecode in memory until a clean exit.
  flushCompileCache?.();
  return loaded;
}
