/**
 * Compiles Lua source to a tree of JavaScript closures, one for each node. No JavaScript text is generated, so nothing
 * in a script can become code of the host.
 */
import { ResourceLimitError } from '../runtime/errors.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { Value } from '../runtime/values.ts';
import { parseAndResolveNames } from '../syntax/resolver.ts';
import { Source } from '../syntax/source.ts';
import type { Block, ChunkKind, Expression, LocalFunction, Statement } from '../syntax/tree.ts';
import { compileAssignment, compileLocal, compileLocalFunction } from './assignments.ts';
import { compileCallStatement, compileSingleResultCall, compileReturn } from './calls.ts';
import {
  compileFunction,
  compilePlainLocalFunctions,
  compilePrototype,
  isPlainLocalFunction,
  type Prototype,
} from './closure.ts';
import { BREAK_COMPLETION, type Compiler, type CompiledExpression, type CompiledStatement } from './code.ts';
import {
  compileGenericFor,
  compileIf,
  compileNumericFor,
  compileRepeat,
  compileWhile,
  sequenceStatements,
} from './control-flow.ts';
import { compileBinary, compileConcatenation, compileUnary } from './operations.ts';
import { compileGlobal, compileIndex, compileTable } from './tables.ts';
import { compileStringAppend, compileVariableRead } from './variables.ts';

export const MAX_SOURCE_BYTES: number = 1024 * 1024;
/** The JavaScript stack that compiling the deepest valid nesting needs, in the unit of `Frame.depth`. */
const COMPILER_HEIGHT = 2500;
const SETUP_STEPS = 200;
const NODE_STEPS = 5;

/** Compiles a byte string. Error messages begin with `chunk`. Throws a `LuaError` if the source is not valid Lua. */
export function compile(runtime: Runtime, text: string, chunk: string, kind: ChunkKind): Prototype {
  checkSourceSize(text.length);
  runtime.checkStack(COMPILER_HEIGHT);
  runtime.spend(SETUP_STEPS + text.length);
  runtime.allocateString(text.length);
  const main = parseAndResolveNames(new Source(text, chunk), runtime, kind);
  return compilePrototype(new TreeCompiler(runtime, chunk), main);
}

export function checkSourceSize(sizeBytes: number): void {
  if (sizeBytes <= MAX_SOURCE_BYTES) return;
  throw new ResourceLimitError('source', `the script's source is longer than ${MAX_SOURCE_BYTES} bytes`);
}

class TreeCompiler implements Compiler {
  readonly chunk: string;
  readonly #runtime: Runtime;

  constructor(runtime: Runtime, chunk: string) {
    this.#runtime = runtime;
    this.chunk = chunk;
  }

  expression(node: Expression): CompiledExpression {
    this.#runtime.spend(NODE_STEPS);
    switch (node.kind) {
      case 'constant':
        return constant(node.value);
      case 'vararg':
        return (frame) => frame.varargs[0];
      case 'parenthesized':
        return this.expression(node.inner);
      case 'variable':
        return compileVariableRead(node);
      case 'global':
        return compileGlobal(this, node);
      case 'index':
        return compileIndex(this, node);
      case 'call':
        return compileSingleResultCall(this, node);
      case 'binary':
        return compileBinary(this, node);
      case 'unary':
        return compileUnary(this, node);
      case 'concatenation':
        return compileConcatenation(this, node);
      case 'table':
        return compileTable(this, node);
      case 'function':
        return compileFunction(this, node);
    }
  }

  block(node: Block): CompiledStatement {
    const groups: (Statement | LocalFunction[])[] = [];
    for (const statement of node.statements) {
      const last = groups.at(-1);
      if (!isPlainLocalFunction(statement)) groups.push(statement);
      else if (Array.isArray(last)) last.push(statement);
      else groups.push([statement]);
    }
    return sequenceStatements(
      groups.map((group) => (Array.isArray(group) ? compilePlainLocalFunctions(this, group) : this.#statement(group))),
    );
  }

  #statement(node: Statement): CompiledStatement {
    switch (node.kind) {
      case 'local':
        return compileLocal(this, node.variables, node.values);
      case 'local-function':
        return compileLocalFunction(this, node.variable, node.value);
      case 'assignment':
        return compileAssignment(this, node);
      case 'append':
        return compileStringAppend(this, node);
      case 'call':
        return compileCallStatement(this, node);
      case 'do':
        return this.block(node.body);
      case 'if':
        return compileIf(this, node.clauses);
      case 'while':
        return compileWhile(this, node.condition, node.body);
      case 'repeat':
        return compileRepeat(this, node.condition, node.body);
      case 'numeric-for':
        return compileNumericFor(this, node);
      case 'generic-for':
        return compileGenericFor(this, node);
      case 'return':
        return compileReturn(this, node.values);
      case 'break':
        return () => BREAK_COMPLETION;
    }
  }
}

function constant(value: Value): CompiledExpression {
  return () => value;
}
