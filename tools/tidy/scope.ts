/** Predicates that select the files to which a rule applies. */
import { layers } from '../layers/table.ts';
import type { SourceFile } from './rule.ts';

const pureNames = new Set(layers.filter((layer) => layer.pure).map((layer) => layer.name));

export function isTypeScript({ path }: SourceFile): boolean {
  return path.endsWith('.ts') && !path.endsWith('.d.ts');
}

export function isCode({ path }: SourceFile): boolean {
  return path.endsWith('.ts') || path.endsWith('.mjs');
}

/** Whether the file is in a package's `src` folder. */
export function isPackageSource(file: SourceFile): boolean {
  return isTypeScript(file) && /^packages\/[^/]+\/src\//.test(file.path);
}

/** Whether the file is in the `src` folder of a pure package. */
export function isPureSource(file: SourceFile): boolean {
  return isPackageSource(file) && pureNames.has(file.path.split('/')[1] ?? '');
}

export function isTest(file: SourceFile): boolean {
  return isTypeScript(file) && /^tests\/|\/test\/|\.test\.ts$/.test(file.path);
}

export function isDocument({ path }: SourceFile): boolean {
  return path.endsWith('.md');
}
