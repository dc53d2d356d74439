/**
 * Converts the bundled library to CommonJS, for Jest, which cannot `require` an ES module without a flag.
 * The export conditions `module-sync` and `module` give other loaders the ES modules, so that they load only one copy.
 *
 * esbuild cannot split a CommonJS bundle. Converting each chunk keeps the classes that `torc` and `torc/client` share,
 * and the code that is loaded on demand.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { transformSync } from 'esbuild';

const CHUNK_IMPORT = /(?<=(?:from |import[ (])"\.\/)([\w-]+)\.js(?=")/g;

/** Writes a `.cjs` file beside each module that `entries` import. Names have no extension. */
export function writeCommonJs(folder: string, entries: readonly string[]): void {
  // The loop also visits the names that it adds.
  const names = new Set(entries);
  for (const name of names) {
    const text = readFileSync(join(folder, `${name}.js`), 'utf8');
    for (const [, imported = ''] of text.matchAll(CHUNK_IMPORT)) names.add(imported);
    const { code } = transformSync(text.replaceAll(CHUNK_IMPORT, '$1.cjs'), {
      format: 'cjs',
      platform: 'node',
      target: 'node26',
      // Jest rejects `import()` without an experimental flag.
      supported: { 'dynamic-import': false },
      define: { 'import.meta.url': '__moduleUrl' },
      banner: '"use strict";\nconst __moduleUrl = require("node:url").pathToFileURL(__filename).href;',
    });
    writeFileSync(join(folder, `${name}.cjs`), withoutClassSuffixes(code));
  }
}

/** esbuild turns `const Torc = class Torc` into `const Torc = class Torc2`, and programs would see that name. */
function withoutClassSuffixes(code: string): string {
  const classes = [...code.matchAll(/^const (\w+) = class (\1\d+)\b/gm)];
  const originals = new Map(classes.map(([, name, renamed]) => [renamed, name]));
  return code.replaceAll(/\b[A-Z]\w*\d\b/g, (name) => originals.get(name) ?? name);
}
