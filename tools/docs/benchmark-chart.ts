/** Draws the chart of the benchmarks page from its table of throughput, so the figures have one source. */

export const BENCHMARKS_PAGE = 'docs/reference/benchmarks.md';
export const BENCHMARKS_CHART = 'docs/reference/benchmarks.svg';

interface Bar {
  readonly label: string;
  readonly ratio: number;
}

/** The first heading of the table, and the heading of its ratios. */
const TABLE = 'Throughput';
const COLUMN = 'Torc / Redis';

const WIDTH = 640;
const LABEL_WIDTH = 220;
const MAX_BAR_WIDTH = 360;
const TOP = 44;
const ROW_HEIGHT = 28;

export function benchmarkChart(page: string): string {
  const bars = barsOf(page);
  const scale = MAX_BAR_WIDTH / Math.max(1, ...bars.map(({ ratio }) => ratio));
  const bottom = TOP + bars.length * ROW_HEIGHT;
  const redisX = Math.round(LABEL_WIDTH + scale);
  const height = bottom + 28;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" font-family="sans-serif" font-size="13">`,
    `<rect width="${WIDTH}" height="${height}" fill="#fff"/>`,
    '<text x="12" y="24" font-weight="bold">Throughput of Torc / Redis at the same durability</text>',
    ...bars.flatMap((bar, row) => drawBar(bar, TOP + row * ROW_HEIGHT, scale)),
    `<path d="M${redisX} ${TOP - 6}V${bottom}" stroke="#222" stroke-dasharray="4 3"/>`,
    `<text x="${redisX}" y="${bottom + 16}" text-anchor="middle">Redis = 1</text>`,
    '</svg>\n',
  ].join('\n');
}

function drawBar({ label, ratio }: Bar, y: number, scale: number): string[] {
  const width = Math.round(ratio * scale);
  return [
    `<text x="${LABEL_WIDTH - 10}" y="${y + 15}" text-anchor="end">${label}</text>`,
    `<rect x="${LABEL_WIDTH}" y="${y}" width="${width}" height="20" fill="${ratio < 1 ? '#d98a2b' : '#3b78b5'}"/>`,
    `<text x="${LABEL_WIDTH + width + 6}" y="${y + 15}">${ratio.toFixed(2)}</text>`,
  ];
}

function barsOf(page: string): Bar[] {
  const lines = page.split('\n');
  const start = lines.findIndex((line) => line.startsWith(`| ${TABLE} |`));
  if (start < 0) throw new Error(`${BENCHMARKS_PAGE} has no table "${TABLE}"`);
  const [heading = [], , ...rows] = lines.slice(start, lines.indexOf('', start)).map(cellsOf);
  return rows.map((cells) => {
    const cell = cells[heading.indexOf(COLUMN)];
    if (!(Number(cell) > 0)) throw new Error(`${BENCHMARKS_PAGE}: "${cell}" is not a ratio`);
    return { label: cells[0] ?? '', ratio: Number(cell) };
  });
}

function cellsOf(row: string): string[] {
  return row
    .split('|')
    .slice(1, -1)
    .map((cell) => cell.trim());
}
