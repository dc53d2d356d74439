/** The line width of documents, and wrapping to that width. */
import { proseOf } from './prose.ts';

export const PAGE_WIDTH = 120;

/** Inline code and links count as one word and are never split, because the tidy rules match them line by line. */
const WORD = /(?:`[^`]*`|\[[^\]]*\]\([^)]*\)|\S)+/g;
const INDENT = /^\s*(?:- |\d+\. )?/;
const UNWRAPPED = /^\s*(?:[|#<]|$)/;
const DOC_TAG = /^@[a-z]+\b/;

/** Whether a line exceeds the width and can be wrapped. Table rows, headings and single words cannot. */
export function isTooWide(row: string, width: number = PAGE_WIDTH): boolean {
  return row.length > width && !UNWRAPPED.test(row) && wordsOf(row).length > 1;
}

/** Rewraps each paragraph or list item, starting at its first line that is too wide. */
export function wrapPage(text: string, width: number = PAGE_WIDTH): string {
  const rows = text.split('\n');
  const prose = proseOf(text).map(({ row }) => row);
  const lines: string[] = [];
  for (let at = 0; at < rows.length;) {
    const first = at;
    const isWide = isTooWide(prose[at] ?? '', width);
    at += 1;
    if (isWide) while (continues(prose[at] ?? '')) at += 1;
    const joined = rows.slice(first, at).join('\n').replaceAll(/\n\s*/g, ' ');
    lines.push(...(isWide ? filled(joined, width) : [joined]));
  }
  return lines.join('\n');
}

function continues(row: string): boolean {
  return !UNWRAPPED.test(row) && !DOC_TAG.test(row) && INDENT.exec(row)?.[0].trim() === '';
}

function filled(paragraph: string, width: number): readonly string[] {
  const indent = INDENT.exec(paragraph)?.[0] ?? '';
  const [first, ...words] = wordsOf(paragraph);
  const lines = [indent + first];
  for (const word of words) {
    if (`${lines.at(-1)} ${word}`.length <= width) lines.push(`${lines.pop()} ${word}`);
    else lines.push(' '.repeat(indent.length) + word);
  }
  return lines;
}

function wordsOf(row: string): readonly string[] {
  return row.replace(INDENT, '').match(WORD) ?? [];
}
