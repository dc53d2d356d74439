/** Formats the figures of the page. */
import { durationText, sizeText } from '@torc/base/quantity-text';

export const UNKNOWN_VALUE_TEXT = '–';

export function rateText(perSecond: number): string {
  const isSmall = perSecond > 0 && perSecond < 10;
  return perSecond.toLocaleString('en', { maximumFractionDigits: isSmall ? 1 : 0 });
}

/** Abbreviates thousands and millions, for the labels of axes. */
export function compactNumberText(value: number): string {
  return value.toLocaleString('en', { notation: 'compact', maximumSignificantDigits: 3 });
}

export function latencyText(ms: number | null): string {
  if (ms === null) return UNKNOWN_VALUE_TEXT;
  return ms < 1000 ? `${Number(ms.toPrecision(ms < 100 ? 2 : 3))} ms` : `${(ms / 1000).toFixed(1)} s`;
}

export function optionalSizeText(bytes: number | null): string {
  return bytes === null ? UNKNOWN_VALUE_TEXT : sizeText(bytes);
}

export function percentText(share: number): string {
  return `${Math.round(100 * share)} %`;
}

/** The time of day in the viewer's time zone. */
export function timeOfDayText(timeMs: number): string {
  return new Date(timeMs).toLocaleTimeString('en-GB');
}

/** `ageMs` is the time since the TTL was read. */
export function expiryText(ttlMs: number | null, ageMs: number): string {
  if (ttlMs === null) return UNKNOWN_VALUE_TEXT;
  if (ttlMs < 0) return 'never';
  return ageMs > ttlMs ? 'expired' : `in ${durationText(Math.ceil((ttlMs - ageMs) / 1000))}`;
}
