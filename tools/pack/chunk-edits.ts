/** Edits the chunks that esbuild emits, where it has no option. No edit moves a line, so source maps stay valid. */
import { parseSync } from 'oxc-parser';

const NAME = /[\w$]+/g;

/** Returns the words in the patterns of a TypeScript module's top-level `let` statements. */
export function topLevelVariables(source: string): readonly string[] {
  if (!/^(export )?let /m.test(source)) return [];
  return parseSync('module.ts', source)
    .program.body.map((node) => (node.type === 'ExportNamedDeclaration' ? node.declaration : node))
    .flatMap((node) => (node?.type === 'VariableDeclaration' && node.kind === 'let' ? node.declarations : []))
    .flatMap(({ id }) => source.slice(id.start, id.end).match(NAME) ?? []);
}

/**
 * esbuild declares constants and classes with `var`. V8 must then load and check their values at each use, whereas it
 * compiles a `const` into the code. `variables` are the names that must stay assignable.
 */
export function withConstants(code: string, variables: ReadonlySet<string>): string {
  // esbuild makes a name unique by appending a number.
  const stem = (name: string): string => name.replace(/\d+$/, '');
  const stems = new Set([...variables].map(stem));
  return code.replaceAll(/^var ([^=;\n]+) =/gm, (declaration, names: string) =>
    names.match(NAME)?.some((name) => stems.has(stem(name))) === true ? declaration : `const ${names} =`,
  );
}

/**
 * esbuild renames a class that refers to itself, from `Torc` to `_Torc`, which programs would see. Its option
 * `keepNames` would slow the creation of closures. A space replaces the underscore, so that source maps stay right.
 */
export function withOriginalClassNames(code: string): string {
  const renamed = new Set(code.match(/(?<== class )_[A-Z]\w*/g));
  return code.replaceAll(/\b_[A-Z]\w*/g, (name) => (renamed.has(name) ? ` ${name.slice(1)}` : name));
}

/**
 * Empties the comments of class members and properties, which esbuild keeps. V8 holds a chunk's text in memory, and
 * with two bytes per character if a single one needs them. The unindented comments, which name the source files, stay.
 */
export function withoutMemberComments(code: string): string {
  let result = '';
  let copied = 0;
  for (const { start, end } of parseSync('chunk.mjs', code).comments) {
    const lineStart = code.lastIndexOf('\n', start) + 1;
    if (code[end] !== '\n' || !/^ +$/.test(code.slice(lineStart, start))) continue;
    result += code.slice(copied, lineStart) + code.slice(start, end).replaceAll(/[^\n]/g, '');
    copied = end;
  }
  return result + code.slice(copied);
}
