/** Bytes as hexadecimal digits, for contexts and ids in replies, and back. */
export function hexText(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('hex');
}

/** `undefined`: the text is not an even number of hexadecimal digits. */
export function hexBytes(text: string): Uint8Array | undefined {
  return /^(?:[\da-f]{2})*$/i.test(text) ? Uint8Array.from(Buffer.from(text, 'hex')) : undefined;
}
