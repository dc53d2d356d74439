/**
 * Checks that every file a document names exists, and that every link to a section matches a heading. Paths are taken
 * from link targets and from inline code that looks like a path. Code blocks are ignored, because they show commands
 * and output.
 */
import { posix } from 'node:path';
import { proseOf } from '../../source/prose.ts';
import type { Finding, Rule, SourceFile } from '../rule.ts';
import { isDocument } from '../scope.ts';

/**
 * Matches the paths of generated files, such as build output and data directories. They do not exist in a fresh
 * checkout.
 */
const made = /^(\.\/)?(data|dist|build|node_modules)(\/|$)|\/(dist|node_modules)(\/|$)/;

interface Tree {
  readonly files: ReadonlySet<string>;
  readonly folders: ReadonlySet<string>;
  /** `path#anchor` of every heading. */
  readonly sections: ReadonlySet<string>;
}

export const deadReference: Rule = {
  name: 'dead-reference',
  check: (files) => {
    const tree = treeOf(files);
    return files.filter((file) => isDocument(file)).flatMap((file) => checkDocument(file, tree));
  },
};

function checkDocument({ path, text }: SourceFile, tree: Tree): readonly Finding[] {
  const found: Finding[] = [];
  for (const { row, line } of proseOf(text)) {
    for (const match of row.matchAll(/\]\(([^)\s]+)[^)]*\)/g)) {
      const target = match[1] ?? '';
      if (linkIsDead(path, target, tree)) found.push({ path, line, message: `the link to ${target} leads nowhere` });
    }
    for (const match of row.matchAll(/`([^`]+)`/g)) {
      const name = match[1] ?? '';
      if (codeIsDead(path, name, tree)) found.push({ path, line, message: `\`${name}\` does not exist` });
    }
  }
  return found;
}

function linkIsDead(from: string, target: string, tree: Tree): boolean {
  if (/^[a-z]+:/.test(target)) return false;
  const [file = '', anchor] = target.split('#');
  const path = file === '' ? from : posix.join(posix.dirname(from), file);
  return anchor !== undefined && path.endsWith('.md') ? !tree.sections.has(`${path}#${anchor}`) : !exists(tree, path);
}

/** Returns `path#anchor` for each heading of a document, with anchors derived as on GitHub. */
function sectionsOf({ path, text }: SourceFile): readonly string[] {
  const prose = proseOf(text)
    .map(({ row }) => row)
    .join('\n');
  return [...prose.matchAll(/^#+ (.+)$/gm)].map(([, title = '']) => {
    const words = title.toLowerCase().replaceAll(/[^\p{L}\p{N}_ -]/gu, '');
    return `${path}#${words.replaceAll(' ', '-')}`;
  });
}

function codeIsDead(from: string, code: string, tree: Tree): boolean {
  const name = code.replace(/:\d+(-\d+)?$/, '').replace(/#.*$/, '');
  if (!/^[\w@.-]+(\/[\w@.-]+)*\/?$/.test(name) || made.test(name)) return false;
  if (/^\.\.?\//.test(name)) return !exists(tree, posix.join(posix.dirname(from), name));
  const [first = ''] = name.split('/');
  if (name.includes('/') && tree.folders.has(first)) return !exists(tree, name);
  // A partial path such as `record/merge.ts` or `merge.ts` must match the end of some file's path.
  if (!/[^.]\.(ts|mjs|md)$/.test(name)) return false;
  return ![...tree.files].some((file) => file === name || file.endsWith(`/${name}`));
}

function exists(tree: Tree, path: string): boolean {
  const plain = posix.normalize(path).replace(/\/$/, '');
  return plain === '.' || tree.files.has(plain) || tree.folders.has(plain);
}

function treeOf(files: readonly SourceFile[]): Tree {
  const folders = new Set<string>();
  for (const { path } of files) {
    for (let folder = posix.dirname(path); folder !== '.'; folder = posix.dirname(folder)) folders.add(folder);
  }
  const sections = new Set(files.filter((file) => isDocument(file)).flatMap((file) => sectionsOf(file)));
  return { files: new Set(files.map(({ path }) => path)), folders, sections };
}
