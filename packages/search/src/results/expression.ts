/**
 * Compiles the expressions of `FILTER` and `APPLY` to closures. They have properties, numbers, strings, parameters and
 * operators, and `exists` is their only function. A condition gives 1 or 0.
 */
import { quoted, refuse } from '../errors.ts';
import { unescaped } from '../index/words.ts';
import { type Parameters, Scanner, type Usage } from '../scanner.ts';
import { asNumber, numberIn, type Value, valueText } from '../values.ts';
import type { ResultRecord } from './record.ts';

export type Expression = (record: ResultRecord) => Value;

type Operator = (left: Value, right: Expression, record: ResultRecord) => Value;

const NUMBER = /[+-]?(?:(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?|inf\b)/iy;

/** The binary operators, from the loosest to the tightest. All but `^` associate to the left. */
const LEVELS: readonly Readonly<Record<string, Operator>>[] = [
  { '||': (left, right, record) => Number(isTrue(left) || isTrue(right(record))) },
  { '&&': (left, right, record) => Number(isTrue(left) && isTrue(right(record))) },
  {
    '==': comparison((order) => order === 0),
    '!=': comparison((order) => order !== 0),
    '<=': comparison((order) => order <= 0),
    '>=': comparison((order) => order >= 0),
    '<': comparison((order) => order < 0),
    '>': comparison((order) => order > 0),
  },
  { '+': arithmetic((a, b) => a + b), '-': arithmetic((a, b) => a - b) },
  {
    '*': arithmetic((a, b) => a * b),
    '/': arithmetic((a, b) => (b === 0 ? Number.NaN : a / b)),
    '%': arithmetic((a, b) => a % b),
  },
  // C's `pow` gives 1 in these cases, and JavaScript gives NaN.
  { '^': arithmetic((a, b) => (a === 1 || (a === -1 && Math.abs(b) === Number.POSITIVE_INFINITY) ? 1 : a ** b)) },
];

/** `slotOf` resolves the name of a property, or throws. */
export function compileExpression(
  text: string,
  parameters: Parameters,
  slotOf: (name: string) => number,
  usage?: Usage,
): Expression {
  const scanner = new Scanner(text, parameters, usage);

  function binary(level: number): Expression {
    const operators = LEVELS[level];
    if (operators === undefined) return operand();
    const first = binary(level + 1);
    const rest: [Operator, Expression][] = [];
    for (;;) {
      const [symbol, operator] = Object.entries(operators).find(([candidate]) => scanner.accept(candidate)) ?? [];
      if (operator === undefined) break;
      rest.push([operator, symbol === '^' ? scanner.nested(() => binary(level)) : binary(level + 1)]);
    }
    if (rest.length === 0) return first;
    return (record) => rest.reduce((left, [operator, right]) => operator(left, right, record), first(record));
  }

  function operand(): Expression {
    scanner.countClause();
    const number = scanner.match(NUMBER);
    if (number !== undefined) return constant(numberIn(number));
    if (scanner.accept('(')) {
      const inner = scanner.nested(() => binary(0));
      scanner.expect(')');
      return inner;
    }
    const prefix = scanner.match(/[!-]/y);
    if (prefix !== undefined) {
      const inner = scanner.nested(operand);
      return prefix === '!' ? (record) => Number(!isTrue(inner(record))) : (record) => -toNumber(inner(record));
    }
    if (scanner.accept('@')) return property(scanner.word('a property'));
    if (scanner.peek() === '"' || scanner.peek() === "'") return constant(unescaped(scanner.quotation()));
    if (scanner.match(/NULL\b/iy) !== undefined) return constant(null);
    if (scanner.match(/exists\s*\(\s*@/iy) !== undefined) return exists(scanner, slotOf);
    const name = scanner.match(/\w+(?=\s*\()/y);
    if (name !== undefined) refuse(`the function ${quoted(name)} is not supported: the only one is exists(@property)`);
    return constant(scanner.parameter() ?? scanner.fail('expected a property, a number or a string'));
  }

  function property(name: string): Expression {
    const slot = slotOf(name);
    return (record) =>
      record[slot] === undefined ? refuse(`a result has no value for the property ${quoted(name)}`) : record[slot];
  }

  const expression = binary(0);
  if (scanner.peek() !== '') scanner.fail('expected an operator');
  return expression;
}

export function isTrue(value: Value): boolean {
  return value !== 0 && value !== '' && value !== null && value !== undefined;
}

/** Parses what follows `exists(@`. */
function exists(scanner: Scanner, slotOf: (name: string) => number): Expression {
  const slot = slotOf(scanner.word('a property'));
  scanner.expect(')');
  return (record) => Number(record[slot] !== undefined);
}

function constant(value: Value): Expression {
  return () => value;
}

function arithmetic(compute: (a: number, b: number) => number): Operator {
  return (left, right, record) => compute(toNumber(left), toNumber(right(record)));
}

function comparison(holds: (order: number) => boolean): Operator {
  return (left, right, record) => Number(holds(compare(left, right(record))));
}

function toNumber(value: Value): number {
  return asNumber(value) ?? refuse(`the expression needs a number, not ${quoted(`${value}`)}`);
}

/** Returns NaN if the values have no order. A string is compared with a number as a number, if it is one. */
function compare(left: Value, right: Value): number {
  if (left === right) return 0;
  if (left === null || left === undefined || right === null || right === undefined) return Number.NaN;
  if (typeof left === 'number' || typeof right === 'number') {
    const [a, b] = [asNumber(left), asNumber(right)];
    if (a !== undefined && b !== undefined) return a === b ? 0 : a - b;
  }
  const [a, b] = [valueText(left), valueText(right)];
  return a === b ? 0 : a < b ? -1 : 1;
}
