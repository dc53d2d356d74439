/**
 * Provides the files of the page. In a checkout they are bundled on demand, so that `npm start` needs no build. In the
 * published package, `tools/pack/assemble.ts` replaces this module with one that contains the finished files.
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
