/** Compiles calls, `return` statements and lists of expressions, which are the places that handle multiple values. */
import type { Frame, OperationSourceLocation } from '../runtime/frame.ts';
import { firstResultOf, isResultList, NO_VALUES, type CallResults, type Value } from '../runtime/values.ts';
import type { Call, Expression } from '../syntax/tree.ts';
import { LuaClosure } from './closure.ts';
import {
  describeExpression,
  variableOrFieldNameOf,
  RETURN_COMPLETION,
  operationSourceLocationOf,
  TAIL_CALL_COMPLETION,
} from './code.ts';
import type {
  Compiler,
  StatementCompletionCode,
  CompiledExpression,
  CompiledMultiValue,
  CompiledExpressionList,
  CompiledStatement,
} from './code.ts';
import { FieldInlineCache } from './field-inline-cache.ts';

/** Compiles an expression that can have several values. Returns `undefined` for any other expression. */
export function compileMultiValue(compiler: Compiler, node: Expression): CompiledMultiValue | undefined {
  if (node.kind === 'call') return compileCall(compiler, node);
  if (node.kind !== 'vararg') return undefined;
  return (frame) => frame.varargs;
}

/** Compiles a list, in which the last expression contributes all of its values. */
export function compileExpressionList(compiler: Compiler, nodes: readonly Expression[]): CompiledExpressionList {
  const last = nodes.at(-1);
  const restOf = last === undefined ? undefined : compileMultiValue(compiler, last);
  const items = (restOf === undefined ? nodes : nodes.slice(0, -1)).map((node) => compiler.expression(node));
  if (restOf === undefined) return fixedList(items);
  return (frame) => {
    const values: Value[] = [];
    for (const item of items) values.push(item(frame));
    const rest = restOf(frame);
    if (isResultList(rest)) {
      frame.runtime.spend(rest.length >>> 1);
      for (const value of rest) values.push(value);
    } else {
      values.push(rest);
    }
    return values;
  };
}

function fixedList(items: readonly CompiledExpression[]): CompiledExpressionList {
  const [a, b, c, d] = items;
  if (a === undefined) return () => [];
  if (b === undefined) return (frame) => [a(frame)];
  if (c === undefined) return (frame) => [a(frame), b(frame)];
  if (d === undefined) return (frame) => [a(frame), b(frame), c(frame)];
  return (frame) => {
    const values = new Array<Value>(items.length);
    for (let at = 0; at < items.length; at += 1) values[at] = (items[at] as CompiledExpression)(frame);
    return values;
  };
}

export function compileCall(compiler: Compiler, node: Call): CompiledMultiValue {
  if (node.method !== undefined) return compileCallWith(compiler, node, call);
  const { calleeOf, argsOf, site } = compileCallParts(compiler, node);
  return (frame) => call(frame, site, calleeOf(frame), argsOf(frame));
}

/** Compiles a call of which only the first result is needed. */
export function compileSingleResultCall(compiler: Compiler, node: Call): CompiledExpression {
  if (node.method !== undefined) return compileCallWith(compiler, node, callForValue);
  const { calleeOf, argsOf, site } = compileCallParts(compiler, node);
  return (frame) => firstResultOf(call(frame, site, calleeOf(frame), argsOf(frame)));
}

export function compileReturn(compiler: Compiler, nodes: readonly Expression[]): CompiledStatement {
  const only = nodes.length === 1 ? nodes[0] : undefined;
  if (only?.kind === 'call') return compileCallWith(compiler, only, tailCall);
  let resultsOf: CompiledMultiValue;
  if (only !== undefined) resultsOf = compileMultiValue(compiler, only) ?? compiler.expression(only);
  else resultsOf = nodes.length === 0 ? () => NO_VALUES : compileExpressionList(compiler, nodes);
  return (frame) => {
    frame.results = resultsOf(frame);
    return RETURN_COMPLETION;
  };
}

/** Compiles the evaluation of a callee and its arguments, which are then passed to `finish`. */
function compileCallWith<T>(
  compiler: Compiler,
  node: Call,
  finish: (frame: Frame, site: OperationSourceLocation, callee: Value, args: Value[]) => T,
): (frame: Frame) => T {
  const { calleeOf, argsOf, site } = compileCallParts(compiler, node);
  if (node.method === undefined) return (frame) => finish(frame, site, calleeOf(frame), argsOf(frame));
  const reader = new FieldInlineCache(node.method, operationSourceLocationOf(compiler, node.line, [node.callee]));
  return (frame) => {
    const object = calleeOf(frame);
    const method = reader.read(frame, object);
    const args = argsOf(frame);
    args[0] = object;
    return finish(frame, site, method, args);
  };
}

function compileCallParts(
  compiler: Compiler,
  node: Call,
): { calleeOf: CompiledExpression; argsOf: CompiledExpressionList; site: OperationSourceLocation } {
  const { callee, method, args, line } = node;
  const isMethodCall = method !== undefined;
  const operands = [isMethodCall ? `method '${method}'` : describeExpression(callee)];
  return {
    calleeOf: compiler.expression(callee),
    // A method call reserves the first argument for its object.
    argsOf: compileExpressionList(compiler, isMethodCall ? [{ kind: 'constant', value: undefined }, ...args] : args),
    site: {
      chunk: compiler.chunk,
      line,
      operands,
      calleeName: method ?? variableOrFieldNameOf(callee) ?? '?',
      isMethodCall,
    },
  };
}

function call(frame: Frame, site: OperationSourceLocation, callee: Value, args: Value[]): CallResults {
  frame.site = site;
  return callee instanceof LuaClosure ? callee.invoke(args) : frame.runtime.callAtSite(callee, args);
}

function callForValue(frame: Frame, site: OperationSourceLocation, callee: Value, args: Value[]): Value {
  return firstResultOf(call(frame, site, callee, args));
}

function tailCall(frame: Frame, site: OperationSourceLocation, callee: Value, args: Value[]): StatementCompletionCode {
  if (callee instanceof LuaClosure) {
    frame.tailCallee = callee;
    frame.results = args;
    return TAIL_CALL_COMPLETION;
  }
  frame.results = call(frame, site, callee, args);
  return RETURN_COMPLETION;
}
