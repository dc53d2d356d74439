/** Compiles conditions of the forms `x` and `x == constant`, with any `not` in front of them. */
import { isTruthy, type Value } from '../runtime/values.ts';
import type { Expression } from '../syntax/tree.ts';
import { shortStringConstantOf, type Compiler } from './code.ts';
import { Operand } from './operand.ts';

export class Condition {
  readonly operand: Operand;
  readonly #isComparison: boolean;
  readonly #constant: Value;
  readonly #isNegated: boolean;

  constructor(compiler: Compiler, expression: Expression) {
    let node = expression;
    let isNegated = false;
    for (; node.kind === 'unary' && node.operator === 'not'; node = node.operand) isNegated = !isNegated;
    const comparison = comparisonWithConstantOf(node);
    this.operand = new Operand(compiler, comparison?.left ?? node, false);
    this.#isComparison = comparison !== undefined;
    this.#constant = comparison?.constant;
    this.#isNegated = isNegated !== (comparison?.operator === '~=');
  }

  /** `value` is that of `operand`. */
  holdsFor(value: Value): boolean {
    return (this.#isComparison ? value === this.#constant : isTruthy(value)) !== this.#isNegated;
  }
}

/**
 * Matches `==` or `~=` with a constant other than a long string on the right. Such a comparison calls no metamethod,
 * and reads the bytes of a string only if that is as short as the constant.
 */
export function comparisonWithConstantOf(
  node: Expression,
): { readonly operator: '==' | '~='; readonly left: Expression; readonly constant: Value } | undefined {
  if (node.kind !== 'binary') return undefined;
  const { operator, left, right } = node;
  if ((operator !== '==' && operator !== '~=') || right.kind !== 'constant') return undefined;
  const isLong = typeof right.value === 'string' && shortStringConstantOf(right) === undefined;
  return isLong ? undefined : { operator, left, constant: right.value };
}
