/**
 * The timestamp of a log line: `dd Mon yyyy HH:MM:SS.mmm`, or another form by `log-timestamp-format`.
 *
 * Computed with the proleptic Gregorian calendar. The platform provides the offset of local time.
 */
import { DAY_MS } from '../platform/units.js';

export type TimestampFormat = 'legacy' | 'iso8601' | 'milliseconds';

const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'] as const;

const DAYS_PER_ERA = 146_097;
const DAYS_FROM_MARCH_0000_TO_1970 = 719_468;

/**
 * @param epochMs wall-clock time since the Unix epoch
 * @param utcOffsetMs local time minus UTC
 */
export function formatTimestamp(
  epochMs: number,
  utcOffsetMs: number,
  format: TimestampFormat = 'legacy',
): string {
  if (format === 'milliseconds') return String(Math.floor(epochMs));
  const localMs = Math.floor(epochMs + utcOffsetMs);
  const days = Math.floor(localMs / DAY_MS);
  const msOfDay = localMs - days * DAY_MS;
  const hours = Math.floor(msOfDay / 3_600_000);
  const minutes = Math.floor(msOfDay / 60_000) % 60;
  const seconds = Math.floor(msOfDay / 1000) % 60;
  const time = `${twoDigits(hours)}:${twoDigits(minutes)}:${twoDigits(seconds)}`;
  const exactTime = `${time}.${String(msOfDay % 1000).padStart(3, '0')}`;
  const { year, month, day } = dateOf(days);
  if (format === 'legacy') return `${twoDigits(day)} ${MONTHS[month]} ${year} ${exactTime}`;
  return `${year}-${twoDigits(month + 1)}-${twoDigits(day)}T${exactTime}${formatOffset(utcOffsetMs)}`;
}

function formatOffset(utcOffsetMs: number): string {
  const minutes = Math.round(Math.abs(utcOffsetMs) / 60_000);
  return `${utcOffsetMs < 0 ? '-' : '+'}${twoDigits(Math.floor(minutes / 60))}:${twoDigits(minutes % 60)}`;
}

/** Converts a day number to a date. The year starts in March, so that the leap day is its last day. */
function dateOf(daysSince1970: number): { year: number; month: number; day: number } {
  const days = daysSince1970 + DAYS_FROM_MARCH_0000_TO_1970;
  const era = Math.floor(days / DAYS_PER_ERA);
  const dayOfEra = days - era * DAYS_PER_ERA;
  const yearOfEra = Math.floor(
    (dayOfEra -
      Math.floor(dayOfEra / 1460) +
      Math.floor(dayOfEra / 36_524) -
      Math.floor(dayOfEra / (DAYS_PER_ERA - 1))) /
      365,
  );
  const dayOfYear = dayOfEra - (365 * yearOfEra + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100));
  const monthFromMarch = Math.floor((5 * dayOfYear + 2) / 153);
  const day = dayOfYear - Math.floor((153 * monthFromMarch + 2) / 5) + 1;
  const month = (monthFromMarch + 2) % 12;
  const year = yearOfEra + era * 400 + (month < 2 ? 1 : 0);
  return { year, month, day };
}

function twoDigits(value: number): string {
  return value < 10 ? `0${value}` : String(value);
}
