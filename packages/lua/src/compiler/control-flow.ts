/** Compiles blocks, conditionals and loops. Every iteration of a loop spends steps. */
import type { Frame, OperationSourceLocation } from '../runtime/frame.ts';
import { toNumber } from '../runtime/operators.ts';
import { isTruthy, resultListOf, type Value } from '../runtime/values.ts';
import type { Block, IfClause, Expression, GenericFor, NumericFor, Variable } from '../syntax/tree.ts';
import { ExpressionList } from './calls.ts';
import {
  BREAK_COMPLETION,
  NORMAL_COMPLETION,
  operationSourceLocationOf,
  type Compiler,
  type CompiledStatement,
} from './code.ts';
import { Condition } from './condition.ts';
import { declareLocal } from './variables.ts';

export function sequenceStatements(statements: readonly CompiledStatement[]): CompiledStatement {
  const [first, second, third] = statements;
  if (first === undefined) return () => NORMAL_COMPLETION;
  if (second === undefined) return first;
  if (third === undefined) {
    return (frame) => {
      const completion = first(frame);
      return completion === NORMAL_COMPLETION ? second(frame) : completion;
    };
  }
  return (frame) => {
    for (let at = 0; at < statements.length; at += 1) {
      const completion = (statements[at] as CompiledStatement)(frame);
      if (completion !== NORMAL_COMPLETION) return completion;
    }
    return NORMAL_COMPLETION;
  };
}

export function compileIf(compiler: Compiler, clauses: readonly IfClause[]): CompiledStatement {
  const branches = clauses.flatMap(({ condition, body }) =>
    condition === undefined ? [] : { test: new Condition(compiler, condition), execute: compiler.block(body) },
  );
  const elseClause = clauses.find(({ condition }) => condition === undefined);
  const otherwise = elseClause === undefined ? undefined : compiler.block(elseClause.body);
  const [only] = branches;
  if (only !== undefined && branches.length === 1) {
    const { test, execute } = only;
    const { operand } = test;
    return (frame) => {
      if (test.holdsFor(operand.code === undefined ? operand.read(frame) : operand.code(frame))) return execute(frame);
      return otherwise === undefined ? NORMAL_COMPLETION : otherwise(frame);
    };
  }
  return (frame) => {
    for (const { test, execute } of branches) {
      const { operand } = test;
      if (test.holdsFor(operand.code === undefined ? operand.read(frame) : operand.code(frame))) return execute(frame);
    }
    return otherwise === undefined ? NORMAL_COMPLETION : otherwise(frame);
  };
}

export function compileWhile(compiler: Compiler, condition: Expression, body: Block): CompiledStatement {
  const test = compiler.expression(condition);
  const execute = compiler.block(body);
  const { steps } = body;
  return (frame) => {
    while (isTruthy(test(frame))) {
      frame.runtime.spend(steps);
      const completion = execute(frame);
      if (completion !== NORMAL_COMPLETION) return completion === BREAK_COMPLETION ? NORMAL_COMPLETION : completion;
    }
    return NORMAL_COMPLETION;
  };
}

export function compileRepeat(compiler: Compiler, condition: Expression, body: Block): CompiledStatement {
  const test = compiler.expression(condition);
  const execute = compiler.block(body);
  const { steps } = body;
  return (frame) => {
    do {
      frame.runtime.spend(steps);
      const completion = execute(frame);
      if (completion !== NORMAL_COMPLETION) return completion === BREAK_COMPLETION ? NORMAL_COMPLETION : completion;
    } while (!isTruthy(test(frame)));
    return NORMAL_COMPLETION;
  };
}

export function compileNumericFor(compiler: Compiler, node: NumericFor): CompiledStatement {
  const startOf = compiler.expression(node.start);
  const limitOf = compiler.expression(node.limit);
  const stepOf = compiler.expression(node.step);
  const execute = compiler.block(node.body);
  const site = operationSourceLocationOf(compiler, node.line, []);
  const { variable } = node;
  const { steps } = node.body;
  return (frame) => {
    const startValue = startOf(frame);
    const limitValue = limitOf(frame);
    const stepValue = stepOf(frame);
    const start = loopNumber(frame, site, startValue, 'initial value');
    const limit = loopNumber(frame, site, limitValue, 'limit');
    const step = loopNumber(frame, site, stepValue, 'step');
    // Lua subtracts the step before the first iteration adds it, which can round the initial value.
    for (let value = start - step + step; step > 0 ? value <= limit : value >= limit; value += step) {
      frame.runtime.spend(steps);
      declareLocal(frame, variable, value);
      const completion = execute(frame);
      if (completion !== NORMAL_COMPLETION) return completion === BREAK_COMPLETION ? NORMAL_COMPLETION : completion;
    }
    return NORMAL_COMPLETION;
  };
}

function loopNumber(frame: Frame, site: OperationSourceLocation, value: Value, role: string): number {
  const number = toNumber(frame.runtime, value);
  if (number !== undefined) return number;
  frame.site = site;
  throw frame.runtime.error(`'for' ${role} must be a number`);
}

export function compileGenericFor(
  compiler: Compiler,
  { variables, values, body, line }: GenericFor,
): CompiledStatement {
  const expressions = new ExpressionList(compiler, values);
  const execute = compiler.block(body);
  const site: OperationSourceLocation = {
    ...operationSourceLocationOf(compiler, line, []),
    calleeName: '(for generator)',
  };
  const steps = body.steps + (variables.length >>> 2);
  return (frame) => {
    const { runtime } = frame;
    const initial = expressions.evaluate(frame);
    let control = initial[2];
    for (;;) {
      runtime.spend(steps);
      frame.site = site;
      const results = resultListOf(runtime.callAtSite(initial[0], [initial[1], control]));
      control = results[0];
      if (control === undefined) return NORMAL_COMPLETION;
      for (let at = 0; at < variables.length; at += 1) declareLocal(frame, variables[at] as Variable, results[at]);
      const completion = execute(frame);
      if (completion !== NORMAL_COMPLETION) return completion === BREAK_COMPLETION ? NORMAL_COMPLETION : completion;
    }
  };
}
