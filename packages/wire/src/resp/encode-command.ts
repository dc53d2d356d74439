/** Encodes a client command as a RESP array of bulk strings. Each argument is copied once, into a single array. */
import { asciiBytes, copyBytes } from '@torc/base/bytes';

/** Encodes a command as a RESP array. String arguments must be ASCII, so pass keys and values as bytes. */
export function encodeRespCommand(args: readonly (string | Uint8Array)[]): Uint8Array {
  const parts = args.map((arg) => (typeof arg === 'string' ? asciiBytes(arg) : arg));
  const heads = [asciiBytes(`*${parts.length}\r\n`), ...parts.map((part) => asciiBytes(`$${part.length}\r\n`))];
  const size = [...heads, ...parts].reduce((sum, { length }) => sum + length, 2 * parts.length);
  const bytes = new Uint8Array(size);
  let at = 0;
  const put = (from: Uint8Array): void => {
    copyBytes(from, 0, from.length, bytes, at);
    at += from.length;
  };
  put(heads[0] as Uint8Array);
  for (const [index, part] of parts.entries()) {
    put(heads[index + 1] as Uint8Array);
    put(part);
    bytes[at] = 0x0d;
    bytes[at + 1] = 0x0a;
    at += 2;
  }
  return bytes;
}
