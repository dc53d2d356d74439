/**
 * Keeps the code of bundled modules that a worker thread loads later. An upgrade may replace the package's files while
 * the node runs, and a worker must not run the code of another release.
 */
import { readFileSync } from 'node:fs';
import { fallbackOnSystemError } from '../process/error-code.ts';

/** Matches the path in an import of another chunk of the bundle. */
const CHUNK_SPECIFIER = /\.\/chunk-\w+\.js(?=";$)/gm;

export class PinnedModules {
  readonly #files: Map<string, Buffer> = new Map();

  /** Reads the modules and the chunks that they import. Sources, packages and data URLs are not pinned. */
  constructor(modules: readonly string[]) {
    // The loop also visits the URLs that it adds.
    const urls = new Set(modules.filter((url) => /^file:.*\.js$/.test(url)));
    for (const url of urls) {
      const bytes = tryRead(url);
      if (bytes === undefined) continue;
      this.#files.set(url, bytes);
      for (const chunk of bytes.toString().match(CHUNK_SPECIFIER) ?? []) urls.add(new URL(chunk, url).href);
    }
  }

  /**
   * Returns the URLs from which to load `modules` now. These are the files as long as none has changed, because files
   * have source maps and find the native LZ4 library. Otherwise they are data URLs with the original code.
   */
  resolve(modules: readonly string[]): readonly string[] {
    const isUnchanged = [...this.#files].every(([url, bytes]) => tryRead(url)?.equals(bytes));
    return isUnchanged ? modules : modules.map((url) => this.#dataUrl(url));
  }

  /** Equal data URLs are one module, so a chunk that two modules import is still evaluated once. */
  #dataUrl(url: string): string {
    const text = this.#files.get(url)?.toString();
    if (text === undefined) return url;
    const code = text.replaceAll(CHUNK_SPECIFIER, (chunk) => this.#dataUrl(new URL(chunk, url).href));
    // Without a name, every line of a stack trace would contain the whole URL.
    return `data:text/javascript;base64,${Buffer.from(`${code}\n//# sourceURL=${url}`).toString('base64')}`;
  }
}

function tryRead(url: string): Buffer | undefined {
  return fallbackOnSystemError<Buffer | undefined>(undefined, () => readFileSync(new URL(url)));
}
