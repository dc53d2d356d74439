/** Draws line charts side by side, with the number of nodes on a logarithmic x axis. */

export interface Chart {
  readonly title: string;
  /** Maps each curve's name to its values, one per ring size. */
  readonly curves: Readonly<Record<string, readonly number[]>>;
}

const WIDTH = 300;
const HEIGHT = 250;
const PLOT = { left: 40, right: 280, top: 56, bottom: 206 };
const COLOURS = ['#0b6bcb', '#c2410c'];
const GRID_LINES = 4;

export function curvesSvg(sizes: readonly number[], charts: readonly Chart[]): string {
  const width = WIDTH * charts.length;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${HEIGHT}" font-family="sans-serif" font-size="11">`,
    `<rect width="${width}" height="${HEIGHT}" fill="#fff"/>`,
    ...charts.flatMap((chart, at) => [`<g transform="translate(${at * WIDTH})">`, ...chartLines(sizes, chart), '</g>']),
    '</svg>\n',
  ].join('\n');
}

function chartLines(sizes: readonly number[], { title, curves }: Chart): string[] {
  const { left, right, top, bottom } = PLOT;
  const [min, max] = [Math.log(Math.min(...sizes)), Math.log(Math.max(...sizes))];
  const step = Math.ceil(Math.max(1, ...Object.values(curves).flat()) / GRID_LINES);
  const x = (size: number): number => Math.round(left + ((right - left) * (Math.log(size) - min)) / (max - min || 1));
  const y = (value: number): number => Math.round(bottom - ((bottom - top) * value) / (step * GRID_LINES));
  const grid = Array.from({ length: GRID_LINES + 1 }, (_, line) => line * step).flatMap((value) => [
    `<path d="M${left} ${y(value)}H${right}" stroke="#ddd"/>`,
    `<text x="${left - 8}" y="${y(value) + 4}" text-anchor="end">${value}</text>`,
  ]);
  const drawn = Object.entries(curves).flatMap(([name, values], at) => {
    const colour = COLOURS[at % COLOURS.length] as string;
    const points = sizes.map((size, index) => [x(size), y(values[index] ?? 0)] as const);
    return [
      `<text x="${left + 90 * at}" y="40" fill="${colour}">${name}</text>`,
      `<polyline points="${points.join(' ')}" fill="none" stroke="${colour}" stroke-width="2"/>`,
      ...points.map(([cx, cy]) => `<circle cx="${cx}" cy="${cy}" r="3" fill="${colour}"/>`),
    ];
  });
  return [
    `<text x="${left}" y="22" font-size="13" font-weight="bold">${title}</text>`,
    ...grid,
    ...sizes.map((size) => `<text x="${x(size)}" y="${bottom + 16}" text-anchor="middle">${size}</text>`),
    `<text x="${(left + right) / 2}" y="${bottom + 34}" text-anchor="middle">nodes</text>`,
    ...drawn,
  ];
}
