/** Draws the chart of the benchmarks page from its table on the sharded ring, so the figures have one source. */

export const BENCHMARKS_PAGE = 'docs/reference/benchmarks.md';
export const BENCHMARKS_CHART = 'docs/reference/benchmarks.svg';

interface Bar {
  readonly label: string;
  readonly ratio: number;
}

const WIDTH = 640;
const LABEL_WIDTH = 150;
const MAX_BAR_WIDTH = 430;
const TOP = 44;
const ROW_HEIGHT = 28;

export function benchmarkChart(page: string): string {
  const bars = ['SET', 'GET'].flatMap((command) => barsOf(page, command));
  const scale = MAX_BAR_WIDTH / Math.max(1, ...bars.map(({ ratio }) => ratio));
  const bottom = TOP + bars.length * ROW_HEIGHT;
  const redisX = Math.round(LABEL_WIDTH + scale);
  const height = bottom + 28;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" font-family="sans-serif" font-size="13">`,
    `<rect width="${WIDTH}" height="${height}" fill="#fff"/>`,
    '<text x="12" y="24" font-weight="bold">Throughput of a sharded ring of three / Redis with two replicas</text>',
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

function barsOf(page: string, command: string): Bar[] {
  const depths = cellsOf(page, 'Pipeline depth');
  return cellsOf(page, `${command} throughput, Torc / Redis`).map((cell, column) => {
    const ratio = Number(cell);
    if (!(ratio > 0)) throw new Error(`${BENCHMARKS_PAGE}: "${cell}" is not a ratio`);
    return { label: `${command}, pipeline ${depths[column]}`, ratio };
  });
}

/** The cells that follow `heading` in the first table row that starts with it. */
function cellsOf(page: string, heading: string): string[] {
  const row = page.split('\n').find((line) => line.startsWith(`| ${heading} |`));
  if (row === undefined) throw new Error(`${BENCHMARKS_PAGE} has no row "${heading}"`);
  return row
    .split('|')
    .slice(2, -1)
    .map((cell) => cell.trim());
}
