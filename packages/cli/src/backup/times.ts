/** The times that `torc backup` reads and prints. */
/// <reference lib="esnext.temporal" />
import { InvalidArgumentError } from 'commander';

const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^(s|secs?|seconds?)$/, 1000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
];
const AMOUNT = /(\d{1,6}(?:\.\d{1,3})?) ?([a-z]+) ?/g;
const DATE_AND_TIME =
  /^(?:(\d{4}-\d\d-\d\d)[t ])?(\d\d?):(\d\d(?::\d\d(?:[.,]\d{1,9})?)?) ?(z|utc|[+-]\d\d(?::?\d\d)?)?$/;

const EXPECTED = 'expected a time such as "10m ago", "now", 14:30, "2027-01-09 14:30:05" or 2027-01-09T14:30:05Z.';

/** Returns ms since 1970. A time without a zone is local, and one without a date is today's. */
export function parseTime(typed: string, nowMs: number, localZone: string = Temporal.Now.timeZoneId()): number {
  const text = typed.trim().toLowerCase().replaceAll(/\s+/g, ' ');
  const timeMs =
    text === 'now' ? nowMs : text.endsWith(' ago') ? nowMs - agoMs(text) : absoluteMs(text, nowMs, localZone);
  if (timeMs > nowMs) throw new InvalidArgumentError(`that is ${timeText(timeMs)}, which is in the future.`);
  return timeMs;
}

function agoMs(text: string): number {
  let totalMs = 0;
  const rest = text.replaceAll(AMOUNT, (_, amount: string, unit: string) => {
    totalMs += Number(amount) * (UNITS.find(([names]) => names.test(unit))?.[1] ?? Number.NaN);
    return '';
  });
  if (rest !== 'ago' || Number.isNaN(totalMs)) throw new InvalidArgumentError(EXPECTED);
  return Math.round(totalMs);
}

function absoluteMs(text: string, nowMs: number, localZone: string): number {
  const [, date, hour, rest, suffix] = DATE_AND_TIME.exec(text) ?? [];
  if (hour === undefined) throw new InvalidArgumentError(EXPECTED);
  const zone = suffix === 'z' ? 'utc' : (suffix ?? localZone);
  let plain: Temporal.PlainDateTime | undefined;
  try {
    const today = Temporal.Instant.fromEpochMilliseconds(nowMs).toZonedDateTimeISO(zone).toPlainDate();
    plain = Temporal.PlainDateTime.from(`${date ?? today.toString()}T${hour.padStart(2, '0')}:${rest}`);
    return plain.toZonedDateTime(zone, { disambiguation: 'reject' }).epochMilliseconds;
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new InvalidArgumentError(
      plain === undefined
        ? EXPECTED
        : `the clocks of ${zone} skipped or repeated that time: add an offset, such as +01:00.`,
    );
  }
}

/** `parseTime` reads the result back exactly. */
export function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString();
}

/** Like `timeText`, with the age, and the local time if that differs. */
export function explainedTimeText(timeMs: number, nowMs: number): string {
  const local = Temporal.Instant.fromEpochMilliseconds(timeMs).toZonedDateTimeISO(Temporal.Now.timeZoneId());
  const clock = `${local.toPlainTime().toString({ smallestUnit: 'second' })} in ${local.timeZoneId}, `;
  return `${timeText(timeMs)} (${local.offsetNanoseconds === 0 ? '' : clock}${spanText(nowMs - timeMs)} ago)`;
}

/** Uses the two largest units, as in `3h 20m`. */
export function spanText(spanMs: number): string {
  const seconds = Math.max(0, Math.round(spanMs / 1000));
  const amounts = [seconds / 86_400, (seconds / 3600) % 24, (seconds / 60) % 60, seconds % 60].map(Math.floor);
  const first = amounts.findIndex((amount) => amount > 0);
  const parts = amounts.map((amount, index) => (amount > 0 && index <= first + 1 ? `${amount}${'dhms'[index]}` : ''));
  return parts.filter((part) => part !== '').join(' ') || '0s';
}
