/** Conversions between the strings of tests and the bytes of the package. */
import { minify } from '../src/minify.ts';
import { parsePath } from '../src/path.ts';
import { select } from '../src/select.ts';
import { finish } from '../src/steps.ts';
import { JsonText } from '../src/text.ts';

export const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);
export const stringOf = (bytes: Uint8Array): string => new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
export const textOf = (json: string): JsonText => new JsonText(finish(minify(bytesOf(json))).bytes);
export const minified = (json: string): string => stringOf(textOf(json).bytes);

/** The matches of a path, as a JSON array. */
export function selected(json: string, path: string): string {
  const text = textOf(json);
  const spans = finish(select(text, parsePath(bytesOf(path)).steps));
  return `[${spans.map((span) => stringOf(text.bytesOf(span))).join(',')}]`;
}
