/** Adds white space to canonical text, for reading. */
import { BACKSLASH, CLOSE_ARRAY, CLOSE_OBJECT, COLON, COMMA, OPEN_ARRAY, OPEN_OBJECT, QUOTE } from './characters.ts';
import type { Steps } from './steps.ts';
import type { JsonWriter } from './writer.ts';

export interface Layout {
  /** Precedes each child, and the end of a container that has children. */
  readonly newline: Uint8Array;
  /** Follows a newline, once for each level. */
  readonly indent: Uint8Array;
  /** Follows the colon of a member. */
  readonly space: Uint8Array;
}

export function* writeWithLayout(output: JsonWriter, bytes: Uint8Array, { newline, indent, space }: Layout): Steps {
  let depth = 0;
  let isInString = false;
  const startLine = (): void => {
    output.raw(newline);
    for (let level = 0; level < depth; level += 1) output.raw(indent);
  };
  for (let at = 0; at < bytes.length; at += 1) {
    const byte = bytes[at] as number;
    if (!isInString && isClosing(byte)) {
      depth -= 1;
      if (!isOpening(bytes[at - 1])) startLine();
    }
    output.u8(byte);
    if (byte === QUOTE) isInString = !isInString;
    else if (byte === BACKSLASH) output.u8(bytes[++at] as number);
    else if (!isInString) {
      if (isOpening(byte)) depth += 1;
      if (byte === COMMA || (isOpening(byte) && !isClosing(bytes[at + 1]))) startLine();
      if (byte === COLON) output.raw(space);
    }
    if (output.shouldYield()) yield;
  }
}

function isOpening(byte: number | undefined): boolean {
  return byte === OPEN_ARRAY || byte === OPEN_OBJECT;
}

function isClosing(byte: number | undefined): boolean {
  return byte === CLOSE_ARRAY || byte === CLOSE_OBJECT;
}
