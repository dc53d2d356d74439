/**
 * Forbids direct use of clocks, randomness, timers, the process and Node modules in pure (I/O-free) packages, which
 * must use injected interfaces instead. The compiler catches most such uses, but this rule also finds those hidden by a
 * cast.
 */
import { forbiddenGlobals, forbiddenGlobalMembers } from '../../layers/ambient.ts';
import { matchBrackets } from '../../source/brackets.ts';
import { importsOf } from '../../source/imports.ts';
import { tokenize, withoutComments, type Token } from '../../source/tokens.ts';
import type { Finding, Rule, SourceFile } from '../rule.ts';
import { isPureSource } from '../scope.ts';

const banned = new Set(forbiddenGlobals);
const beforeName = new Set(['{', '}', ';', ',', '(', 'async', 'static', 'readonly', 'get', 'set', 'private', '*']);

export const noImpureGlobalsRule: Rule = {
  name: 'ambient',
  advice: false,
  check: (files) => files.filter((file) => isPureSource(file)).flatMap((file) => checkFile(file)),
};

function checkFile({ path, text }: SourceFile): readonly Finding[] {
  const tokens = tokenize(text);
  const code = withoutComments(tokens);
  const pairs = matchBrackets(code);
  const found: Finding[] = [];
  code.forEach((token, at) => {
    if (token.kind !== 'word') return;
    if (isAmbientMember(code, at)) {
      found.push({
        path,
        line: token.line,
        message: `${memberName(code, at)} is not allowed in a pure package: use a port`,
      });
    } else if (isOwnerAsValue(code, at)) {
      found.push({
        path,
        line: token.line,
        message: `${token.text} may not be used as a value in a pure package: access its members by name`,
      });
    } else if (banned.has(token.text) && !isPropertyName(code, pairs, at)) {
      found.push({ path, line: token.line, message: `${token.text} is not allowed in a pure package: use a port` });
    }
  });
  for (const { specifier, line } of importsOf(tokens)) {
    if (specifier.startsWith('node:'))
      found.push({ path, line, message: `${specifier} is not allowed in a pure package: use a port` });
  }
  return found;
}

function isAmbientMember(code: readonly Token[], at: number): boolean {
  return forbiddenGlobalMembers.some(
    ([object, property]) =>
      code[at]?.text === object &&
      code[at - 1]?.text !== '.' &&
      ((isDot(code[at + 1]) && code[at + 2]?.text === property) ||
        (code[at + 1]?.text === '[' && code[at + 2]?.text.slice(1, -1) === property)),
  );
}

/**
 * Whether a global with banned members, such as `Math`, is used in any form other than `Math.member`. Forms such as
 * `const { random } = Math` and `Math[name]` would hide a banned member from this rule.
 */
function isOwnerAsValue(code: readonly Token[], at: number): boolean {
  return (
    forbiddenGlobalMembers.some(([object]) => code[at]?.text === object) && !isDot(code[at - 1]) && !isDot(code[at + 1])
  );
}

function memberName(code: readonly Token[], at: number): string {
  return `${code[at]?.text}.${(code[at + 2]?.text ?? '').replaceAll(/\W/g, '')}`;
}

/**
 * Whether the word is a member's name rather than the global: `a.process`, `{ process: 1 }`, or a method
 * `process(job)`.
 */
function isPropertyName(code: readonly Token[], pairs: ReadonlyMap<number, number>, at: number): boolean {
  const before = code[at - 1]?.text ?? ';';
  if (isDot(code[at - 1])) return true;
  if (!beforeName.has(before)) return false;
  const next = code[at + 1]?.text;
  if (next === ':' || (next === '?' && code[at + 2]?.text === ':')) return true;
  const behind = next === '(' ? code[(pairs.get(at + 1) ?? at) + 1]?.text : undefined;
  return behind === '{' || behind === ':';
}

function isDot(token: Token | undefined): boolean {
  return token?.text === '.' || token?.text === '?.';
}
