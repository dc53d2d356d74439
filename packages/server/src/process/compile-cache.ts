/** Keeps V8's bytecode of the server on disk, which shortens later starts. */
import { enableCompileCache, flushCompileCache } from 'node:module';
import { isAbsolute, join } from 'node:path';
import process from 'node:process';

/**
 * Caches the modules that `load` imports. A directory that cannot be written is ignored. Node's default directory is
 * avoided, because other users could put code into the temporary folder.
 */
export async function withCompileCache<T>(load: () => Promise<T>): Promise<T> {
  const caches = process.env['XDG_CACHE_HOME'] || join(process.env['HOME'] ?? '', '.cache');
  // This has no effect if NODE_COMPILE_CACHE or NODE_DISABLE_COMPILE_CACHE is set.
  if (isAbsolute(caches)) enableCompileCache(join(caches, 'torc', 'compile-cache'));
  const loaded = await load();
  // Node.js would otherwise keep the bytecode in memory until a clean exit.
  flushCompileCache();
  return loaded;
}
