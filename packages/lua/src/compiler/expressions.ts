/**
 * Translates expressions. Each function emits the statements that evaluate a node's operands, and returns a JavaScript
 * expression for the node itself. The caller must emit that expression once, before it translates anything else.
 */
import { roundUpToPowerOfTwo, tableLiteralCapacity } from '../runtime/table-sizes.ts';
import type {
  Binary,
  Call,
  Concatenation,
  Expression,
  IndexExpression,
  TableConstructor,
  Unary,
} from '../syntax/tree.ts';
import { arrayOf, js, NIL, type Emitter, type Js } from './emitter.ts';
import { callSiteOf, shortStringConstantOf } from './site.ts';
import { boxOf, isReadLate, isStable, placeOf } from './variables.ts';

/** A longer list is built item by item, so that the number of temporary variables stays small. */
const MAX_HELD_ITEMS = 16;
/** Lua stores the positional items of a constructor in batches, each of which overrides earlier keyed fields. */
const ITEMS_PER_BATCH = 50;

/** Each part may be emitted in several branches. `all` lists them, as arguments for `f.call`. */
type CallParts = Readonly<Record<'site' | 'callee' | 'args' | 'all', Js>>;

/** Returns the operation on two numbers, and the general one. */
type NumericOperator = (a: Js, b: Js, site: Js) => readonly [Js, Js];

const NUMERIC_OPERATORS: Readonly<Record<Exclude<Binary['operator'], 'and' | 'or' | '==' | '~='>, NumericOperator>> = {
  '+': (a, b, site) => [js`${a}+${b}`, js`f.arithmetic(${site},'__add',${a},${b})`],
  '-': (a, b, site) => [js`${a}-${b}`, js`f.arithmetic(${site},'__sub',${a},${b})`],
  '*': (a, b, site) => [js`${a}*${b}`, js`f.arithmetic(${site},'__mul',${a},${b})`],
  '/': (a, b, site) => [js`${a}/${b}`, js`f.arithmetic(${site},'__div',${a},${b})`],
  '%': (a, b, site) => [js`f.modulo(${a},${b})`, js`f.arithmetic(${site},'__mod',${a},${b})`],
  '^': (a, b, site) => [js`f.power(${a},${b})`, js`f.arithmetic(${site},'__pow',${a},${b})`],
  '<': (a, b, site) => [js`${a}<${b}`, js`f.lessThan(${site},${a},${b})`],
  '<=': (a, b, site) => [js`${a}<=${b}`, js`f.lessOrEqual(${site},${a},${b})`],
  '>': (a, b, site) => [js`${a}>${b}`, js`f.lessThan(${site},${b},${a})`],
  '>=': (a, b, site) => [js`${a}>=${b}`, js`f.lessOrEqual(${site},${b},${a})`],
};

/** Translates an expression of which one value is needed. */
export function expression(out: Emitter, node: Expression): Js {
  switch (node.kind) {
    case 'constant':
      if (typeof node.value === 'boolean') return node.value ? js`true` : js`false`;
      return node.value === undefined ? NIL : out.constant(node.value);
    case 'vararg':
      return js`V[0]`;
    case 'parenthesized':
      return expression(out, node.inner);
    case 'variable':
      return node.variable.isAppendedTo ? js`f.readAppended(${boxOf(node)})` : placeOf(node);
    case 'global':
      return js`f.global(${out.site(node.line, [], node.name)})`;
    case 'index':
      return index(out, node);
    case 'call':
      return js`f.first(${allValues(out, node)})`;
    case 'binary':
      return binary(out, node);
    case 'unary':
      return unary(out, node);
    case 'concatenation':
      return concatenation(out, node);
    case 'table':
      return node.fields.some(({ key }) => key !== undefined) ? tableWithKeys(out, node) : tableOfItems(out, node);
    case 'function': {
      const code = out.constant(out.prototypeOf(node));
      if (node.captures.length === 0) return js`f.closure(${code},T)`;
      return js`f.closure(${code},T,${arrayOf(node.captures.map(boxOf))})`;
    }
  }
}

/** Evaluates an expression now. The result may be emitted later and repeatedly. */
export function operand(out: Emitter, node: Expression): Js {
  const { temporaryCount } = out;
  const value = expression(out, node);
  out.temporaryCount = temporaryCount;
  return isStable(node) ? value : out.hold(value);
}

/** Translates an expression to a JavaScript boolean. */
export function condition(out: Emitter, node: Expression): Js {
  if (isBoolean(node)) return expression(out, node);
  return isTrue(uninspected(out, node));
}

function isMultiValued(node: Expression | undefined): node is Call | { readonly kind: 'vararg' } {
  return node?.kind === 'call' || node?.kind === 'vararg';
}

/** Translates an expression to its `CallResults`. */
export function allValues(out: Emitter, node: Expression): Js {
  if (node.kind !== 'call') return node.kind === 'vararg' ? js`V` : expression(out, node);
  return invocation(out, callParts(out, node));
}

export function callParts(out: Emitter, node: Call): CallParts {
  const site = out.constant(callSiteOf(out.chunk, node));
  const callee = operand(out, node.callee);
  if (node.method === undefined) return partsOf(site, callee, list(out, node.args));
  const method = out.hold(js`f.field(${out.site(node.line, [node.callee], node.method)},${callee})`);
  return partsOf(site, method, list(out, node.args, [callee]));
}

export function partsOf(site: Js, callee: Js, args: Js): CallParts {
  return { site, callee, args, all: js`${site},${callee},${args}` };
}

/** V8 can inline a host function only into a call site that calls no other. */
export function invocation(out: Emitter, { site, callee, args, all }: CallParts): Js {
  if (!out.hasFastPaths) return js`f.call(${all})`;
  return js`f.isHost(${callee})?${callee}.body(f.beginHostCall(${site},${args}),f.runtime):f.call(${all})`;
}

/** Evaluates a list for a new array, which begins with `head`. The last expression contributes all of its values. */
export function list(out: Emitter, nodes: readonly Expression[], head: readonly Js[] = []): Js {
  const last = nodes.at(-1);
  if (!isMultiValued(last)) return singleValues(out, nodes, head);
  const values = singleValues(out, nodes.slice(0, -1), head);
  return out.hold(js`f.spread(${values},${allValues(out, last)})`);
}

/** Translates a list to a new array with one value for each expression. */
export function singleValues(out: Emitter, nodes: readonly Expression[], head: readonly Js[] = []): Js {
  if (nodes.length <= MAX_HELD_ITEMS) return arrayOf([...head, ...nodes.map((node) => operand(out, node))]);
  const values = out.hold(arrayOf(head));
  for (const node of nodes) push(out, values, node);
  return values;
}

function push(out: Emitter, array: Js, node: Expression): void {
  const { temporaryCount } = out;
  out.emit(js`${array}.push(${expression(out, node)});`);
  out.temporaryCount = temporaryCount;
}

function operands(out: Emitter, first: Expression, second: Expression): readonly [Js, Js] {
  if (!isReadLate(first)) return [operand(out, first), operand(out, second)];
  const value = operand(out, second);
  return [operand(out, first), value];
}

/** Evaluates the operand of an operation that neither keeps the value nor looks at the bytes of a long string. */
function uninspected(out: Emitter, node: Expression): Js {
  return node.kind === 'variable' ? placeOf(node) : operand(out, node);
}

function isTrue(value: Js): Js {
  return js`${value}!==${NIL}&&${value}!==false`;
}

function isBoolean(node: Expression): boolean {
  if (node.kind === 'unary') return node.operator === 'not';
  return node.kind === 'binary' && ['==', '~=', '<', '<=', '>', '>='].includes(node.operator);
}

function index(out: Emitter, { object, key, line }: IndexExpression): Js {
  const name = shortStringConstantOf(key);
  const site = out.site(line, [object], name);
  if (name !== undefined) return js`f.field(${site},${soleOperand(out, object)})`;
  const position = key.kind === 'constant' && typeof key.value === 'number' ? key.value - 1 : -1;
  if (position >= 0 && (position | 0) === position) {
    return js`f.item(${site},${soleOperand(out, object)},${out.constant(position | 0)})`;
  }
  const [table, keyValue] = operands(out, object, key);
  return js`f.index(${site},${table},${keyValue})`;
}

/** Like `operand`, for a result that is emitted once. It saves a statement in `redis.call` and `KEYS[1]`. */
function soleOperand(out: Emitter, node: Expression): Js {
  return node.kind === 'global' ? expression(out, node) : operand(out, node);
}

function binary(out: Emitter, node: Binary): Js {
  const { operator, left, right, line } = node;
  if (operator === 'and' || operator === 'or') return logical(out, node);
  if (operator === '==' || operator === '~=')
    return operator === '==' ? equality(out, node) : js`!(${equality(out, node)})`;
  const [a, b] = operands(out, left, right);
  const [onNumbers, general] = NUMERIC_OPERATORS[operator](a, b, out.site(line, [left, right]));
  if (!out.hasFastPaths) return general;
  const isNumber = right.kind === 'constant' && typeof right.value === 'number';
  return js`typeof ${a}==='number'${isNumber ? js`` : js`&&typeof ${b}==='number'`}?${onNumbers}:${general}`;
}

function logical(out: Emitter, { operator, left, right }: Binary): Js {
  const { temporaryCount } = out;
  const value = expression(out, left);
  out.temporaryCount = temporaryCount;
  const result = out.hold(value);
  out.emit(operator === 'and' ? js`if(${isTrue(result)}){` : js`if(!(${isTrue(result)})){`);
  out.emit(js`${result}=${expression(out, right)}}`);
  return result;
}

function equality(out: Emitter, { left, right, line }: Binary): Js {
  // Such a comparison calls no metamethod, and reads the bytes of a string only if that is as short as the constant.
  if (right.kind === 'constant' && (typeof right.value !== 'string' || shortStringConstantOf(right) !== undefined)) {
    return js`${uninspected(out, left)}===${expression(out, right)}`;
  }
  const [a, b] = operands(out, left, right);
  return js`f.equals(${out.site(line, [left, right])},${a},${b})`;
}

function unary(out: Emitter, { operator, operand: inner, line }: Unary): Js {
  if (operator === 'not') return js`!(${isBoolean(inner) ? operand(out, inner) : condition(out, inner)})`;
  const site = out.site(line, [inner]);
  if (operator === '#') return js`f.length(${site},${uninspected(out, inner)})`;
  const value = operand(out, inner);
  return js`typeof ${value}==='number'?-${value}:f.arithmetic(${site},'__unm',${value},${value})`;
}

function concatenation(out: Emitter, { operands: parts, line }: Concatenation): Js {
  const site = out.site(line, parts);
  if (parts.length > 2) return js`f.concatenate(${site},${singleValues(out, parts)})`;
  return js`f.join(${site},${operand(out, parts[0] as Expression)},${operand(out, parts[1] as Expression)})`;
}

function tableOfItems(out: Emitter, node: TableConstructor): Js {
  const items = node.fields.map(({ value }) => value);
  out.emit(js`f.beginList(${items.length});`);
  return js`f.endList(${items.length},${reservedArraySize(node)},${list(out, items)})`;
}

function tableWithKeys(out: Emitter, node: TableConstructor): Js {
  const { fields } = node;
  const keyCount = fields.filter(({ key }) => key !== undefined).length;
  const site = out.site(node.line, []);
  const nodeCount = roundUpToPowerOfTwo(tableLiteralCapacity(keyCount));
  const table = out.hold(js`f.table(${reservedArraySize(node)},${nodeCount})`);
  const batch = keyCount < fields.length ? out.hold(js`[]`) : NIL;
  const { temporaryCount } = out;
  let [itemCount, storedCount] = [0, 0];
  for (const [at, { key, value }] of fields.entries()) {
    if (key !== undefined) {
      const [keyValue, fieldValue] = operands(out, key, value);
      out.emit(js`f.assign(${site},${table},${keyValue},${fieldValue});`);
    } else if (at === fields.length - 1 && isMultiValued(value)) {
      out.emit(js`${batch}=${batch}.concat(f.all(${allValues(out, value)}));`);
    } else {
      push(out, batch, value);
      itemCount += 1;
    }
    out.temporaryCount = temporaryCount;
    if (itemCount - storedCount < ITEMS_PER_BATCH) continue;
    out.emit(js`f.storeItems(${table},${storedCount},${batch});${batch}=[];`);
    storedCount = itemCount;
  }
  if (batch !== NIL) out.emit(js`f.storeItems(${table},${storedCount},${batch});`);
  return table;
}

/** Lua reserves no room for a last item that can have several values. */
function reservedArraySize({ fields }: TableConstructor): number {
  const last = fields.at(-1);
  const isOpen = last?.key === undefined && isMultiValued(last?.value);
  return tableLiteralCapacity(fields.filter(({ key }) => key === undefined).length - Number(isOpen));
}
