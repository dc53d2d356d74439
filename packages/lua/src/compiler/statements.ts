/**
 * Translates functions and statements. Every iteration of a loop spends steps.
 *
 * A function has a second translation, a generator, for runs that can pause. It yields at the end of an iteration if a
 * pause is due. It lets a callee pause only if the call is a whole statement, a tail call, or the only value of a
 * declaration or of an assignment to a variable.
 */
import type { Assignment, AssignmentTarget, Block, Call, Expression, FunctionDefinition } from '../syntax/tree.ts';
import type { GenericFor, IfClause, NumericFor, Statement, Variable } from '../syntax/tree.ts';
import type { Prototype, Translation } from './closure.ts';
import { Emitter, js, NIL, type Js } from './emitter.ts';
import {
  allValues,
  callParts,
  condition,
  expression,
  invocation,
  list,
  operand,
  partsOf,
  singleValues,
} from './expressions.ts';
import { iteratorSiteOf } from './site.ts';
import { boxOf, declare, isReadLate, placeOf } from './variables.ts';

const LOOPS: readonly Statement['kind'][] = ['while', 'repeat', 'numeric-for', 'generic-for'];

export function prototypeOf(definition: FunctionDefinition, chunk: string): Prototype {
  // All translations share the inner functions. Otherwise their number would double with each level of nesting.
  let inner: Map<FunctionDefinition, Prototype> | undefined;
  const innerOf = (node: FunctionDefinition): Prototype =>
    (inner ??= new Map<FunctionDefinition, Prototype>()).getOrInsertComputed(node, () => prototypeOf(node, chunk));
  return {
    definition,
    steps: definition.body.steps + (definition.slotCount >>> 3),
    translate: (variant) => translateFunction(new Emitter(chunk, variant, innerOf), definition),
    callCount: 0,
    code: undefined,
    pausingCode: undefined,
  };
}

function translateFunction(out: Emitter, node: FunctionDefinition): Translation {
  const { parameters, isVararg, argTable, body } = node;
  for (const [at, parameter] of parameters.entries()) declare(out, parameter, js`a[${at}]`);
  if (isVararg) out.emit(js`V=f.varargs(a,${parameters.length});`);
  if (argTable !== undefined) declare(out, argTable.variable, argTable.isNil ? NIL : js`f.argTable(V)`);
  block(out, body);
  if (body.statements.at(-1)?.kind !== 'return') returnStatement(out, []);
  return out.finish(node);
}

function block(out: Emitter, { statements }: Block): void {
  const { isHot, temporaryCount } = out;
  for (const node of statements) {
    out.isHot ||= LOOPS.includes(node.kind);
    statement(out, node);
    out.isHot = isHot;
    out.clearTemporaries(temporaryCount);
  }
}

function statement(out: Emitter, node: Statement): void {
  switch (node.kind) {
    case 'local':
      return localStatement(out, node.variables, node.values);
    case 'local-function': {
      // The variable must exist before the function captures it.
      const place = placeOf({ kind: 'variable', variable: node.variable, upvalue: undefined });
      declare(out, node.variable, NIL);
      return out.emit(js`${place}=${expression(out, node.value)};`);
    }
    case 'assignment':
      return assignment(out, node);
    case 'append': {
      const { operands, line } = node.value;
      const start = out.hold(placeOf(node.target));
      const suffixes = singleValues(out, operands.slice(1));
      return out.emit(js`f.append(${out.site(line, operands)},${boxOf(node.target)},${start},${suffixes});`);
    }
    case 'call':
      return out.emit(js`${pausingCall(out, node)};`);
    case 'do':
      return block(out, node.body);
    case 'if':
      return ifStatement(out, node.clauses);
    case 'while':
      out.emit(js`for(;;){`);
      out.emit(js`if(!(${branchCondition(out, node.condition)}))break;f.runtime.spend(${node.body.steps});`);
      loopBody(out, node.body);
      return out.emit(js`}`);
    case 'repeat':
      out.emit(js`for(;;){f.runtime.spend(${node.body.steps});`);
      loopBody(out, node.body);
      return out.emit(js`if(${branchCondition(out, node.condition)})break}`);
    case 'numeric-for':
      return numericFor(out, node);
    case 'generic-for':
      return genericFor(out, node);
    case 'return':
      return returnStatement(out, node.values);
    case 'break':
      return out.emit(js`break;`);
  }
}

/** Clears the operands of a condition before the branch, so that no path keeps them in memory. */
function branchCondition(out: Emitter, node: Expression): Js {
  const { temporaryCount } = out;
  const value = condition(out, node);
  if (out.temporaryCount === temporaryCount) return value;
  out.temporaryCount = temporaryCount;
  const result = out.hold(value);
  out.clearTemporaries(temporaryCount + 1);
  out.temporaryCount = temporaryCount;
  return result;
}

function pausingCall(out: Emitter, node: Call): Js {
  if (!out.canPause) return allValues(out, node);
  const call = callParts(out, node);
  return js`f.canPauseIn(${call.callee})?yield*f.callWithPauses(${call.all},P):${invocation(out, call)}`;
}

function returnStatement(out: Emitter, values: readonly Expression[]): void {
  const only = values.length === 1 ? values[0] : undefined;
  if (only?.kind !== 'call') return out.emit(js`return ${only ? allValues(out, only) : list(out, values)};`);
  out.emit(js`return f.tailCall(${callParts(out, only).all});`);
}

function localStatement(out: Emitter, variables: readonly Variable[], values: readonly Expression[]): void {
  const only = values.length === 1 ? values[0] : undefined;
  if (variables.length === 1 && only !== undefined) return declare(out, variables[0] as Variable, soleValue(out, only));
  if (values.length === 0) {
    for (const variable of variables) declare(out, variable, NIL);
    return;
  }
  const results = out.hold(only?.kind === 'call' ? js`f.all(${pausingCall(out, only)})` : list(out, values));
  for (const [at, variable] of variables.entries()) declare(out, variable, js`${results}[${at}]`);
}

/** Translates the only value that a statement stores in a variable. */
function soleValue(out: Emitter, node: Expression): Js {
  return out.canPause && node.kind === 'call' ? js`f.first(${pausingCall(out, node)})` : expression(out, node);
}

function assignment(out: Emitter, { targets, values, line }: Assignment): void {
  const [target, value] = [targets[0] as AssignmentTarget, values[0] as Expression];
  if (targets.length === 1 && values.length === 1) {
    if (target.kind === 'variable') out.emit(js`${placeOf(target)}=${soleValue(out, value)};`);
    else prepareTarget(out, target, line, [])(operand(out, value));
    return;
  }
  const stores = targets.map((one, at) => prepareTarget(out, one, line, targets.slice(at + 1)));
  const results = out.hold(list(out, values));
  // Lua assigns from right to left.
  for (let at = stores.length - 1; at >= 0; at -= 1) stores[at]?.(js`${results}[${at}]`);
}

/**
 * Evaluates the table and key of a target, and returns a function that emits the assignment. `laterTargets` are the
 * statement's targets to the right of this one, which are assigned before it.
 */
function prepareTarget(
  out: Emitter,
  target: AssignmentTarget,
  line: number,
  laterTargets: readonly AssignmentTarget[],
): (value: Js) => void {
  if (target.kind === 'variable') return (value) => out.emit(js`${placeOf(target)}=${value};`);
  const prepare = (node: Expression): Js => {
    // As in Lua, copy the variable first if this statement also assigns it.
    const isAssigned =
      node.kind === 'variable' &&
      laterTargets.some((later) => later.kind === 'variable' && later.variable === node.variable);
    if (isAssigned) return out.hold(expression(out, node));
    return isReadLate(node) ? expression(out, node) : operand(out, node);
  };
  const site = out.site(line, target.kind === 'index' ? [target.object] : []);
  const object = target.kind === 'index' ? prepare(target.object) : js`f.runtime.globals`;
  const key = target.kind === 'index' ? prepare(target.key) : out.constant(target.name);
  return (value) => out.emit(js`f.assign(${site},${object},${key},${value});`);
}

/** The clauses follow each other in a labelled block, because a chain of `else` would nest without limit. */
function ifStatement(out: Emitter, clauses: readonly IfClause[]): void {
  const label = clauses.length > 1 ? out.label() : undefined;
  if (label !== undefined) out.emit(js`${label}:{`);
  for (const clause of clauses) {
    if (clause.condition !== undefined) out.emit(js`if(${branchCondition(out, clause.condition)}){`);
    block(out, clause.body);
    if (clause.condition !== undefined) out.emit(label === undefined ? js`}` : js`break ${label}}`);
  }
  if (label !== undefined) out.emit(js`}`);
}

function numericFor(out: Emitter, node: NumericFor): void {
  const site = out.site(node.line, []);
  const copy = (part: Expression): Js => out.hold(expression(out, part));
  const [value, limit, step] = [copy(node.start), copy(node.limit), copy(node.step)];
  out.emit(js`${value}=f.loopNumber(${site},${value},'initial value');`);
  out.emit(js`${limit}=f.loopNumber(${site},${limit},'limit');${step}=f.loopNumber(${site},${step},'step');`);
  // Lua subtracts the step before the first iteration adds it, which can round the initial value.
  out.emit(
    js`for(${value}=${value}-${step}+${step};${step}>0?${value}<=${limit}:${value}>=${limit};${value}+=${step}){`,
  );
  out.emit(js`f.runtime.spend(${node.body.steps});`);
  declare(out, node.variable, value);
  loopBody(out, node.body);
  out.emit(js`}`);
}

function genericFor(out: Emitter, { variables, values, body, line }: GenericFor): void {
  const site = out.constant(iteratorSiteOf(out.chunk, line));
  const results = out.hold(list(out, values));
  const [iterator, state] = [out.hold(js`${results}[0]`), out.hold(js`${results}[1]`)];
  const control = out.hold(js`${results}[2]`);
  out.emit(js`for(;;){f.runtime.spend(${body.steps + (variables.length >>> 2)});`);
  out.emit(js`${results}=f.all(${invocation(out, partsOf(site, iterator, js`[${state},${control}]`))});`);
  out.emit(js`if((${control}=${results}[0])===${NIL})break;`);
  for (const [at, variable] of variables.entries()) declare(out, variable, js`${results}[${at}]`);
  loopBody(out, body);
  out.emit(js`}`);
}

function loopBody(out: Emitter, body: Block): void {
  if (!out.canPause) return block(out, body);
  // An iteration that has paused in an inner loop does not pause again.
  const pauseCount = out.hold(js`f.runtime.pauseCount`);
  block(out, body);
  out.emit(js`if(P.isPauseDue&&${pauseCount}===f.runtime.pauseCount){f.runtime.pauseCount+=1;yield}`);
}
