/**
 * Finds the modules that a source file refers to: static imports, re-exports, `import('x')` and inline type imports.
 */
import { posix } from 'node:path';
import { lineAt, parse, visit } from './syntax.ts';

export interface ImportSite {
  readonly specifier: string;
  readonly line: number;
}

export function importsOf(text: string): readonly ImportSite[] {
  const result = parse(text);
  const { staticImports, staticExports } = result.module;
  const exported = staticExports.flatMap(({ entries }) => entries);
  const requests = [...staticImports, ...exported].flatMap(({ moduleRequest }) => moduleRequest ?? []);
  // Keyed by offset, because a statement is listed once for each name that it exports.
  const specifiers = new Map(requests.map(({ start, value }) => [start, value]));
  if (text.includes('import(')) {
    visit(result.program, {
      TSImportType: ({ source }) => void specifiers.set(source.start, source.value),
      ImportExpression({ source }) {
        if (source.type === 'Literal') specifiers.set(source.start, String(source.value));
      },
    });
  }
  return [...specifiers].map(([start, specifier]) => ({ specifier, line: lineAt(text, start) }));
}

/** Resolves a specifier to a path in the checkout. Returns undefined for modules from Node or npm. */
export function resolveImport(from: string, specifier: string): string | undefined {
  if (specifier.startsWith('.')) return posix.join(posix.dirname(from), specifier);
  const [, name, rest] = /^@torc\/([^/]+)\/(.+)$/.exec(specifier) ?? [];
  return name === undefined ? undefined : `packages/${name}/src/${rest}.ts`;
}
