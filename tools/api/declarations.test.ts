/**
 * Tests the extraction of declarations for the API reference: each form of declaration, and the parts that are omitted.
 */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { declarationsOf, exportsOf, leadingDocstringOf } from './declarations.ts';

const SOURCE = `/**
 * What it is.
 *
 * More.
 */
import { A, type B } from './a.ts';
export { A };
export type { B };
export { c, type D } from '@torc/x/y';
/** An interface; with { braces }. */
export interface I {
    /** A field; of a kind. */
    readonly field: { readonly x: string };
}
/**
 * Two lines
 * of it.
 */
export declare class K extends I {
    #private;
    private constructor();
    /** @internal */
    static hidden(options: I): Promise<K>;
    /** Shown. */
    shown(): void;
}
export type T = {
    a: 1;
} | (() => void);
/** A function. */
export declare function f(a: { b: string; }): void;
export declare const v: readonly ['a', 'b'];
interface Hidden {
}
`;

it('each exported declaration is extracted with its docstring, and without private members', () => {
  assert.deepEqual(
    declarationsOf(SOURCE).map(({ name, about }) => [name, about]),
    [
      ['I', 'An interface; with { braces }.'],
      ['K', 'Two lines\nof it.'],
      ['T', ''],
      ['f', 'A function.'],
      ['v', ''],
    ],
  );
  const text = (wanted: string): string | undefined => declarationsOf(SOURCE).find(({ name }) => name === wanted)?.text;
  assert.equal(text('K'), 'class K extends I {\n  /** Shown. */\n  shown(): void;\n}');
  assert.equal(text('T'), 'type T = {\n  a: 1;\n} | (() => void);');
  assert.equal(text('f'), 'function f(a: { b: string; }): void;');
  assert.equal(text('I'), 'interface I {\n  /** A field; of a kind. */\n  readonly field: { readonly x: string };\n}');
});

it('each exported name is listed with the module that declares it', () => {
  assert.equal(leadingDocstringOf(SOURCE), 'What it is.\n\nMore.');
  assert.deepEqual(exportsOf(SOURCE), [
    { name: 'A', from: './a.ts' },
    { name: 'B', from: './a.ts' },
    { name: 'c', from: '@torc/x/y' },
    { name: 'D', from: '@torc/x/y' },
    { name: 'K', from: undefined },
    { name: 'f', from: undefined },
    { name: 'v', from: undefined },
  ]);
});
