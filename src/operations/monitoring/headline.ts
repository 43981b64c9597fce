/** The first sentences of `vedette status` and of the page. Pure, and browsers run it too. */
import { formatTimestamp } from '../../base/log/timestamp.js';
import { listed } from './format.js';
import type { Cause, MigrationStatus, Status } from './model/status.js';

const DAY_MS = 24 * 60 * 60 * 1000;
const MOST_CAUSES = 2;

/** The migration that the headline shows in place of the health, unless something else is wrong. */
export function shownMigration({ migration, health }: Status): MigrationStatus | undefined {
  return health === 'healthy' || migration?.phase === 'replicating' ? migration : undefined;
}

/** @param utcOffsetMs the reader's local time minus UTC */
export function headlineOf(status: Status, utcOffsetMs: number): string[] {
  const { causes, health, outlook, served, summary, timeMs } = status;
  const migration = shownMigration(status);
  if (migration !== undefined) return [migration.text];
  const grave = causes.filter(
    ({ severity, isAbsence, codes }) => isAbsence || severity === health || codes.includes('overloaded'),
  );
  if (grave.length === 0) return [served === undefined ? summary : outlook];
  const titles = grave.slice(0, MOST_CAUSES).map((cause) => `${titleOf(cause, timeMs, utcOffsetMs)}.`);
  return [titles.join(' '), outlook];
}

/** `a is down since 10:30`, `A replica has no link to its master (b)`. */
export function titleOf(cause: Cause, nowMs: number, utcOffsetMs: number, mostMembers = 3): string {
  const { title, sinceMs, isAbsence, members } = cause;
  if (sinceMs !== null) return `${title} since ${timeOf(sinceMs + utcOffsetMs, nowMs + utcOffsetMs)}`;
  const isNamed = isAbsence || members.every((member) => title.split(/,? /).includes(member));
  return isNamed ? title : `${title} (${listed(members, mostMembers)})`;
}

/** `10:30`, with the date if that is not today. */
function timeOf(localMs: number, localNowMs: number): string {
  const [date, time] = formatTimestamp(localMs, 0, 'iso8601').split('T');
  const isToday = Math.floor(localMs / DAY_MS) === Math.floor(localNowMs / DAY_MS);
  return `${isToday ? '' : `${date} `}${time.slice(0, 5)}`;
}
