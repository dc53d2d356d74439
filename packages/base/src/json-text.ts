/** JSON for texts from outside, such as file names, which may contain any character. */

/** Like `JSON.stringify`, but the result is ASCII, as a verbatim reply requires. */
export function asciiJsonOf(value: object): string {
  return JSON.stringify(value).replaceAll(/[\u0080-\uffff]/g, escapeCodeUnits);
}

/** Quotes a text for a terminal. `JSON.stringify` alone escapes only the control characters of ASCII. */
export function quotedText(text: string): string {
  return JSON.stringify(text).replaceAll(/[\p{Cc}\p{Cf}]/gu, escapeCodeUnits);
}

function escapeCodeUnits(text: string): string {
  return text.replaceAll(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
