/** Generates programs that build and change a table, and return its order and its length after every change. */
import type { SeededRandom } from '@torc/testkit/random-choices';

const OTHER_KEYS = ['0', '-1', '1.5', '2^31', '1e15', '1735689600000', 'true', 'false', "''", "'\\200\\0'"];

/**
 * Redis's collector forgets a removed string key at an unpredictable time, which changes where that key goes if it is
 * added again. The programs therefore stop the collector.
 */
const PROLOGUE = `collectgarbage('stop')
local log = {}
local function note(t)
  for k in pairs(t) do log[#log + 1] = tostring(k) end
  log[#log + 1] = '#' .. #t
end
local function values(...) return ... end
local function packed(...) return arg end`;

export function tableMutationProgram(random: SeededRandom): string {
  const range = random.pick([4, 12, 70]);
  const integerPercent = random.pick([0, 50, 90]);
  const nilPercent = random.pick([0, 15, 45]);
  const key = (): string => {
    if (random.chance(integerPercent)) return String(1 + random.int(range));
    if (integerPercent > 0 && random.chance(25)) return random.pick(OTHER_KEYS);
    return `'${random.pick(['k', 'field', 'long'.repeat(12)])}${random.int(range)}'`;
  };
  const value = (): string => (random.chance(nilPercent) ? 'nil' : '1');
  const list = (item: () => string): string[] => Array.from({ length: random.int(range) }, item);
  const field = (): string => (random.chance(integerPercent) ? value() : `[${key()}] = ${value()}`);
  const start = random.pick([
    () => '{}',
    () => `{${list(value).join()}}`,
    () => `{${list(field).join()}}`,
    () => `{${[...list(field), `values(${list(value).join()})`].join()}}`,
    () => `packed(${list(value).join()})`,
    () => `cjson.decode('{${list(() => `"k${random.int(range)}":1`).join()}}')`,
    () => `cmsgpack.unpack(cmsgpack.pack({${list(field).join()}}))`,
  ])();
  const notePercent = random.pick([0, 30]);
  const change = (): string => {
    if (random.chance(notePercent)) return 'note(t)';
    if (!random.chance(integerPercent / 3)) return `t[${key()}] = ${value()}`;
    return random.pick(['t[#t + 1] = 1', 'table.remove(t)', 'table.remove(t, 1)', 'table.insert(t, 1, 1)']);
  };
  const changes = Array.from({ length: random.int(3 * range) }, change);
  return `${PROLOGUE} local t = ${start} ${changes.join(' ')} note(t) collectgarbage('restart')
    return table.concat(log, ' '), cmsgpack.pack(t)`;
}
