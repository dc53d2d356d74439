/** Tables of text: columns as wide as they must be, numbers to the right. Nothing stands behind the last column. */

/** A number, or a text marked by `figure`, aligns its column to the right. `undefined` is shown as a dash. */
export type Cell = string | number | { readonly figure: string } | undefined;

/** Cells by the titles of their columns. All rows of a table have the same titles. */
export type TableRow = Readonly<Record<string, Cell>>;

export function figure(text: string): Cell {
  return { figure: text };
}

export function sizeCell(bytes: number | undefined): Cell {
  return bytes === undefined ? undefined : figure(sizeText(bytes));
}

/** Empty when there are no rows. */
export function renderTable(rows: readonly TableRow[]): string {
  const columns = Object.keys(rows[0] ?? {}).map((title) => {
    const cells = [title, ...rows.map((row) => row[title] ?? '-')];
    const texts = cells.map((cell) => (typeof cell === 'object' ? cell.figure : String(cell)));
    const width = texts.reduce((widest, { length }) => Math.max(widest, length), 0);
    const isText = cells.every((cell) => typeof cell === 'string');
    return texts.map((text) => (isText ? text.padEnd(width) : text.padStart(width)));
  });
  const lines = (columns[0] ?? []).map((_, at) => columns.map((column) => column[at]).join('  '));
  return lines.map((line) => `${line.trimEnd()}\n`).join('');
}

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** Bytes with their unit, three digits or so. */
export function sizeText(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < UNITS.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${unit === 0 || value >= 100 ? value.toFixed(0) : value.toFixed(1)} ${UNITS[unit] as string}`;
}

/** "1 table", "2 tables", "no tables". */
export function countText(count: number, name: string): string {
  return `${count === 0 ? 'no' : count.toLocaleString('en')} ${name}${count === 1 ? '' : 's'}`;
}
