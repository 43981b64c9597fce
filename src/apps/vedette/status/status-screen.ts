/** Prints the model of a topology in 80 columns. In a large topology it leaves out the groups that need no attention. */
import { counted, formatBytes } from '../../../base/text/format.js';
import { slotCountIn } from '../../../client/cluster-nodes.js';
import {
  describeFact,
  forecastsOf,
  headlineOf,
  leadCauseOf,
  paragraphsOf,
  shownMigration,
  type Paragraph,
} from '../../../operations/monitoring/status-headline.js';
import { backupText } from '../../../operations/monitoring/model/backup-status.js';
import {
  shardTitle,
  type GroupStatus,
  type ManagedMemberStatus,
  type Status,
} from '../../../operations/monitoring/model/status.js';
import type { OutputPrinter } from '../output-printer.js';
import { COLUMNS, wrap } from '../text-layout.js';
import { ADDRESS, LAG, printMembers, ROLE, STATE, VERSION, type Column } from './member-table.js';
import { consistencyText } from '../../../operations/monitoring/model/consistency-check-results.js';

const LABELS = {
  healthy: 'HEALTHY',
  'at-risk': 'AT RISK',
  down: 'DOWN',
  warning: 'HEALTHY with a warning',
  advice: 'advice',
  migrating: 'MIGRATING',
} as const;
/** With more groups, healthy ones are only counted. */
const MAX_GROUPS = 6;
const MAX_COMMANDS = 3;
const MAX_FILES = 5;
const COMMAND_INDENT = '  $ ';

/** @param showsAll also each server and sentinel, each verdict and each step */
export function printStatus(
  screen: OutputPrinter,
  status: Status,
  utcOffsetMs: number,
  showsAll: boolean,
): void {
  const isLarge = !showsAll && status.groups.length > MAX_GROUPS;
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
  const maxMembers = showsAll ? Infinity : 3;
  printHeadline(screen, status, utcOffsetMs, maxMembers);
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
  // Unhealthy verdicts are omitted by default, because the causes already explain them.
  const forecast = groups.filter(({ verdict }) => showsAll || verdict.health === 'healthy');
  const { own, shared } = forecastsOf(forecast);
  const remarks = [
    ...forecast.map((group, index) => verdictOf(screen, status, group, own[index])),
    ...shared,
  ];
  const hidden = status.groups.length - groups.length;
  if (hidden > 0)
    remarks.push(`A failover would work for ${counted(hidden, 'more master')}. --all shows them.`);
  if (status.exposure !== undefined)
    remarks.push(`${screen.colors.bold('Exposure:')} ${status.exposure} --harden shows how to reduce it.`);
  if (status.backup !== undefined)
    remarks.push(`${screen.colors.bold('Backup:')} ${backupText(status.backup)}`);
  const consistency = consistencyText(status);
  if (consistency !== null) remarks.push(`${screen.colors.bold('Consistency:')} ${consistency}`);
  if (remarks.length > 0) screen.line();
  for (const remark of remarks) screen.line(wrap(remark, 2, 0));
  const paragraphs = paragraphsOf(status, utcOffsetMs, maxMembers);
  if (paragraphs.length > 0) screen.line();
  for (const paragraph of paragraphs)
    printCause(
      screen,
      paragraph,
      shownMigration(status) ? 'advice' : paragraph.cause.severity,
      showsAll,
      status.timeMs,
    );
  printRescuedFiles(screen, status.rescuedFiles, showsAll);
}

function printRescuedFiles(screen: OutputPrinter, files: Status['rescuedFiles'], showsAll: boolean): void {
  if (files.length === 0) return;
  const { bold, dim } = screen.colors;
  const advice = [
    files.some(({ command }) => command !== null) &&
      "A restore adds a file's missing keys, and --pipe repeats its writes, so inspect the file first.",
    files.some(({ inspectCommand }) => inspectCommand) &&
      'No server can be sent an AOF or a part of one, so its command only shows the data.',
    "Run each command on the file's machine.",
  ];
  screen.line();
  screen.line(wrap(`${bold('Rescued files:')} ${advice.filter(Boolean).join(' ')}`, 2, 0));
  const shown = showsAll ? files : files.slice(0, MAX_FILES);
  for (const { server, path, reason, sizeBytes, command, inspectCommand } of shown) {
    screen.line(`  ${wrap(`${server}: ${path} (${reason}, ${formatBytes(sizeBytes)}).`, 4, 2)}`);
    const next = command ?? inspectCommand;
    if (next !== undefined) screen.line(dim(withLineContinuations(next)));
  }
  if (shown.length < files.length)
    screen.indented(`and ${files.length - shown.length} more; --all shows them`, 4);
}

export function printHeadline(
  screen: OutputPrinter,
  status: Status,
  utcOffsetMs: number,
  maxMembers?: number,
): void {
  const [first, ...rest] = headlineOf(status, utcOffsetMs, maxMembers);
  const isWarning = status.health === 'healthy' && leadCauseOf(status) !== undefined;
  const word = shownMigration(status) ? 'migrating' : isWarning ? 'warning' : status.health;
  screen.line(wrap(`${screen.colors.bold(label(screen, word))} ${first}`, 2, 0));
  for (const sentence of rest) screen.line(`  ${wrap(sentence, 2)}`);
}

export function groupColumn({ mode, served, groups }: Status): Column {
  const isSharded = served?.some(({ machine }) => machine !== undefined) === true;
  return {
    title: isSharded ? 'SHARD' : mode === 'cluster' ? 'SLOTS' : 'NAME',
    cell: ({ group }) => (mode === 'standalone' ? '' : labelOf(group, groups)),
  };
}

/** A master with several ranges of slots gets their size, because a column has no room for them. */
function labelOf(group: string | null, groups: Status['groups']): string {
  const slots = groups.find(({ name }) => name === group)?.slots ?? [];
  return slots.length > 1 ? counted(slotCountIn({ slots }), 'slot') : (group ?? '');
}

function printServedMembers(
  screen: OutputPrinter,
  status: Status,
  members: readonly ManagedMemberStatus[],
): void {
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

/** The slots of a member's server: their count for a named shard, and otherwise their range. */
function slotsOf({ group, machine }: ManagedMemberStatus, { mode, groups }: Status): string {
  if (mode !== 'cluster' || group === null) return '';
  return machine === undefined
    ? labelOf(group, groups)
    : String(groups.find(({ name }) => name === group)?.slotCount ?? 0);
}

function label({ colors }: OutputPrinter, severity: keyof typeof LABELS): string {
  const color = {
    healthy: colors.green,
    'at-risk': colors.yellow,
    down: colors.red,
    warning: colors.yellow,
    advice: colors.cyan,
    migrating: colors.cyan,
  }[severity];
  return color(`${LABELS[severity]}:`);
}

function verdictOf(
  { colors }: OutputPrinter,
  { mode, served }: Status,
  group: GroupStatus,
  forecast: string,
): string {
  const { name } = group;
  if (mode === 'cluster') return `${colors.bold(`${shardTitle(group)}:`)} ${forecast}`;
  return served === undefined ? `${colors.bold(`${name}:`)} ${forecast}` : forecast;
}

function printCause(
  screen: OutputPrinter,
  paragraph: Paragraph,
  severity: keyof typeof LABELS,
  showsAll: boolean,
  nowMs: number,
): void {
  const { cause, title, text, commands } = paragraph;
  const { bold, dim } = screen.colors;
  const start = title === null ? bold('Details:') : `${label(screen, severity)} ${bold(title)}.`;
  screen.line(wrap(`${start} ${text}`.trimEnd(), 2, 0));
  const shown = showsAll ? commands : commands.slice(0, MAX_COMMANDS);
  for (const command of shown) screen.line(dim(withLineContinuations(command)));
  if (shown.length < commands.length)
    screen.indented(`and ${commands.length - shown.length} more; --all shows them`, 4);
  for (const fact of showsAll ? cause.evidence : [])
    screen.line(dim(`  ${wrap(describeFact(fact, nowMs), 4, 2)}`));
}

/** Breaks a long command between its arguments. */
function withLineContinuations(command: string): string {
  const lines = [COMMAND_INDENT.trimEnd()];
  for (const word of command.match(/(?:'[^']*'|\\.|[^ '])+/g) ?? []) {
    const fits = lines.at(-1)!.length + ` ${word} \\`.length <= COLUMNS;
    if (fits || lines.join() === COMMAND_INDENT.trimEnd()) lines[lines.length - 1] += ` ${word}`;
    else lines.push(`      ${word}`);
  }
  return lines.join(' \\\n');
}
