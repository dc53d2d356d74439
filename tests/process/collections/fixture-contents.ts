/**
 * The contents of the directories `fixtures/collections-1`, with a small and a paged collection of each type, and
 * `fixtures/paged-strings-1`.
 */
interface Contents {
  readonly writes: readonly string[];
  /** Commands, and their replies. */
  readonly reads: readonly (readonly [string, string])[];
}

function collectionsOf(suffix: string, count: number): Contents[] {
  const numbers = Array.from({ length: count }, (_, n) => n + 1);
  /** The seventh element needs an overflow page. */
  const item = (n: number): string => (n === 7 ? 'long'.repeat(40) : `e${n}`);
  const items = numbers.map(item).join(' ');
  const all = (text: (n: number) => string): string => numbers.map(text).join(' ');
  return [
    {
      writes: numbers.map((n) => `HSET hash${suffix} ${item(n)} v${n}`),
      reads: [[`HMGET hash${suffix} ${items}`, all((n) => `v${n}`)]],
    },
    { writes: numbers.map((n) => `RPUSH list${suffix} ${item(n)}`), reads: [[`LRANGE list${suffix} 0 -1`, items]] },
    {
      writes: numbers.map((n) => `SADD set${suffix} ${item(n)}`),
      reads: [[`SMISMEMBER set${suffix} ${items} absent`, `${all(() => '1')} 0`]],
    },
    {
      writes: numbers.map((n) => `ZADD zset${suffix} ${n}.5 ${item(n)}`),
      reads: [
        [`ZRANGE zset${suffix} 0 -1`, items],
        [`ZMSCORE zset${suffix} ${items}`, all((n) => `${n}.5`)],
      ],
    },
    {
      writes: numbers.map((n) => `XADD stream${suffix} ${n}-1 f ${item(n)}`),
      reads: [[`XRANGE stream${suffix} - +`, all((n) => `${n}-1 f ${item(n)}`)]],
    },
  ];
}

export const FIXTURE_COLLECTIONS: readonly Contents[] = [...collectionsOf('-small', 2), ...collectionsOf('-paged', 16)];

export const FIXTURE_PAGED_STRINGS: readonly Contents[] = [
  {
    writes: [
      `SET text ${'abc'.repeat(100)}`,
      'APPEND text def',
      'SETRANGE text 62 first',
      'SETRANGE text 63 patch',
      'PEXPIREAT text 4000000000000',
      'APPEND text ghi',
    ],
    reads: [
      ['GET text', `${'abc'.repeat(20)}abfpatchc${'abc'.repeat(77)}defghi`],
      ['PEXPIRETIME text', '4000000000000'],
    ],
  },
  {
    writes: ['SETBIT bits 80000 1', 'SETBIT bits 40000 1', 'SETBIT bits 39990 1', 'SETBIT bits 7 1'],
    reads: [
      ['STRLEN bits', '10001'],
      ['BITCOUNT bits', '4'],
      ['BITPOS bits 1 1', '39990'],
    ],
  },
];

export const FIXTURE_JSON_DOCUMENTS: readonly Contents[] = [
  {
    writes: ['JSON.SET small $ {"2":1.0,"1":[]}', 'JSON.ARRAPPEND small $.1 null'],
    reads: [['JSON.GET small', '{"2":1.0,"1":[null]}']],
  },
  {
    writes: [`JSON.SET paged $ ["${'abc'.repeat(100)}"]`, 'PEXPIREAT paged 4000000000000'],
    reads: [
      ['JSON.STRLEN paged [0]', '300'],
      ['PEXPIRETIME paged', '4000000000000'],
    ],
  },
];
