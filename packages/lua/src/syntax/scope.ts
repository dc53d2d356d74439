/** Tracks the local variables and upvalues of one function while its body is resolved. */
import type { VariableReference, Variable } from './tree.ts';

export class FunctionScope {
  readonly #parent: FunctionScope | undefined;
  /** The function's upvalues other than top-level variables, as the enclosing function refers to them. */
  readonly captures: VariableReference[] = [];
  upvalueCount = 0;
  /** The variables that are in scope. A variable's slot is its index here. */
  readonly locals: Variable[] = [];
  readonly referencedLocals: Set<Variable> = new Set();
  slotCount = 0;
  /** The number of blocks and loops around the node being resolved. */
  blockDepth = 0;
  usesVararg = false;
  /** The nesting of the node being resolved, and the deepest nesting so far, in JavaScript stack frames. */
  currentHeight = 0;
  maxHeight = 0;
  /** Caches `#capture`, whose answers cannot change while this function is being resolved. */
  readonly #outerNames = new Map<string, VariableReference | undefined>();

  constructor(parent: FunctionScope | undefined) {
    this.#parent = parent;
  }

  declare(name: string, isTopLevel: boolean): Variable {
    const variable = { name, slot: this.locals.length, isTopLevel, isCaptured: false, isAppendedTo: false };
    this.slotCount = Math.max(this.slotCount, this.locals.push(variable));
    return variable;
  }

  /** Returns `undefined` if the name is a global. */
  find(name: string): VariableReference | undefined {
    const variable = this.locals.findLast((local) => local.name === name);
    if (variable !== undefined) {
      this.referencedLocals.add(variable);
      return { kind: 'variable', variable, upvalue: undefined };
    }
    if (!this.#outerNames.has(name)) this.#outerNames.set(name, this.#capture(name));
    return this.#outerNames.get(name);
  }

  #capture(name: string): VariableReference | undefined {
    const outer = this.#parent?.find(name);
    if (outer === undefined) return undefined;
    outer.variable.isCaptured = true;
    this.upvalueCount += 1;
    const upvalue = outer.variable.isTopLevel ? 'top-level' : this.captures.push(outer) - 1;
    return { kind: 'variable', variable: outer.variable, upvalue };
  }
}
