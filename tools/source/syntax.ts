/**
 * Parses TypeScript and JavaScript with `oxc-parser`, because TypeScript 7 has no compiler API. Each text is parsed
 * once, for all rules. Syntax errors are left to the type check.
 */
import { type Node, type ParseResult, parseSync, type Program, Visitor, type VisitorObject } from 'oxc-parser';

export interface SourceComment {
  /** Includes the comment's delimiters. */
  readonly text: string;
  readonly start: number;
  readonly line: number;
}

const parsed = new Map<string, ParseResult>();

/**
 * The result's `program` is deserialized on first use, which takes longer than the parse. Rules therefore search the
 * text for a keyword before they use it.
 */
export function parse(text: string): ParseResult {
  let result = parsed.get(text);
  if (result === undefined) parsed.set(text, (result = parseSync('source.ts', text, { sourceType: 'module' })));
  return result;
}

export function visit(program: Program, visitor: VisitorObject): void {
  new Visitor(visitor).visit(program);
}

/** Returns the name of an identifier, the last name of `a.b`, and otherwise an empty string. */
export function nameOf(node: Node | null): string {
  if (node?.type === 'MemberExpression') return node.computed ? '' : nameOf(node.property);
  return node?.type === 'Identifier' || node?.type === 'PrivateIdentifier' ? node.name : '';
}

export function commentsOf(text: string): readonly SourceComment[] {
  let [line, counted] = [1, 0];
  return parse(text).comments.map(({ start, end }) => {
    line += lineAt(text.slice(counted), start - counted) - 1;
    counted = start;
    return { text: text.slice(start, end), start, line };
  });
}

/** Returns the number of the line that contains `offset`, counted from 1. */
export function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let at = text.indexOf('\n'); at >= 0 && at < offset; at = text.indexOf('\n', at + 1)) line += 1;
  return line;
}
