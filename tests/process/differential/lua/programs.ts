/**
 * Generates Lua programs that always end, and that log the values they compute. Variables have a type, which the
 * generator occasionally ignores, so that both coercions and errors occur. Programs avoid what Lua leaves unspecified:
 * the order of `pairs`, the length of a table with holes, and calls that assign to a variable of the same expression.
 */
import type { SeededRandom } from '@torc/testkit/random-choices';

type Type = 'number' | 'string' | 'boolean' | 'list' | 'object' | 'function';

const TYPES: readonly Type[] = ['number', 'number', 'string', 'string', 'boolean', 'list', 'object', 'function'];

const PRELUDE = `local trace = {}
local function log(...) trace[#trace + 1] = {select('#', ...), ...} return ... end
local function isLong(value) return type(value) == 'string' and #value > 1000 end
local meta = {}
for _, event in ipairs{'add', 'sub', 'mul', 'div', 'mod', 'pow', 'unm', 'concat', 'lt', 'eq', 'call', 'newindex'} do
  meta['__' .. event] = function(a, b) log(event, type(a), type(b)) return #trace end
end
meta.__index = {method = function(self, ...) return rawget(self, 'x'), ... end, y = 7}`;

/** Each placeholder stands for an expression of a type. `$any` has any type, and `$values` is a list. */
const EXPRESSIONS: Readonly<Record<Type, readonly string[]>> = {
  number: [
    ...['+', '-', '*', '/', '%'].flatMap((operator) => [
      `($number ${operator} $number)`,
      `$number ${operator} $number`,
    ]),
    '- $number',
    '2 ^ #($list)',
    '#($string)',
    '#($list)',
    '(($object).y or 0)',
    '($object + $any)',
    '($object)($values)',
    // Without the table, Lua would name the last operand in an error, whichever operand was chosen.
    '({$boolean and $number or $number})[1]',
    "select('#', $values)",
    'math.floor($number)',
    '(log($number, $values))',
  ],
  string: ['$string .. $string', '($string .. $number)', 'type($any)', '($string):sub(2, 4)', '($string):upper()'],
  boolean: [
    ...['<', '<=', '>', '>='].flatMap((operator) => [`($number ${operator} $number)`, `($string ${operator} $string)`]),
    '($any == $any)',
    '($any ~= $any)',
    '($object <= $object)',
    '($object == $object)',
    'not ($any)',
    '$boolean and $boolean',
    '$boolean or $boolean',
  ],
  list: ['{$number, $string}', '{$number; $number, $number,}', '{unpack($list)}', '{n = $any, $number}'],
  object: ['setmetatable({x = $any}, meta)', 'setmetatable({[ $string ] = $any, y = $number}, meta)'],
  function: ['function(...) return $any, ... end', 'function(...) return log($values) end'],
};

const LITERALS: Readonly<Record<Type, readonly string[]>> = {
  number: ['1', '2', '3', '7', '10', '0.5', '0x1F', '1e3', '3.25', '1e15', '.1'],
  string: ["''", "'a'", '"10"', "'end'", '[[long]]', "'\\65\\n'", "' 0x10 '", "'Hello'"],
  // Lua folds `false and x or y` when it compiles, which changes the wording of errors.
  boolean: ['(1 < 2)', '(not log)'],
  list: ['{}', '{1, 2, 3}', "{'x', 'y'}"],
  object: ['setmetatable({}, meta)'],
  function: ['log', 'function() end'],
};

const MULTIPLE_VALUES = ['...', '(...)', '($function)($values)', '(($function)($any))', '($object):method($any)'];

export class ProgramGenerator {
  readonly #random: SeededRandom;
  readonly #variables: { name: string; type: Type }[] = [];
  #nameCount = 0;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  program(): string {
    const variables = TYPES.map((type) => this.#declaration(` = ${this.#random.pick(LITERALS[type])}`, type));
    return `${PRELUDE}\n${variables.join(' ')}\nreturn trace, pcall(function(...)\n${this.#block(3, 8)}\nend, 1, nil, 'z')`;
  }

  #block(depth: number, length = 3, last = ''): string {
    const variableCount = this.#variables.length;
    const statements = Array.from({ length: 1 + this.#random.int(length) }, () => this.#statement(depth));
    statements.push(this.#fill(last));
    this.#variables.length = variableCount;
    return statements.join('\n');
  }

  #statement(depth: number): string {
    const type = this.#random.pick(TYPES);
    const target = this.#variable(type);
    const fill = (template: string): string => this.#fill(template);
    const loopBody = (): string => this.#block(depth - 1, 3, this.#random.pick(['', 'if $boolean then break; end']));
    // A string that is doubled in nested loops would otherwise grow to gigabytes, and block redis-server.
    const assign = (value: string): string =>
      fill(`${target} = ${value} if isLong(${target}) then ${target} = 'cut' end`);
    const simple = [
      () => fill('log($values)'),
      () => fill('log($any, $values);'),
      () => this.#declaration(fill(` = $${type}`), type),
      () => this.#declaration(fill(`, extra = $${type}, $values`), type),
      () => (target === undefined ? 'log()' : assign(`$${type}`)),
      () => (target === undefined || type !== 'string' ? 'log()' : assign(`${target} .. $string`)),
      () => fill('do local t = $object; t.x, t[ $string ] = $values; log(t) end'),
      () => fill('do local t = $list; t[#t + 1] = $number; log(t, #t) end'),
    ];
    const compound = [
      () => `${fill('if $boolean then')}\n${this.#block(depth - 1)}\nelse\n${this.#block(depth - 1)}\nend`,
      () => `${fill('if $any then log(1) elseif $boolean then')}\n${this.#block(depth - 1)}\nend`,
      () =>
        `for i = ${this.#random.pick(['1, 3', '3, 1, -1', '0, 1, 0.5', "'1', 2", '2, 1'])} do log(i)\n${loopBody()}\nend`,
      () => `${fill('for i, v in ipairs({unpack($list)}) do log(i, v)')}\n${loopBody()}\nend`,
      () => `do local n = 0 while n < 2 do n = n + 1\n${loopBody()}\nend end`,
      () => `do local n = 0 repeat n = n + 1 local done = n > 1\n${loopBody()}\nuntil done end`,
      () =>
        `log(pcall(function(...)\n${this.#block(depth - 1, 3, 'if $boolean then error($any) end return $values')}\nend, ...))`,
      () =>
        fill(
          'do local fs = {} for i = 1, 2 do local c = $number fs[i] = function() c = c + i return c end end log(fs[1](), fs[2](), fs[1]()) end',
        ),
    ];
    return this.#random.pick(depth > 0 && this.#random.chance(35) ? compound : simple)();
  }

  #declaration(rest: string, type: Type): string {
    const name = `v${(this.#nameCount += 1)}`;
    this.#variables.push({ name, type });
    return `local ${name}${rest}`;
  }

  #variable(type: Type): string | undefined {
    const candidates = this.#variables.filter((variable) => variable.type === type);
    return candidates.length === 0 ? undefined : this.#random.pick(candidates).name;
  }

  #fill(template: string, depth = 3): string {
    return template.replaceAll(/\$(\w+)/g, (_, kind: string) => {
      if (kind === 'values') return this.#values(depth);
      if (kind === 'any' && this.#random.chance(10)) return 'nil';
      const isAny = kind === 'any' || (kind !== 'function' && this.#random.chance(2));
      return this.#expression(isAny ? this.#random.pick(TYPES) : (kind as Type), depth);
    });
  }

  #values(depth: number): string {
    const templates = depth <= 0 ? ['$any'] : ['$any', '$any, $any', ...MULTIPLE_VALUES];
    return this.#fill(this.#random.pick(templates), depth - 1);
  }

  #expression(type: Type, depth: number): string {
    if (depth > 0 && this.#random.chance(60)) return this.#fill(this.#random.pick(EXPRESSIONS[type]), depth - 1);
    // A function that called a variable could recurse without end.
    const variable = type !== 'function' && this.#random.chance(70) ? this.#variable(type) : undefined;
    return variable ?? this.#random.pick(LITERALS[type]);
  }
}
