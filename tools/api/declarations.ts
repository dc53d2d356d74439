/**
 * Extracts the declarations, their docstrings and the re-exports from a built `.d.ts` file. It relies on the compiler's
 * regular output format, and is not a general TypeScript parser.
 */
export interface Declaration {
  readonly name: string;
  /** The text of the preceding docstring, or an empty string. */
  readonly about: string;
  /** The declaration's source text, without private and internal members. */
  readonly text: string;
}

/** Returns the declarations that the file exports directly. */
export function declarationsOf(source: string): readonly Declaration[] {
  const found: Declaration[] = [];
  const begins =
    /^(\/\*\*(?:(?!\*\/)[\s\S])*\*\/\n)?export (?:declare )?(?:abstract )?(class|interface|type|function|const) (\w+)/gm;
  for (const match of source.matchAll(begins)) {
    const [, comment = '', , name = ''] = match;
    const from = match.index + comment.length;
    const text = source.slice(from, endOf(source, from));
    found.push({ name, about: aboutOf(comment), text: tidied(text) });
  }
  return found;
}

/** The text of the docstring that the file begins with. */
export function leadingDocstringOf(source: string): string {
  return aboutOf(/^(?:#!.*\n)?(\/\*\*(?:(?!\*\/)[\s\S])*\*\/)/.exec(source)?.[1] ?? '');
}

/**
 * Returns the exported names in file order, each with its source module, or `undefined` if it is declared in this file.
 */
export function exportsOf(source: string): readonly { readonly name: string; readonly from: string | undefined }[] {
  const imported = new Map<string, string>();
  for (const [, names = '', from = ''] of source.matchAll(/^import (?:type )?\{([^}]*)\} from '([^']+)';/gm)) {
    for (const name of namesIn(names)) imported.set(name, from);
  }
  const found: { name: string; from: string | undefined }[] = [];
  const passed = /^export (?:type )?\{([^}]*)\}(?: from '([^']+)')?;|^export declare (?:function|class|const) (\w+)/gm;
  for (const [, names, from, own] of source.matchAll(passed)) {
    if (own !== undefined) found.push({ name: own, from: undefined });
    for (const name of namesIn(names ?? '')) found.push({ name, from: from ?? imported.get(name) });
  }
  return found;
}

function namesIn(list: string): readonly string[] {
  return list
    .split(',')
    .map((name) => name.replace(/^\s*type\s/, '').trim())
    .filter((name) => name !== '');
}

/** Returns the offset just past the declaration: after its closing brace, or after its top-level semicolon. */
function endOf(source: string, from: number): number {
  let depth = 0;
  for (let at = from; at < source.length; at += 1) {
    if (source.startsWith('/*', at)) at = source.indexOf('*/', at) + 1;
    const character = source[at] as string;
    if ('{(['.includes(character)) depth += 1;
    if ('})]'.includes(character)) depth -= 1;
    if (depth > 0) continue;
    if (character === ';') return at + 1;
    if (character === '}' && /^export (declare )?(abstract )?(class|interface)/.test(source.slice(from, from + 40)))
      return at + 1;
  }
  throw new Error('cannot find the end of a declaration');
}

/** Removes private and `@internal` members. */
function tidied(text: string): string {
  return text
    .replace(/^ {4}#private;\n/gm, '')
    .replace(/^ {4}private constructor\([^)]*\);\n/gm, '')
    .replace(/^ {4}\/\*\*(?:(?!\*\/)[\s\S])*@internal(?:(?!\*\/)[\s\S])*\*\/\n {4}[^\n]*\n/gm, '')
    .replace(/^export (declare )?/, '')
    .replace(/^( {4})+/gm, (indent) => ' '.repeat(indent.length / 2));
}

function aboutOf(comment: string): string {
  return comment
    .replace(/^\/\*\*|\*\/\s*$/g, '')
    .split('\n')
    .map((row) => row.replace(/^\s*\* ?/, '').trimEnd())
    .join('\n')
    .trim();
}
