/** The URL-safe alphabet of RFC 4648, without padding, for packages that cannot use `Buffer`. */

const DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const VALUES = Int8Array.from({ length: 128 }, (_, code) => DIGITS.indexOf(String.fromCharCode(code)));

export function encodeBase64Url(bytes: Uint8Array): string {
  let text = '';
  for (let bit = 0; bit < 8 * bytes.length; bit += 6) {
    const pair = ((bytes[bit >>> 3] as number) << 8) | (bytes[(bit >>> 3) + 1] ?? 0);
    text += DIGITS[(pair >>> (10 - (bit & 7))) & 63];
  }
  return text;
}

/** Returns `undefined` if the text has any other character. */
export function decodeBase64Url(text: string): Uint8Array | undefined {
  const bytes = new Uint8Array((6 * text.length) >>> 3);
  for (let at = 0, bits = 0, count = 0, end = 0; at < text.length; at += 1) {
    const digit = VALUES[text.charCodeAt(at)] ?? -1;
    if (digit < 0) return undefined;
    bits = (bits << 6) | digit;
    count += 6;
    if (count >= 8) bytes[end++] = bits >>> (count -= 8);
  }
  return bytes;
}
