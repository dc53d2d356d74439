/** Size limits of the handshake and its fields. */

export const FRAME_LIMITS = {
  /** Maximum size of a handshake. No larger frame is accepted until the handshake is complete. */
  helloBytes: 2048,
  nameBytes: 64,
  features: 32,
  featureBytes: 32,
} as const;

/** Whether the text is 1 to `maxBytes` printable ASCII characters without spaces. */
export function isPrintableName(text: string, maxBytes: number): boolean {
  return text.length <= maxBytes && /^[!-~]+$/.test(text);
}
