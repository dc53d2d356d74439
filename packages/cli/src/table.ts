/** Renders text tables with columns sized to fit, right-aligned numbers, and no trailing spaces. */
import { countWithNounText, sizeText } from '@torc/base/quantity-text';

export { countWithNounText, sizeText };

/** A number, or a text marked by `numericCell`, aligns its column to the right. `undefined` is shown as a dash. */
export type Cell = string | number | { readonly numericCell: string } | undefined;

/** Maps column titles to cells. All rows of a table have the same titles. */
export type TableRow = Readonly<Record<string, Cell>>;

export function numericCell(text: string): Cell {
  return { numericCell: text };
}

export function sizeCell(bytes: number | undefined): Cell {
  return bytes === undefined ? undefined : numericCell(sizeText(bytes));
}

/** Returns an empty string if there are no rows. */
export function renderTable(rows: readonly TableRow[]): string {
  const columns = Object.keys(rows[0] ?? {}).map((title) => {
    const cells = [title, ...rows.map((row) => row[title] ?? '-')];
    const texts = cells.map((cell) => (typeof cell === 'object' ? cell.numericCell : String(cell)));
    const width = texts.reduce((widest, { length }) => Math.max(widest, length), 0);
    const isText = cells.every((cell) => typeof cell === 'string');
    return texts.map((text) => (isText ? text.padEnd(width) : text.padStart(width)));
  });
  const lines = (columns[0] ?? []).map((_, at) => columns.map((column) => column[at]).join('  '));
  return lines.map((line) => `${line.trimEnd()}\n`).join('');
}
