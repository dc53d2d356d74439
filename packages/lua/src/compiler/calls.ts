/** Compiles calls, `return` statements and lists of expressions, which are the places that handle multiple values. */
import type { Frame, OperationSourceLocation } from '../runtime/frame.ts';
import { firstResultOf, isResultList, type CallResults, type Value } from '../runtime/values.ts';
import type { Call, Expression } from '../syntax/tree.ts';
import { LuaClosure, type ResultReceiver } from './closure.ts';
import {
  describeExpression,
  variableOrFieldNameOf,
  NORMAL_COMPLETION,
  RETURN_COMPLETION,
  operationSourceLocationOf,
  TAIL_CALL_COMPLETION,
} from './code.ts';
import type {
  Compiler,
  StatementCompletionCode,
  CompiledExpression,
  CompiledMultiValue,
  CompiledStatement,
} from './code.ts';
import { FieldInlineCache } from './field-inline-cache.ts';
import { Operand } from './operand.ts';

/** Compiles an expression that can have several values. Returns `undefined` for any other expression. */
export function compileMultiValue(compiler: Compiler, node: Expression): CompiledMultiValue | undefined {
  if (node.kind === 'call') return compileCall(compiler, node);
  if (node.kind !== 'vararg') return undefined;
  return (frame) => frame.varargs;
}

/** A list of expressions, in which the last one contributes all of its values. */
export class ExpressionList {
  readonly #items: readonly Operand[];
  readonly #restOf: CompiledMultiValue | undefined;

  constructor(compiler: Compiler, nodes: readonly Expression[]) {
    const last = nodes.at(-1);
    this.#restOf = last === undefined ? undefined : compileMultiValue(compiler, last);
    this.#items = (this.#restOf === undefined ? nodes : nodes.slice(0, -1)).map((node) => new Operand(compiler, node));
  }

  /** Returns a new array. */
  evaluate(frame: Frame): Value[] {
    const items = this.#items;
    const values = new Array<Value>(items.length);
    for (let at = 0; at < items.length; at += 1) {
      const item = items[at] as Operand;
      values[at] = item.code === undefined ? item.read(frame) : item.code(frame);
    }
    if (this.#restOf === undefined) return values;
    const rest = this.#restOf(frame);
    if (isResultList(rest)) {
      frame.runtime.spend(rest.length >>> 1);
      for (const value of rest) values.push(value);
    } else {
      values.push(rest);
    }
    return values;
  }
}

function compileCall(compiler: Compiler, node: Call): CompiledMultiValue {
  if (node.method !== undefined) return compileCallWith(compiler, node, call);
  const { callee, args, site } = compileCallParts(compiler, node);
  return (frame) =>
    call(frame, site, callee.code === undefined ? callee.read(frame) : callee.code(frame), args.evaluate(frame));
}

/** Compiles a call of which only the first result is needed. */
export function compileSingleResultCall(compiler: Compiler, node: Call): CompiledExpression {
  if (node.method !== undefined) return compileCallWith(compiler, node, callForValue);
  const { callee, args, site } = compileCallParts(compiler, node);
  return (frame) => {
    const value = callee.code === undefined ? callee.read(frame) : callee.code(frame);
    return firstResultOf(call(frame, site, value, args.evaluate(frame)));
  };
}

/** Compiles a statement that consists of a call, and passes the results to `receive`. The callee can pause. */
export function compileCallStatement(compiler: Compiler, node: Call, receive?: ResultReceiver): CompiledStatement {
  if (node.method !== undefined) {
    return compileCallWith(compiler, node, (frame, site, method, values) =>
      callAsStatement(frame, site, method, values, receive),
    );
  }
  const { callee, args, site } = compileCallParts(compiler, node);
  return (frame) => {
    const value = callee.code === undefined ? callee.read(frame) : callee.code(frame);
    return callAsStatement(frame, site, value, args.evaluate(frame), receive);
  };
}

export function compileReturn(compiler: Compiler, nodes: readonly Expression[]): CompiledStatement {
  const only = nodes.length === 1 ? nodes[0] : undefined;
  if (only?.kind === 'call') return compileCallWith(compiler, only, tailCall);
  // A frame starts with no results.
  if (nodes.length === 0) return () => RETURN_COMPLETION;
  if (only === undefined) {
    const list = new ExpressionList(compiler, nodes);
    return (frame) => {
      frame.results = list.evaluate(frame);
      return RETURN_COMPLETION;
    };
  }
  const resultsOf = compileMultiValue(compiler, only) ?? compiler.expression(only);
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
  const { callee, args, site } = compileCallParts(compiler, node);
  if (node.method === undefined) {
    return (frame) =>
      finish(frame, site, callee.code === undefined ? callee.read(frame) : callee.code(frame), args.evaluate(frame));
  }
  const reader = new FieldInlineCache(node.method, operationSourceLocationOf(compiler, node.line, [node.callee]));
  return (frame) => {
    const object = callee.code === undefined ? callee.read(frame) : callee.code(frame);
    const method = reader.read(frame, object);
    const values = args.evaluate(frame);
    values[0] = object;
    return finish(frame, site, method, values);
  };
}

function compileCallParts(
  compiler: Compiler,
  node: Call,
): { callee: Operand; args: ExpressionList; site: OperationSourceLocation } {
  const { callee, method, args, line } = node;
  const isMethodCall = method !== undefined;
  const operands = [isMethodCall ? `method '${method}'` : describeExpression(callee)];
  return {
    callee: new Operand(compiler, callee),
    // A method call reserves the first argument for its object.
    args: new ExpressionList(compiler, isMethodCall ? [{ kind: 'constant', value: undefined }, ...args] : args),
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

function callAsStatement(
  frame: Frame,
  site: OperationSourceLocation,
  callee: Value,
  args: Value[],
  receive: ResultReceiver | undefined,
): StatementCompletionCode {
  frame.site = site;
  const isLua = callee instanceof LuaClosure;
  if (isLua && frame.pauser !== undefined) return callee.invokeWithPauses(args, frame.pauser, receive ?? ignoreResults);
  const results = isLua ? callee.invoke(args) : frame.runtime.callAtSite(callee, args);
  receive?.(frame, results);
  return NORMAL_COMPLETION;
}

function ignoreResults(): void {}

function tailCall(frame: Frame, site: OperationSourceLocation, callee: Value, args: Value[]): StatementCompletionCode {
  if (callee instanceof LuaClosure) {
    frame.tailCallee = callee;
    frame.results = args;
    return TAIL_CALL_COMPLETION;
  }
  frame.results = call(frame, site, callee, args);
  return RETURN_COMPLETION;
}
