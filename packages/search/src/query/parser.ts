/**
 * Parses the query language. In dialect 2:
 *
 *     query  = either ["=>[KNN" count "@"field "$"vector option* "]" [attributes]]
 *     either = both ("|" both)*
 *     both   = unary+
 *     unary  = ("-" | "~" | "@"fields":") unary | atom [attributes]
 *     atom   = "(" either ")" | "*" | word | pattern | phrase | fuzzy | "@"field condition | "ismissing(@"field")"
 *
 * Dialect 1 binds `|` tighter than a space, except that a run of plain words is one atom. Its `@field:` extends over
 * `|`. It has no vectors or comparisons.
 *
 * A stop word is dropped, and so is a clause that has only stop words. The methods return `undefined` for those.
 */
import { boundedInteger, boundedNumber } from '../arguments.ts';
import { quoted, refuse } from '../errors.ts';
import type { Field, Schema } from '../index/schema.ts';
import { endOfWord, foldCase, wordsOf } from '../index/words.ts';
import { MAX_RESULTS } from '../limits.ts';
import { type Parameters, Scanner } from '../scanner.ts';
import {
  parseArgument,
  parseComparison,
  parseRange,
  parseTags,
  parseVector,
  parseVectorRange,
  refuseWildcardPattern,
  requireEmptyValues,
} from './conditions.ts';
import { exactLeaf, fuzzyLeaf, missingLeaf, patternLeaf, type Scope, stemmedWord } from './leaves.ts';
import { type Clause, combined, EVERYTHING, type Leaf, type NamedDistance, NOTHING, type Query } from './tree.ts';

export interface QueryOptions {
  readonly dialect: 1 | 2;
  readonly parameters: Parameters;
  /** Whether words match only as they are written, without stemming. */
  readonly isVerbatim: boolean;
}

/** These options tune an approximate search. An exact search satisfies any value of them. */
const VECTOR_TUNING = new Set(['ef_runtime', 'epsilon', 'batch_size', 'hybrid_policy']);
/** The characters with a meaning. Other punctuation only separates words, as it does in documents. */
const SYNTAX = '()|-~*"%@$:;{}[]';
const MAX_EDITS = 3;

const KNN_ARROW = /=>\s*\[/y;
const ATTRIBUTES_ARROW = /=>\s*\{/y;
/** Redis reads a signed or decimal number as one word, so `-5` is not a negation. */
const NUMBER_WORD = /-?\d+(?:\.\d+)?(?![\w\\\x80-\xff])/y;
const IS_MISSING = /ismissing\s*\(\s*@/iy;

export function parseQuery(schema: Schema, text: string, options: QueryOptions): Query {
  return new QueryParser(schema, text, options).parse();
}

class QueryParser {
  readonly #schema: Schema;
  readonly #scanner: Scanner;
  readonly #options: QueryOptions;
  readonly #allText: Scope;
  readonly #distances: NamedDistance[] = [];

  constructor(schema: Schema, text: string, options: QueryOptions) {
    this.#schema = schema;
    this.#scanner = new Scanner(text, options.parameters);
    this.#options = options;
    const fields = [...schema.fields.values()].filter(({ type }) => type === 'TEXT');
    this.#allText = { fields, scoredFields: fields };
  }

  parse(): Query {
    const scanner = this.#scanner;
    let filter = (this.#peek() === '' ? undefined : this.#expression(this.#allText)) ?? NOTHING;
    const neighbourCount = scanner.match(KNN_ARROW) === undefined ? undefined : this.#neighbours();
    if (this.#peek() !== '') scanner.fail('expected the end of the query');
    // Before KNN, a star only means that there is no filter. It must not rank the neighbours by their length.
    if (neighbourCount !== undefined && filter === EVERYTHING) filter = combined('and', []);
    return { filter, distances: this.#distances, neighbourCount };
  }

  #expression(scope: Scope): Clause | undefined {
    if (this.#options.dialect === 1) return this.#both(() => this.#either(() => this.#unary(scope)));
    return this.#either(() => this.#both(() => this.#unary(scope)));
  }

  #either(operand: () => Clause | undefined): Clause | undefined {
    return this.#list('or', operand, () => this.#peek() === '|' && this.#scanner.accept('|'));
  }

  #both(operand: () => Clause | undefined): Clause | undefined {
    return this.#list('and', operand, () => !['', ')', '|', '='].includes(this.#peek()));
  }

  #list(kind: 'and' | 'or', operand: () => Clause | undefined, continues: () => boolean): Clause | undefined {
    const children: Clause[] = [];
    do {
      const child = operand();
      if (child !== undefined) children.push(child);
    } while (continues());
    return children.length === 0 ? undefined : combined(kind, children);
  }

  #unary(scope: Scope): Clause | undefined {
    const scanner = this.#scanner;
    const next = this.#peek();
    if (next === '~' || (next === '-' && !this.#isAt(NUMBER_WORD))) {
      scanner.expect(next);
      const child = scanner.nested(() => this.#unary(scope));
      return child && { kind: next === '~' ? 'optional' : 'not', child };
    }
    const clause = this.#atom(scope);
    this.#peek();
    if (scanner.match(ATTRIBUTES_ARROW) === undefined) return clause;
    const probe = clause?.kind === 'near' ? clause.probe : undefined;
    const { weight, name } = this.#attributes(probe !== undefined);
    if (probe !== undefined && name !== undefined) this.#addDistance({ name, probe }, this.#distances.length);
    return clause && weight !== undefined ? { kind: 'weighted', child: clause, weight } : clause;
  }

  #atom(scope: Scope): Clause | undefined {
    const scanner = this.#scanner;
    const next = this.#peek();
    if (scanner.accept('(')) {
      const clause = scanner.nested(() => this.#expression(scope));
      scanner.expect(')');
      return clause;
    }
    if (next === '@') return this.#fieldClause(scope);
    if (next === '"' || next === "'") return this.#phrase(scope);
    if (next === '%') return this.#fuzzy(scope);
    if (this.#options.dialect === 1) {
      return this.#list(
        'and',
        () => this.#word(scope),
        () => this.#peek() !== '' && this.#isAtWord(),
      );
    }
    return scanner.match(IS_MISSING) === undefined ? this.#word(scope) : this.#missing();
  }

  #word(scope: Scope): Clause | undefined {
    const scanner = this.#scanner;
    scanner.countClause();
    const before = scanner.accept('*');
    if (before && !this.#isAtWord() && scanner.text[scanner.at] !== '$') {
      return scope === this.#allText ? EVERYTHING : scanner.fail('a star alone cannot follow a field');
    }
    if (this.#isAt(/w'[^']*'/y)) refuseWildcardPattern();
    const isParameter = scanner.peek() === '$';
    const word = this.#wordText();
    const after = scanner.acceptAdjacent('*');
    if (before || after) return patternLeaf(scope, word, { before, after });
    if (word === '') requireEmptyValues(scope.fields);
    // Dropping a parameter would let its value widen the query.
    if (!isParameter && this.#schema.stopWords.has(word)) return undefined;
    return this.#options.isVerbatim ? exactLeaf(scope, word) : stemmedWord(scope, word);
  }

  #wordText(): string {
    const scanner = this.#scanner;
    return foldCase(scanner.parameter() ?? scanner.match(NUMBER_WORD) ?? scanner.word('a word or a clause'));
  }

  #phrase(scope: Scope): Clause | undefined {
    const text = this.#scanner.quotation();
    const children: Leaf[] = [];
    if (text === '') requireEmptyValues(scope.fields);
    for (const word of text === '' ? [''] : wordsOf(text)) {
      this.#scanner.countClause();
      if (!this.#schema.stopWords.has(word)) children.push(exactLeaf(scope, word));
    }
    return children.length > 1 ? { kind: 'phrase', children } : children[0];
  }

  #fuzzy(scope: Scope): Clause {
    const scanner = this.#scanner;
    scanner.countClause();
    let edits = 0;
    while (edits < MAX_EDITS && scanner.accept('%')) edits += 1;
    const word = this.#wordText();
    scanner.expect('%'.repeat(edits));
    return fuzzyLeaf(scope, word, edits);
  }

  #missing(): Clause {
    this.#scanner.countClause();
    const field = this.#knownField(this.#scanner.word('a field'));
    this.#scanner.expect(')');
    if (!field.flags.has('INDEXMISSING')) refuse(`ismissing needs INDEXMISSING on the field ${quoted(field.name)}`);
    return missingLeaf(field);
  }

  #fieldClause(outer: Scope): Clause | undefined {
    const scanner = this.#scanner;
    if (outer !== this.#allText && this.#options.dialect === 2) scanner.fail('a field cannot be inside another field');
    scanner.expect('@');
    const name = scanner.word('a field');
    const condition = this.#condition(name);
    if (condition !== undefined) return condition;
    const names = new Set([name]);
    while (scanner.accept('|')) {
      scanner.countClause();
      scanner.accept('@');
      names.add(scanner.word('a field'));
    }
    scanner.expect(':');
    const scope = { ...outer, fields: [...names].flatMap((each) => this.#fieldOfType(each, 'TEXT') ?? []) };
    if (this.#options.dialect === 2) return scanner.nested(() => this.#unary(scope));
    return this.#list(
      'or',
      () => scanner.nested(() => this.#unary(scope)),
      () => scanner.match(/\|(?![\s(~-]*@)/y) !== undefined,
    );
  }

  /** Returns `undefined` if the field is followed by text instead of a condition. */
  #condition(name: string): Clause | undefined {
    const scanner = this.#scanner;
    if (scanner.match(/:\s*\{/y) !== undefined) return parseTags(scanner, this.#fieldOfType(name, 'TAG'));
    const operator = scanner.match(/[=!]=|[<>]=?|:\s*\[/y);
    if (operator === undefined) return undefined;
    scanner.countClause();
    if (!operator.startsWith(':')) {
      this.#requireDialect2('a comparison');
      return parseComparison(scanner, this.#fieldOfType(name, 'NUMERIC') as Field, operator);
    }
    if (scanner.match(/VECTOR_RANGE\b/iy) === undefined) {
      return parseRange(scanner, (type) => this.#fieldOfType(name, type));
    }
    this.#requireDialect2('VECTOR_RANGE');
    return { kind: 'near', probe: parseVectorRange(scanner, this.#knownField(name)) };
  }

  /** Parses what follows `=>[`, and returns the number of neighbours. */
  #neighbours(): number {
    const scanner = this.#scanner;
    this.#requireDialect2('KNN');
    if (scanner.match(/KNN\b/iy) === undefined) scanner.fail('expected KNN');
    const count = boundedInteger('KNN', parseArgument(scanner, 'the number of neighbours'), MAX_RESULTS);
    scanner.expect('@');
    const probe = parseVector(scanner, this.#knownField(scanner.word('a field')), Number.POSITIVE_INFINITY);
    let name = `__${probe.field.name}_score`;
    while (!scanner.accept(']')) {
      const option = scanner.word('an option of KNN, or ]');
      const value = parseArgument(scanner, `the value of ${quoted(option)}`);
      if (option.toUpperCase() === 'AS') name = value;
      else if (!VECTOR_TUNING.has(option.toLowerCase())) refuse(`KNN does not support the option ${quoted(option)}`);
    }
    if (scanner.match(ATTRIBUTES_ARROW) !== undefined) {
      const attributes = this.#attributes(true);
      if (attributes.weight !== undefined) refuse('KNN does not support the attribute `weight`');
      name = attributes.name ?? name;
    }
    this.#addDistance({ name, probe }, 0);
    return count;
  }

  /** Parses what follows `=>{`. */
  #attributes(isVector: boolean): { weight?: number; name?: string } {
    const scanner = this.#scanner;
    const attributes: { weight?: number; name?: string } = {};
    while (!scanner.accept('}')) {
      scanner.expect('$');
      const attribute = scanner.word('an attribute').toLowerCase();
      scanner.expect(':');
      const value = parseArgument(scanner, 'the value of an attribute');
      if (attribute === 'weight') attributes.weight = boundedNumber('$weight', value);
      else if (isVector && attribute === 'yield_distance_as') attributes.name = value;
      else if (!isVector || !VECTOR_TUNING.has(attribute))
        refuse(`the attribute ${quoted(attribute)} is not supported`);
      if (scanner.peek() !== '}') scanner.expect(';');
    }
    return attributes;
  }

  #addDistance(distance: NamedDistance, index: number): void {
    if (this.#schema.fields.has(distance.name) || this.#distances.some(({ name }) => name === distance.name)) {
      refuse(`Property ${quoted(distance.name)} already exists: give the distance another name`);
    }
    this.#distances.splice(index, 0, distance);
  }

  #knownField(name: string): Field {
    return this.#schema.fields.get(name) ?? refuse(`Unknown field ${quoted(name)} before offset ${this.#scanner.at}`);
  }

  /** Only dialect 1 returns `undefined`, where dialect 2 fails. */
  #fieldOfType(name: string, type: Field['type']): Field | undefined {
    const isStrict = this.#options.dialect === 2;
    const field = isStrict ? this.#knownField(name) : this.#schema.fields.get(name);
    if (field?.type === type) return field;
    return isStrict ? refuse(`Expected a ${type} field, which ${quoted(name)} is not`) : undefined;
  }

  #requireDialect2(feature: string): void {
    if (this.#options.dialect === 1) this.#scanner.fail(`${feature} needs DIALECT 2`);
  }

  /** Skips the punctuation that has no meaning, and returns the next character. `=` is then the start of an arrow. */
  #peek(): string {
    const scanner = this.#scanner;
    for (; ; scanner.at += 1) {
      const next = scanner.peek();
      if (next === '' || SYNTAX.includes(next) || this.#isAtWord()) return next;
      if (scanner.text.startsWith('=>', scanner.at) || (next === "'" && this.#opensPhrase())) return next;
    }
  }

  /** Dialect 2 also has phrases in single quotes. An apostrophe within or after a word opens none. */
  #opensPhrase(): boolean {
    const { text, at } = this.#scanner;
    return (
      this.#options.dialect === 2 && (at === 0 || endOfWord(text.charAt(at - 1), 0) === 0) && this.#isAt(/'[^']*'/y)
    );
  }

  #isAtWord(): boolean {
    const { text, at } = this.#scanner;
    return endOfWord(text.slice(at, at + 2), 0) > 0;
  }

  #isAt(pattern: RegExp): boolean {
    pattern.lastIndex = this.#scanner.at;
    return pattern.test(this.#scanner.text);
  }
}
