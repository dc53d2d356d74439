/**
 * Provides the files of the page. When Torc runs from source, they are built on demand. `tools/pack/bundle.ts` replaces
 * this module with one that contains the finished files.
 */
import { type Assets, assetsFromEsbuildResult, bundleOptions } from './bundle.ts';

export async function loadAssets(): Promise<Assets> {
  const { build, stop } = await import('esbuild');
  try {
    return assetsFromEsbuildResult(await build(bundleOptions()));
  } finally {
    await stop();
  }
}
