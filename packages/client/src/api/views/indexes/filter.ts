/**
 * Compiles the filter of `find` or `count` to the parts of an `FT.AGGREGATE`. A value of the application travels only
 * as a parameter, which a node never parses as syntax.
 */
import { bytesOf } from '../../bytes.ts';
import { TorcError } from '../../errors.ts';
import type { Word } from '../backend.ts';
import { type Declaration, type Field, FIELD_TYPES, type FieldType, isPlainObject, quotedName } from './declaration.ts';

/** Conditions on declared fields, all of which must hold. A condition that is `undefined` is an error. */
export type Filter<Fields> = unknown extends Fields
  ? never
  : { readonly [Name in keyof Fields]?: Condition<Fields[Name]> };

/**
 * A value that the field must equal, or comparisons. `null` matches a field that is `null` or missing. An array of
 * strings is tested for an element with `has`. Pass unvalidated input as `{ in: [input] }`, since it may be an object
 * of comparisons.
 */
export type Condition<Value> = [Value] extends [readonly (infer Element)[]]
  ? { readonly has?: Element; readonly not?: null } | null
  : Value | Comparison<Value> | null;

/** Tests of one field, all of which must hold. Strings compare by their UTF-8 bytes, so case matters. */
export interface Comparison<Value> {
  /** Equals one of these. */
  readonly in?: readonly (Value | null)[];
  /** Differs from this. A missing field differs from everything but `null`. */
  readonly not?: Value | null;
  readonly gt?: Ordered<Value>;
  readonly gte?: Ordered<Value>;
  readonly lt?: Ordered<Value>;
  readonly lte?: Ordered<Value>;
  readonly startsWith?: Value extends string ? string : never;
}

type Ordered<Value> = Value extends string ? string : Value extends number ? number : Extract<Value, Date>;

const BOUNDS = { gt: '>', gte: '>=', lt: '<', lte: '<=' } as const;

type Operator = keyof Comparison<unknown> | 'has';

const ORDERED: readonly Operator[] = ['in', 'not', 'gt', 'gte', 'lt', 'lte'];
const OPERATORS: Readonly<Record<FieldType, readonly Operator[]>> = {
  string: [...ORDERED, 'startsWith'],
  number: ORDERED,
  date: ORDERED,
  boolean: ['in', 'not'],
  'string[]': ['has', 'not'],
};

/** Selects the documents that match all clauses and all tests. */
export interface Query {
  readonly declaration: Declaration;
  /** In the query language, which an index can answer. */
  readonly clauses: string[];
  /** Expressions of `FILTER`, for the comparisons that the query language lacks. */
  readonly tests: string[];
  /** The values of `$p0`, `$p1` and so on. */
  readonly parameters: Word[];
}

/** Throws `invalid` unless `filter` is one of this declaration. */
export function queryOf(declaration: Declaration, filter: unknown = {}): Query {
  if (!isPlainObject(filter))
    throw new TorcError('invalid', 'the filter must be a plain object of fields and conditions');
  const query: Query = { declaration, clauses: [], tests: [], parameters: [] };
  for (const [name, condition] of Object.entries(filter)) {
    const field = declaration.field(name, 'the filter');
    if (!isPlainObject(condition)) query.clauses.push(equality(query, field, condition));
    else if (Object.keys(condition).length === 0) throw invalidCondition(field, `is empty: ${adviceFor(field)}`);
    else for (const [operator, operand] of Object.entries(condition)) addComparison(query, field, operator, operand);
  }
  return query;
}

/** Adds a parameter, and returns the reference to it. */
export function parameter({ parameters }: Query, value: Word): string {
  return `$p${parameters.push(value) - 1}`;
}

/** Returns the start of the command, up to its filters. */
export function aggregateWords({ declaration, clauses, tests, parameters }: Query): Word[] {
  const pairs = parameters.flatMap((value, at) => [`p${at}`, value]);
  return [
    'FT.AGGREGATE',
    declaration.indexName,
    clauses.length === 0 ? '*' : clauses.join(' '),
    ...(pairs.length === 0 ? [] : ['PARAMS', String(pairs.length), ...pairs]),
    'DIALECT',
    '2',
    ...tests.flatMap((test) => ['FILTER', test]),
  ];
}

function addComparison(query: Query, field: Field, name: string, operand: unknown): void {
  const operator = OPERATORS[field.type].find((candidate) => candidate === name);
  if (operator === undefined) throw invalidCondition(field, `cannot have ${quotedName(name)}: ${adviceFor(field)}`);
  const [{ clauses, tests }, property] = [query, `@${field.alias}`];
  if (operator === 'in') {
    if (!Array.isArray(operand)) throw invalidCondition(field, 'needs an array for in');
    if (operand.length === 0) tests.push('0');
    else clauses.push(`(${Array.from(operand, (value) => equality(query, field, value)).join('|')})`);
  } else if (operator === 'not') clauses.push(`-${equality(query, field, operand)}`);
  else if (operator === 'has') clauses.push(`${property}:{${operandOf(query, field, operand)}}`);
  else if (operator === 'startsWith') clauses.push(`${property}:{${operandOf(query, field, operand)}*}`);
  else {
    const comparison = `${property}${BOUNDS[operator]}${operandOf(query, field, operand)}`;
    if (field.type === 'number') clauses.push(comparison);
    else tests.push(`exists(${property}) && ${comparison}`);
  }
}

function equality(query: Query, field: Field, value: unknown): string {
  if (value === null) return `ismissing(@${field.alias})`;
  if (field.type === 'string[]') throw invalidCondition(field, 'can compare the array only with null: use has');
  const operand = operandOf(query, field, value);
  return field.type === 'number' ? `@${field.alias}==${operand}` : `@${field.alias}:{${operand}}`;
}

function operandOf(query: Query, field: Field, value: unknown): string {
  // A value that is missing by mistake, as in `{ owner: session.user }`, must not widen the query.
  if (value === undefined) throw invalidCondition(field, 'is undefined: omit it, or use null for a missing field');
  const type = FIELD_TYPES[field.type === 'string[]' ? 'string' : field.type];
  if (!type.has(value)) throw invalidCondition(field, `needs ${type.text}`);
  const text = field.type === 'date' ? (value as Date).toISOString() : (value as string | number | boolean).toString();
  return parameter(query, bytesOf('value', text));
}

function adviceFor({ type }: Field): string {
  return `its operators are ${OPERATORS[type].join(', ')}`;
}

function invalidCondition({ name }: Field, text: string): TorcError {
  return new TorcError('invalid', `the condition on the field ${quotedName(name)} ${text}`);
}
