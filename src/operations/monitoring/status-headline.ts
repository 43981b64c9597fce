/** Composes the sentences of `vedette status` and of the dashboard, without repeating any. Pure, and browsers run it too. */
import { formatTimestamp } from '../../base/log/timestamp.js';
import { DAY_MS } from '../../base/platform/units.js';
import { enumerated, formatDuration, joinedSentences, listed, sentencesOf } from '../../base/text/format.js';
import type { Fact } from './model/facts/observed-fact.js';
import {
  groupName,
  type Cause,
  type FindingCode,
  type GroupStatus,
  type MigrationStatus,
  type OpenAccess,
  type Status,
} from './model/status.js';

/** The findings about the design of a deployment, which may be intended, and not about something that is broken. */
const DESIGN_FINDINGS: readonly FindingCode[] = [
  ...(['no-persistence', 'small-backlog', 'even-voters', 'one-host', 'shared-machine'] as const),
  'unsynced-writes',
  ...(['majority-on-one-machine', 'majority-in-one-zone', 'no-client-password', 'stalled-command'] as const),
];

const MULTI_INSTANCE_FINDINGS: readonly FindingCode[] = ['shared-host', 'open-slot'];

/** The migration that the headline shows in place of the health, unless something else is wrong. */
export function shownMigration({ migration, health }: Status): MigrationStatus | undefined {
  return health === 'healthy' ? migration : undefined;
}

/** The one cause that the headline names. If the health is `healthy`, it is a warning. */
export function leadCauseOf(status: Status): Cause | undefined {
  const { causes, health } = status;
  if (shownMigration(status) !== undefined) return undefined;
  if (health !== 'healthy') return causes.find(({ severity }) => severity === health) ?? causes.at(0);
  return causes.find(({ codes }) => codes.some((code) => !DESIGN_FINDINGS.includes(code)));
}

/** @param utcOffsetMs the reader's local time minus UTC */
export function headlineOf(status: Status, utcOffsetMs: number, maxMembers = 3): string[] {
  const { outlook, served, summary, timeMs } = status;
  const migration = shownMigration(status);
  if (migration !== undefined) return [migration.text];
  const lead = leadCauseOf(status);
  if (lead === undefined) return [served === undefined ? summary : outlook];
  return [`${titleOf(lead, timeMs, utcOffsetMs, maxMembers)}.`, outlook];
}

export interface Paragraph {
  readonly cause: Cause;
  /** The paragraph's title; null for the cause that the headline names. */
  readonly title: string | null;
  readonly text: string;
  readonly commands: readonly string[];
}

/** One paragraph for each cause, starting with the headline's. Later ones omit the sentences and commands that were already shown. */
export function paragraphsOf(status: Status, utcOffsetMs: number, maxMembers = 3): Paragraph[] {
  const lead = leadCauseOf(status);
  const shown = new Set(headlineOf(status, utcOffsetMs, maxMembers).flatMap(sentencesOf));
  const isNew = (text: string): boolean => !shown.has(text) && Boolean(shown.add(text));
  const causes = status.causes.toSorted((a, b) => Number(b === lead) - Number(a === lead));
  return causes.flatMap((cause) => {
    const title = cause === lead ? null : titleOf(cause, status.timeMs, utcOffsetMs, maxMembers);
    const isTitleNew = title !== null && isNew(`${title}.`);
    const commands = cause.commands.filter(isNew);
    const sentences = [cause.reason, ...cause.advice]
      .flatMap(sentencesOf)
      .filter((sentence) => commands.length > 0 || cause.commands.length === 0 || !sentence.endsWith(':'))
      // The reader must see that an earlier warning also holds for these commands.
      .flatMap((sentence) => (isNew(sentence) ? sentence : sentence.endsWith(':') ? 'Likewise:' : []));
    const text = joinedSentences(sentences);
    return isTitleNew || text !== '' || commands.length > 0 ? { cause, title, text, commands } : [];
  });
}

/** The forecast of each group, and then one sentence for each statement that several groups share. */
export function forecastsOf(groups: readonly GroupStatus[]): { own: string[]; shared: string[] } {
  const sentences = groups.map(({ forecast }) => sentencesOf(forecast));
  const holdersOf = (sentence: string): string[] =>
    groups.filter((_, index) => sentences[index].includes(sentence)).map(groupName);
  const repeated = [...new Set(sentences.flat())].filter((sentence) => holdersOf(sentence).length > 1);
  return {
    own: sentences.map((each) => each.filter((sentence) => !repeated.includes(sentence)).join(' ')),
    shared: repeated.map((sentence) => {
      const holders = holdersOf(sentence);
      const start = holders.length === groups.length ? 'In each case' : `For ${enumerated(holders)}`;
      const clause = sentence
        .replace('that it has', 'that the successor has')
        .replace(/^[A-Z](?=[a-z])/, (first) => first.toLowerCase());
      return `${start}, ${clause}`;
    }),
  };
}

/** Null if nothing is open. */
export function openAccessText({ sentinels, buses }: OpenAccess): string | null {
  if (sentinels.length > 0)
    return `No password protects the ${sentinels.length === 1 ? 'sentinel' : 'sentinels'} ${enumerated(sentinels)}, so anybody who can connect can redirect the clients.`;
  if (buses.length > 0)
    return `The cluster bus of ${enumerated(buses)} accepts anybody who can connect, and such a peer can take over slots.`;
  return null;
}

/** Formats a fact, such as `false: a accepts writes (OOM at a trial write, 200 ms ago)`. */
export function describeFact({ claim, value, source, observedMs }: Fact, nowMs: number): string {
  const age = observedMs === null ? '' : `, ${formatDuration(Math.max(0, nowMs - observedMs))} ago`;
  return `${value === null ? 'unknown' : value ? 'true' : 'false'}: ${claim} (${source}${age})`;
}

/** The title of a cause, such as `a is down since 10:30` or `A replica has no link to its master (b)`. */
export function titleOf(cause: Cause, nowMs: number, utcOffsetMs: number, maxMembers = 3): string {
  const { title, sinceMs, isAbsence, members } = cause;
  if (sinceMs !== null) return `${title} since ${timeOf(sinceMs + utcOffsetMs, nowMs + utcOffsetMs)}`;
  const isIndefinite = /^An? /.test(title);
  const words = isIndefinite ? [] : title.split(/,? /);
  const isNamed = isAbsence || members.every((member) => words.includes(member));
  if (isNamed) return title;
  const isForEach = members.length > 1 && isIndefinite && !MULTI_INSTANCE_FINDINGS.includes(cause.codes[0]);
  return `${title} (${isForEach ? 'each of ' : ''}${listed(members, cause.codes[0] === 'no-answer' ? Infinity : maxMembers)})`;
}

/** Formats a time as `10:30`, with the date if that is not today. */
function timeOf(localMs: number, localNowMs: number): string {
  const [date, time] = formatTimestamp(localMs, 0, 'iso8601').split('T');
  const isToday = Math.floor(localMs / DAY_MS) === Math.floor(localNowMs / DAY_MS);
  return `${isToday ? '' : `${date} `}${time.slice(0, 5)}`;
}
