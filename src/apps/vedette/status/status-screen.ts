/** Prints the model of a topology in 80 columns. In a large topology it leaves out the groups that need no attention. */
import { counted, formatBytes, joinedSentences } from '../../../operations/monitoring/format.js';
import { headlineOf, shownMigration, titleOf } from '../../../operations/monitoring/headline.js';
import { backupText } from '../../../operations/monitoring/model/backup.js';
import {
  shardTitle,
  type Cause,
  type GroupStatus,
  type ServedMemberStatus,
  type Status,
} from '../../../operations/monitoring/model/status.js';
import type { Screen } from '../screen.js';
import { COLUMNS, wrap } from '../wrap.js';
import { ADDRESS, LAG, printMembers, ROLE, STATE, VERSION, type Column } from './member-table.js';
import { consistencyText } from '../../../operations/monitoring/model/consistency.js';

const LABELS = {
  healthy: 'HEALTHY',
  'at-risk': 'AT RISK',
  down: 'DOWN',
  advice: 'advice',
  migrating: 'MIGRATING',
} as const;
/** With more groups, healthy ones are only counted. */
const MOST_GROUPS = 6;
const MOST_STEPS = 3;
const COMMAND_INDENT = '  $ ';

/** @param showsAll also each server and sentinel, each verdict and each step */
export function printStatus(screen: Screen, status: Status, utcOffsetMs: number, showsAll: boolean): void {
  const isLarge = !showsAll && status.groups.length > MOST_GROUPS;
  const noticed = [
    ...status.members.filter(({ state, disagreement }) => state !== 'up' || disagreement !== null),
    ...(status.served ?? []).filter(({ state }) => state !== 'up'),
  ];
  const groups = status.groups.filter(
    ({ name, verdict }, index) =>
      !isLarge || index === 0 || verdict.health !== 'healthy' || noticed.some(({ group }) => group === name),
  );
  const isShown = ({ group }: { readonly group: string | null }): boolean =>
    !status.groups.some(({ name }) => name === group) || groups.some(({ name }) => name === group);
  printHeadline(screen, status, utcOffsetMs);
  if (status.served !== undefined) {
    screen.line();
    printServedMembers(screen, status, status.served.filter(isShown));
  }
  if ((status.served === undefined || showsAll) && status.members.length > 0) {
    screen.line();
    const processes = status.members.filter(({ role }) => status.served === undefined || role !== 'sentinel');
    printMembers(screen, processes.filter(isShown), [
      ADDRESS,
      ROLE,
      STATE,
      LAG,
      VERSION,
      groupColumn(status),
    ]);
  }
  // The causes tell why a verdict is not healthy.
  const remarks = groups
    .filter(({ verdict }) => showsAll || verdict.health === 'healthy')
    .map((group) => verdictOf(screen, status, group));
  const hidden = status.groups.length - groups.length;
  if (hidden > 0)
    remarks.push(`A failover would work for ${counted(hidden, 'more master')}. --all shows them.`);
  if (status.backup !== undefined)
    remarks.push(`${screen.colors.bold('Backup:')} ${backupText(status.backup)}`);
  const consistency = consistencyText(status);
  if (consistency !== null) remarks.push(`${screen.colors.bold('Consistency:')} ${consistency}`);
  if (remarks.length > 0) screen.line();
  for (const remark of remarks) screen.line(wrap(remark, 2, 0));
  if (status.causes.length > 0) screen.line();
  for (const cause of status.causes) {
    const title = titleOf(cause, status.timeMs, utcOffsetMs, showsAll ? Infinity : 3);
    printCause(screen, shownMigration(status) ? { ...cause, severity: 'advice' } : cause, title, showsAll);
  }
}

export function printHeadline(screen: Screen, status: Status, utcOffsetMs: number): void {
  const [first, ...rest] = headlineOf(status, utcOffsetMs);
  screen.line(
    wrap(
      `${screen.colors.bold(label(screen, shownMigration(status) ? 'migrating' : status.health))} ${first}`,
      2,
      0,
    ),
  );
  for (const sentence of rest) screen.line(`  ${wrap(sentence, 2)}`);
}

export function printSummary(screen: Screen, { health, summary }: Status): void {
  screen.line(wrap(`${screen.colors.bold(label(screen, health))} ${summary}`, 2, 0));
}

export function groupColumn({ mode, served }: Status): Column {
  const isSharded = served?.some(({ machine }) => machine !== undefined) === true;
  return {
    title: isSharded ? 'SHARD' : mode === 'cluster' ? 'SLOTS' : 'NAME',
    cell: ({ group }) => group ?? '',
  };
}

function printServedMembers(screen: Screen, status: Status, members: readonly ServedMemberStatus[]): void {
  printMembers(screen, members, [
    { title: 'MEMBER', cell: ({ name }) => name },
    { title: 'ROLE', cell: ({ role }) => role ?? '' },
    {
      title: 'STATE',
      cell: ({ state, parts }) =>
        parts.length === 0 || state === 'hanging' ? state : `server ${parts[0].state}`,
    },
    { title: 'SLOTS', cell: (member) => slotsOf(member, status) },
    { title: 'LAG', cell: ({ lagBytes }) => (lagBytes === null ? '' : formatBytes(lagBytes)) },
    { title: 'VERSION', cell: ({ version }) => version ?? '' },
  ]);
}

/** Their number for the server of a named shard, and otherwise their range. */
function slotsOf({ group, machine }: ServedMemberStatus, { mode, groups }: Status): string {
  if (mode !== 'cluster' || group === null) return '';
  return machine === undefined ? group : String(groups.find(({ name }) => name === group)?.slotCount ?? 0);
}

function label({ colors }: Screen, severity: keyof typeof LABELS): string {
  const color = {
    healthy: colors.green,
    'at-risk': colors.yellow,
    down: colors.red,
    advice: colors.cyan,
    migrating: colors.cyan,
  }[severity];
  return color(`${LABELS[severity]}:`);
}

function verdictOf({ colors }: Screen, { mode, served }: Status, group: GroupStatus): string {
  const { name, forecast } = group;
  if (mode === 'cluster') return `${colors.bold(`${shardTitle(group)}:`)} ${forecast}`;
  return served === undefined ? `${colors.bold(`${name}:`)} ${forecast}` : forecast;
}

function printCause(screen: Screen, cause: Cause, title: string, showsAll: boolean): void {
  const { severity, reason, advice, commands } = cause;
  const most = showsAll ? Infinity : MOST_STEPS;
  const text = [
    `${label(screen, severity)} ${screen.colors.bold(title)}.`,
    joinedSentences([reason, ...advice.slice(0, most)]),
  ];
  screen.line(wrap(text.filter((part) => part !== '').join(' '), 2, 0));
  for (const command of commands.slice(0, most)) screen.line(screen.colors.dim(continued(command)));
  const more = Math.max(0, advice.length - most) + Math.max(0, commands.length - most);
  if (more > 0) screen.indented(`and ${more} more; --all shows them`, 4);
}

/** Breaks a long command between its words, in the way that a shell joins again. */
function continued(command: string): string {
  const lines = [COMMAND_INDENT.trimEnd()];
  for (const word of command.match(/(?:'[^']*'|\\.|[^ '])+/g) ?? []) {
    const fits = lines.at(-1)!.length + ` ${word} \\`.length <= COLUMNS;
    if (fits || lines.join() === COMMAND_INDENT.trimEnd()) lines[lines.length - 1] += ` ${word}`;
    else lines.push(`      ${word}`);
  }
  return lines.join(' \\\n');
}
