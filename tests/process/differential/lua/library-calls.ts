/** Generates calls of Lua's library functions, with arguments that are mostly valid and often at a boundary. */
import type { SeededRandom } from '@torc/testkit/random-choices';

type Generate = (random: SeededRandom) => string;

const words = (text: string): string[] => text.split(' ');

const NUMBERS = words(
  '0 1 -1 2 0.5 1.5 2.5 -2.5 0.125 0.1 1/3 31 32 -32 -33 127 128 -128 -129 255 256 65535 65536 -32769 2^31 2^31-1 -2^31 2^32 2^53 -2^53 1e14 1e15 123456789012345 99999999999999.5 1700000000123 1e-5 0.0001 1e21 1e100 5e-324 1/0 -1/0',
);
const ODD_VALUES = ['nil', 'true', '{}', "'x'", "'2'", '2', "''"];
const TEXT_PARTS = [...words('a a b ab A 1 23 ( ) [ ] . - % _ , " / \\ \n \0 \xe9 \xff \x7f'), ' '];
const PATTERN_PARTS = words(
  'a b . . %a %d %s %w %p %l %u %c %x %z %A %S %W [ab] [^a] [a-c] [%d_] []] [^]] [a-] * + - ? * + (.) (%a+) (.-) (%d*) () ( ) %1 %2 ^ $ %b() %f[%w] %. %% % [ %f %b \xe9',
);
const NUMERAL_PARTS = [...words('0 1 9 12 . - + e e1 E-2 0x f A p1 inf nan z'), ' ', '\n'];
const JSON_PARTS = [
  ...words(
    '{ } [ ] [ ] , , : "a" "b": 1 -2.5e3 01 0x1F +1 - 1. true false null nul inf NaN " "\\n\\/" "\\u00e9" "\\ud83d\\ude00" "\\ud83d" "\\u12" "\\q" "\\u0000" {"a":1} [1,2] \0',
  ),
  ' ',
];
const PACKED_PARTS = words(
  '\x00 \x01 \x02 \x7f \x80 \x81 \x90 \x91 \x92 \xa0 \xa1 a \xc0 \xc2 \xc3 \xc4 \xcc \xcd \xce \xcf \xd0 \xd1 \xd2 \xd3 \xd9 \xdc\x00\x01 \xde\x00\x01 \xe0 \xff \xca\x3f\xc0\x00\x00 \x01\x02\x03\x04',
);
const STRUCT_PARTS = [...words('> < ! !2 !4 b B h H i I i1 I2 i3 I7 i8 l L T d x s c c2 c0 z'), ' '];

function quote(text: string): string {
  return `"${text.replaceAll(/[^ !#-[\]-~]/g, (char) => `\\${String(char.charCodeAt(0)).padStart(3, '0')}`)}"`;
}

function repeat(random: SeededRandom, maxCount: number, generate: () => string): string[] {
  return Array.from({ length: random.int(maxCount + 1) }, generate);
}

function joined(parts: readonly string[], maxCount: number): Generate {
  return (random) => quote(repeat(random, maxCount, () => random.pick(parts)).join(''));
}

function number(random: SeededRandom): string {
  if (random.chance(50)) return random.pick(NUMBERS);
  const digits = `${random.pick(['', '-'])}${1 + random.int(10 ** (1 + random.int(9)))}`;
  return random.chance(50) ? `${digits}/${2 ** random.int(12)}` : `${digits}e${random.int(40) - 25}`;
}

/** Returns a value whose tables have an unambiguous traversal order. */
function value(random: SeededRandom, depth = 3): string {
  if (depth === 0 || random.chance(50)) {
    return random.pick([number, number, text, () => random.pick(['true', 'false', 'cjson.null'])])(random);
  }
  if (random.chance(60)) return `{${repeat(random, 4, () => value(random, depth - 1)).join(', ')}}`;
  return `{[${random.pick([text(random), '1', '3', '12', '0', '1.5', 'true'])}] = ${value(random, depth - 1)}}`;
}

function directive(random: SeededRandom): string {
  const flags = repeat(random, 2, () => random.pick(['-', '+', ' ', '#', '0'])).join('');
  const width = random.pick(['', '', '1', '8', '20']);
  const precision = random.pick(['', '', '.', '.0', '.1', '.2', '.5', '.14', '.17', '.40']);
  // Some versions of glibc drop the zeros of `%#g` when rounding adds a digit.
  const conversion = random.pick(words(flags.includes('#') ? 'o x X e f' : 'd d i o u x X e E f f g g G s c q y'));
  return `%${flags}${width}${precision}${conversion}`;
}

const text = joined(TEXT_PARTS, 10);

const ARGUMENTS: Readonly<Record<string, Generate>> = {
  number,
  text,
  value: (random) => value(random),
  index: (random) => String(random.int(14) - 5),
  position: (random) => String(1 + random.int(4)),
  small: (random) => String(random.int(2000) - 1000),
  list: (random) => `{${repeat(random, 14, () => String(random.int(20))).join(', ')}}`,
  pattern: joined(PATTERN_PARTS, 5),
  replacement: joined(words('x %0 %1 %2 %% %y -'), 3),
  numeral: joined(NUMERAL_PARTS, 4),
  json: joined(JSON_PARTS, 4),
  packed: joined(PACKED_PARTS, 7),
  layout: joined(STRUCT_PARTS, 4),
  directive: (random) => quote(`<${directive(random)}>%%`),
};

/** Returns a generator that fills the placeholders of a template. It rarely uses an argument of a wrong type. */
function calls(...templates: readonly string[]): Generate {
  return (random) => {
    const template = random.pick(templates);
    // With two invalid arguments, the C compiler decides which one is reported.
    let mayBeOdd = true;
    const code = template.replaceAll(/\$(\w+)/g, (_, kind: string) => {
      if (!mayBeOdd || !random.chance(3)) return (ARGUMENTS[kind] as Generate)(random);
      mayBeOdd = false;
      return `(${random.pick(ODD_VALUES)})`;
    });
    return /^(local|math\.randomseed)/.test(code) ? code : `return ${code}`;
  };
}

export const LIBRARY_CALLS: Readonly<Record<string, Generate>> = {
  'basic functions': calls(
    'tostring($number)',
    "$number .. ''",
    'tonumber($numeral)',
    '$numeral + 0',
    'tonumber($numeral, 16), tonumber($numeral, 2), tonumber($numeral, 36)',
    'select($index, 1, 2, 3)',
    'unpack($list, $index, $index)',
    'assert($value, $numeral)',
    'rawequal($value, $value), type($value)',
    'rawget($list, $index)',
    'next($list, $position)',
  ),
  string: calls(
    'string.sub($text, $index, $index)',
    '($text):sub($index)',
    '($text):byte($index, $index)',
    '($text):byte($index)',
    'string.char($index, $small)',
    '($text):rep($index)',
    '($text):upper(), ($text):lower(), ($text):reverse(), ($text):len()',
    '($text):find($text, $index, true)',
    '$text < $text',
  ),
  'string.format': calls(
    'string.format($directive, $number)',
    'string.format($directive, $number)',
    '($directive):format($text)',
  ),
  patterns: calls(
    'string.find($text, $pattern)',
    '($text):find($pattern, $index)',
    'string.match($text, $pattern, $index)',
    'string.gsub($text, $pattern, $replacement)',
    "string.gsub($text, $pattern, {a = 'A', b = false, [1] = 2, ab = {}}, $index)",
    "string.gsub($text, $pattern, function(a, b) return b or a ~= 'a' and '<' .. a .. '>' end)",
    'local all = {} for a, b in string.gmatch($text, $pattern) do all[#all + 1] = {a, b} end return all',
  ),
  table: calls(
    'table.concat($list, $text, $index, $index)',
    'table.concat($list, $text)',
    'local t = $list table.insert(t, $index, 99) return t',
    'local t = $list table.insert(t, $value) return t, table.getn(t), table.maxn(t)',
    'local t = $list return t, table.remove(t, $index)',
    'local t = $list return table.remove(t), #t, t',
    'local t = $list table.sort(t) return t',
    'local t = $list table.sort(t, function(a, b) return a % 4 > b % 4 end) return t',
    'local t = $list table.sort(t, function(a, b) return (a or 0) <= (b or 0) end) return t',
  ),
  math: calls(
    ...words('abs ceil floor sqrt modf frexp deg rad').map((name) => `math.${name}($number)`),
    ...words('fmod min max').map((name) => `math.${name}($number, $number)`),
    // The last bit of a transcendental function depends on the C library.
    ...words('exp log log10 sin cos tan atan tanh').map((name) => `('%.9g'):format(math.${name}($small / 64))`),
    'math.ldexp($number, $small)',
    '($number) % ($number)',
    '2 ^ $small, 10 ^ $index',
    'math.randomseed($small) return math.random(), math.random(100), math.random($index, $small)',
  ),
  bit: calls(
    ...words('tobit bnot bswap tohex').map((name) => `bit.${name}($number)`),
    ...words('band bor bxor lshift rshift arshift rol ror').map((name) => `bit.${name}($number, $number)`),
    'bit.tohex($number, $index)',
  ),
  cjson: calls('cjson.encode($value)', 'cjson.decode(cjson.encode($value))', 'cjson.decode($json)'),
  cmsgpack: calls(
    'cmsgpack.pack($value, $value)',
    'cmsgpack.unpack(cmsgpack.pack($value))',
    'cmsgpack.unpack($packed)',
    'cmsgpack.unpack_one($packed, $index)',
    'cmsgpack.unpack_limit($packed, $position, $position)',
  ),
  struct: calls(
    'struct.pack($layout, $number, $number, $small, $small)',
    'struct.unpack($layout, $text .. $text .. $text)',
    'struct.unpack($layout, $text .. "pad", $position)',
    "struct.unpack('>f<f', struct.pack('>f<f', $number, $number))",
    'struct.size($layout)',
  ),
};
