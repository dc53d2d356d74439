/** Compiles blocks, conditionals and loops. Every iteration of a loop spends steps, and may end with a pause. */
import type { Frame, OperationSourceLocation } from '../runtime/frame.ts';
import { toNumber } from '../runtime/operators.ts';
import { isTruthy, resultListOf, type Value } from '../runtime/values.ts';
import type { Block, IfClause, Expression, GenericFor, NumericFor, Variable } from '../syntax/tree.ts';
import { ExpressionList } from './calls.ts';
import {
  NORMAL_COMPLETION,
  operationSourceLocationOf,
  PAUSE_COMPLETION,
  type Compiler,
  type CompiledStatement,
  type StatementCompletionCode,
} from './code.ts';
import { Condition } from './condition.ts';
import { isPauseDue, leaveLoop, pauseBlock } from './pausing.ts';
import { declareLocal } from './variables.ts';

export function sequenceStatements(statements: readonly CompiledStatement[]): CompiledStatement {
  const [first, second, third] = statements;
  if (first === undefined) return () => NORMAL_COMPLETION;
  if (second === undefined) return first;
  if (third === undefined) {
    return (frame) => {
      const completion = first(frame);
      if (completion === NORMAL_COMPLETION) return second(frame);
      return completion === PAUSE_COMPLETION ? pauseBlock(frame, second, undefined) : completion;
    };
  }
  const block = (frame: Frame, from = 0): StatementCompletionCode => {
    for (let at = from; at < statements.length; at += 1) {
      const completion = (statements[at] as CompiledStatement)(frame);
      if (completion === NORMAL_COMPLETION) continue;
      return completion === PAUSE_COMPLETION ? pauseBlock(frame, block, at + 1) : completion;
    }
    return NORMAL_COMPLETION;
  };
  return block;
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
  const loop: CompiledStatement = (frame) => {
    while (isTruthy(test(frame))) {
      frame.runtime.spend(steps);
      const completion = execute(frame);
      if (completion !== NORMAL_COMPLETION || isPauseDue(frame)) return leaveLoop(frame, completion, loop, undefined);
    }
    return NORMAL_COMPLETION;
  };
  return loop;
}

export function compileRepeat(compiler: Compiler, condition: Expression, body: Block): CompiledStatement {
  const test = compiler.expression(condition);
  const execute = compiler.block(body);
  const { steps } = body;
  const rest: CompiledStatement = (frame) => (isTruthy(test(frame)) ? NORMAL_COMPLETION : loop(frame));
  const loop: CompiledStatement = (frame) => {
    do {
      frame.runtime.spend(steps);
      const completion = execute(frame);
      if (completion !== NORMAL_COMPLETION || isPauseDue(frame)) return leaveLoop(frame, completion, rest, undefined);
    } while (!isTruthy(test(frame)));
    return NORMAL_COMPLETION;
  };
  return loop;
}

export function compileNumericFor(compiler: Compiler, node: NumericFor): CompiledStatement {
  const startOf = compiler.expression(node.start);
  const limitOf = compiler.expression(node.limit);
  const stepOf = compiler.expression(node.step);
  const execute = compiler.block(node.body);
  const site = operationSourceLocationOf(compiler, node.line, []);
  const { variable } = node;
  const { steps } = node.body;
  // The loop resumes through a parameter, because a second function would take stack at each level of nesting.
  const loop = (frame: Frame, resumed?: readonly [number, number, number]): StatementCompletionCode => {
    const startValue = resumed === undefined ? startOf(frame) : resumed[0];
    const limitValue = resumed === undefined ? limitOf(frame) : resumed[1];
    const stepValue = resumed === undefined ? stepOf(frame) : resumed[2];
    const start = loopNumber(frame, site, startValue, 'initial value');
    const limit = loopNumber(frame, site, limitValue, 'limit');
    const step = loopNumber(frame, site, stepValue, 'step');
    // Lua subtracts the step before the first iteration adds it, which can round the initial value.
    const previous = resumed === undefined ? start - step : start;
    for (let value = previous + step; step > 0 ? value <= limit : value >= limit; value += step) {
      frame.runtime.spend(steps);
      declareLocal(frame, variable, value);
      const completion = execute(frame);
      if (completion !== NORMAL_COMPLETION || isPauseDue(frame)) {
        return leaveLoop(frame, completion, loop, [value, limit, step] as const);
      }
    }
    return NORMAL_COMPLETION;
  };
  return loop;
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
  const loop = (frame: Frame, resumed?: readonly Value[]): StatementCompletionCode => {
    const { runtime } = frame;
    const initial = resumed ?? expressions.evaluate(frame);
    let control = initial[2];
    for (;;) {
      runtime.spend(steps);
      frame.site = site;
      const results = resultListOf(runtime.callAtSite(initial[0], [initial[1], control]));
      control = results[0];
      if (control === undefined) return NORMAL_COMPLETION;
      for (let at = 0; at < variables.length; at += 1) declareLocal(frame, variables[at] as Variable, results[at]);
      const completion = execute(frame);
      if (completion !== NORMAL_COMPLETION || isPauseDue(frame)) {
        return leaveLoop(frame, completion, loop, [initial[0], initial[1], control]);
      }
    }
  };
  return loop;
}
