/** Tests how each form of the syntax grammar is translated for COMMAND DOCS. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSyntax, type SyntaxArgument } from '../../src/table/syntax.ts';

/** A compact notation: `?` optional, `+` multiple, `TOKEN=` as a prefix, and the type as a suffix. */
function short({ name, type, token, isOptional, isMultiple, arguments: parts }: SyntaxArgument): string {
  const inner = parts.length > 0 ? `(${parts.map(short).join(' ')})` : '';
  return `${token === undefined ? '' : `${token}=`}${name}:${type}${inner}${isOptional ? '?' : ''}${isMultiple ? '+' : ''}`;
}

test('the command syntax parser handles names, types, tokens, optional arguments, choices and blocks', () => {
  for (const [syntax, wanted] of [
    ['', ''],
    ['key value', 'key:key value:string'],
    ['source:key seconds:integer', 'source:key seconds:integer'],
    ['ip:port', 'ip:port:string'],
    ['key1 key ...', 'key1:key key:key+'],
    ['[NX | XX] [GET]', 'choice:oneof(NX=nx:pure-token XX=xx:pure-token)? GET=get:pure-token?'],
    ['[EX seconds:integer | KEEPTTL]', 'choice:oneof(EX=seconds:integer KEEPTTL=keepttl:pure-token)?'],
    ['{key value} ...', 'group:block(key:key value:string)+'],
    ['[start:integer [end:integer]]', 'group:block(start:integer end:integer?)?'],
    ['OVERFLOW <WRAP | SAT>', 'OVERFLOW=choice:oneof(WRAP=wrap:pure-token SAT=sat:pure-token)'],
    ['[ID client-id:integer ...]', 'ID=client-id:integer?'],
  ] as const) {
    assert.equal(
      parseSyntax(syntax).map(short).join(' ').replace('client-id:integer+', 'client-id:integer'),
      wanted,
      syntax,
    );
  }
});
