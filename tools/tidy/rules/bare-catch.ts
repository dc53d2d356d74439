/**
 * Forbids catch-all blocks in pure (I/O-free) packages. A catch block must rethrow its error, test it with
 * `instanceof`, or pass it to a function in the same file that does one of these. The reason is that the simulator
 * crashes a node by throwing an exception in the middle of a call. A catch-all would swallow that exception, and the
 * node would keep running.
 */
import type { Node, Program, Span } from 'oxc-parser';
import { lineAt, nameOf, parse, visit } from '../../source/syntax.ts';
import type { Finding, Rule, SourceFile } from '../rule.ts';
import { isPureSource } from '../scope.ts';

export const bareCatchRule: Rule = {
  name: 'bare-catch',
  check: (files) => files.filter((file) => isPureSource(file)).flatMap((file) => checkFile(file)),
};

/** A piece of code, and the name that it defines or uses. */
interface Site extends Span {
  readonly name: string;
}

type Sites = Readonly<Record<'catches' | 'catchCalls' | 'functions' | 'throws' | 'typeTests' | 'names', Site[]>>;

function checkFile({ path, text }: SourceFile): readonly Finding[] {
  if (!/\bcatch\b/.test(text)) return [];
  const { catches, catchCalls, functions, throws, typeTests, names } = sitesOf(parse(text).program);
  const inspectors = functions.filter((body) => inside(body, [...throws, ...typeTests]).length > 0);
  const inspectorUses = names.filter((use) => inspectors.some(({ name }) => name === use.name));
  // A handler of `.catch()` has no name for its error here, so any `throw` or use of an inspector counts.
  const isError = (handler: Site, { name }: Site): boolean => handler.name === '' || handler.name === name;
  const swallows = (handler: Site): boolean =>
    inside(handler, typeTests).length === 0 &&
    !inside(handler, throws).some((thrown) => isError(handler, thrown)) &&
    !inside(handler, inspectorUses).some(({ start }) =>
      inside({ start, end: handler.end }, names).some((use) => isError(handler, use)),
    );
  const finding = ({ start }: Span, message: string): Finding => ({ path, line: lineAt(text, start), message });
  return [
    ...catches.flatMap((block) => {
      if (block.name === '') return finding(block, 'catch without a binding: bind the error, and rethrow or test it');
      const message = `catch swallows every error: \`throw ${block.name}\`, or test it with instanceof`;
      return swallows(block) ? finding(block, message) : [];
    }),
    ...catchCalls
      .filter(swallows)
      .map((call) => finding(call, '.catch() swallows every error: rethrow it, or test it with instanceof')),
  ];
}

function sitesOf(program: Program): Sites {
  const sites: Sites = { catches: [], catchCalls: [], functions: [], throws: [], typeTests: [], names: [] };
  const add = (kind: keyof Sites, { start, end }: Span, name: Node | null = null): void =>
    void sites[kind].push({ start, end, name: nameOf(name) });
  const addIfFunction = (name: Node | null, value: Node | null): void => {
    if (value?.type.includes('Function') === true) add('functions', value, name);
  };
  visit(program, {
    CatchClause: ({ body, param }) => add('catches', body, param),
    CallExpression({ callee, end }) {
      if (nameOf(callee) === 'catch') add('catchCalls', { start: callee.end, end });
    },
    FunctionDeclaration: (node) => addIfFunction(node.id, node),
    MethodDefinition: ({ key, value }) => addIfFunction(key, value),
    Property: ({ key, value }) => addIfFunction(key, value),
    VariableDeclarator: ({ id, init }) => addIfFunction(id, init),
    ThrowStatement: (node) => add('throws', node, node.argument),
    BinaryExpression(node) {
      if (node.operator === 'instanceof') add('typeTests', node);
    },
    Identifier: (node) => add('names', node, node),
    PrivateIdentifier: (node) => add('names', node, node),
  });
  return sites;
}

function inside(span: Span, sites: readonly Site[]): readonly Site[] {
  return sites.filter(({ start, end }) => start >= span.start && end <= span.end);
}
