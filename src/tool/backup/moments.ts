/** The value of `vedette restore --until`. */
import { InvalidArgumentError } from 'commander';

const DATE_AND_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?) ?(Z|[+-]\d\d:?\d\d)?$/;

/** Parses a date with a time, which is local without a zone, or Unix time in seconds or milliseconds. */
export function parseMoment(text: string): number {
  if (/^\d{10}(\.\d{1,9})?$/.test(text)) return Math.round(Number(text) * 1000);
  if (/^\d{13}$/.test(text)) return Number(text);
  const [, date = '', time = '', zone = ''] = DATE_AND_TIME.exec(text) ?? [];
  const timeMs = Date.parse(`${date}T${time}${zone}`);
  // The parser takes 31 April for 1 May.
  if (Number.isNaN(timeMs) || !new Date(date).toISOString().startsWith(date))
    throw new InvalidArgumentError('It must be a time such as 2031-05-17T14:30:00Z, or Unix time.');
  return timeMs;
}
