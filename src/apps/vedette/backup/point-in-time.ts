/** The value of `vedette restore --until`: a time as people, logs and listings write it. */
import { InvalidArgumentError } from 'commander';
import { idIn } from '../../../operations/backup/format/object-names.js';
import { formatTimestamp } from '../../../base/log/timestamp.js';
import type { Clock } from '../../../base/platform/platform.js';

const [MINUTE_MS, HOUR_MS, DAY_MS] = [60_000, 3_600_000, 86_400_000];
const MONTHS = 'january february march april may june july august september october november december'.split(
  ' ',
);
const UNITS_MS = {
  seconds: 1000,
  secs: 1000,
  minutes: MINUTE_MS,
  mins: MINUTE_MS,
  hours: HOUR_MS,
  days: DAY_MS,
  weeks: 7 * DAY_MS,
};
/** The time of day, with `am` or `pm` and its zone. Go writes a name after the offset. */
const TIME =
  /(?<![\d+:-])(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?(?: ?([ap])m)?(?: ?(z|utc|gmt)?(?:([+-])(\d\d?)(?::?(\d\d))?(?: [a-z]{3,4}$)?)?)(?![\w:])/;
const WEEKDAY = /^(mon|tue|wed|thu|fri|sat|sun)[a-z]* /;

type LocalClock = Pick<Clock, 'nowMs' | 'utcOffsetMs'>;

/** Parses a point in time. A time without a zone is local. */
export function parsePointInTime(written: string, clock: LocalClock): number {
  const text = written.trim().toLowerCase().replace(/\s+/g, ' ');
  if (/^@?\d{10}(\.\d{1,9})?$/.test(text)) return Math.round(Number(text.replace('@', '')) * 1000);
  if (/^\d{13}$/.test(text)) return Number(text);
  const id = idIn(written) ?? idIn(`${written.replace(/(?<=T\d{6})Z$/, '.000Z')}-0`);
  if (id !== null && !Number.isNaN(id.atMs)) return id.atMs;
  const [, count, unit] = /^(\d{1,9}) ?([a-z]+) ago$/.exec(text) ?? [];
  const unitMs = Object.entries(UNITS_MS).find(
    ([name]) => unit !== undefined && unit !== 'ms' && name.startsWith(unit),
  )?.[1];
  if (unitMs !== undefined) return clock.nowMs() - Number(count) * unitMs;

  const match = TIME.exec(text) ?? refuse();
  const [
    fullMatch,
    hourText,
    minute,
    second = '0',
    fraction = '',
    half,
    utc,
    sign,
    zoneHours,
    zoneMinutes = '0',
  ] = match;
  const isInRange =
    Number(hourText) <= (half === undefined ? 23 : 12) && Number(minute) < 60 && Number(second) < 60;
  if (!isInRange || Number(zoneHours ?? 0) > 14 || Number(zoneMinutes) > 59) refuse();
  const hour = half === undefined ? Number(hourText) : (Number(hourText) % 12) + (half === 'p' ? 12 : 0);
  const ofDayMs =
    hour * HOUR_MS +
    Number(minute) * MINUTE_MS +
    Number(second) * 1000 +
    Number(fraction.padEnd(3, '0').slice(0, 3));
  const offsetMs =
    sign === undefined
      ? null
      : Number(`${sign}1`) * (Number(zoneHours) * HOUR_MS + Number(zoneMinutes) * MINUTE_MS);
  const zoneMs = offsetMs ?? (utc === undefined ? null : 0);
  const date = `${text.slice(0, match.index).replace(/(?<=\d)t$/, '')} ${text.slice(match.index + fullMatch.length)}`;
  const nowMs = clock.nowMs() + (zoneMs ?? clock.utcOffsetMs(clock.nowMs()));
  const wallMs =
    dayOf(
      date
        .replace(/,|\bat\b/g, ' ')
        .replace(/ +/g, ' ')
        .trim(),
      nowMs,
      ofDayMs,
    ) + ofDayMs;
  return zoneMs === null ? fromLocal(wallMs, clock) : wallMs - zoneMs;
}

/**
 * The day of a point in time. Without a date, it is the most recent day on which this time of day has occurred.
 * @param nowMs the current time, counted as if its zone were UTC
 */
function dayOf(date: string, nowMs: number, ofDayMs: number): number {
  const todayMs = nowMs - (nowMs % DAY_MS);
  if (date === 'today' || (date === '' && todayMs + ofDayMs <= nowMs)) return todayMs;
  if (date === 'yesterday' || date === '') return todayMs - DAY_MS;
  const text = date.replace(WEEKDAY, '');
  const { year, month, day } =
    [
      /^(?<year>\d{4})[-/](?<month>\d\d?)[-/](?<day>\d\d?)$/,
      /^(?<day>\d\d?)\.(?<month>\d\d?)\.(?<year>\d{4})$/,
      /^(?<day>\d\d?) (?<month>[a-z]{3,}) (?<year>\d{4})$/,
      /^(?<month>[a-z]{3,}) (?<day>\d\d?) (?<year>\d{4})$/,
    ]
      .map((form) => form.exec(text)?.groups)
      .find((groups) => groups !== undefined) ?? refuse();
  const monthIndex = /\d/.test(month)
    ? Number(month) - 1
    : MONTHS.findIndex((name) => name.startsWith(month));
  const dayMs = Date.UTC(Number(year), monthIndex, Number(day));
  // Refuses a day that the month lacks, because 31 April would become 1 May.
  return new Date(dayMs).getUTCMonth() === monthIndex ? dayMs : refuse();
}

/** Converts a local time. At a daylight saving change, a local time occurs twice or never. */
function fromLocal(wallMs: number, clock: LocalClock): number {
  const offsetsMs = [...new Set([wallMs - DAY_MS, wallMs + DAY_MS].map((atMs) => clock.utcOffsetMs(atMs)))];
  const valid = offsetsMs.filter((offsetMs) => clock.utcOffsetMs(wallMs - offsetMs) === offsetMs);
  if (valid.length === 1) return wallMs - valid[0];
  const choices = offsetsMs
    .map((offsetMs) => formatTimestamp(wallMs - offsetMs, offsetMs, 'iso8601'))
    .join(' or ');
  const fault = valid.length === 0 ? 'does not exist' : 'is ambiguous: it occurs twice';
  throw new InvalidArgumentError(`This local time ${fault}, because the clocks change. Write ${choices}.`);
}

function refuse(): never {
  throw new InvalidArgumentError(
    'It must be a time such as 2031-05-17T14:30:00Z, "17 May 2031 14:30:00.123 +02:00", 14:30, "10 minutes ago", or Unix time.',
  );
}
