/** Prints the model of a topology in 80 columns. In a large topology it leaves out the groups that need no attention. */
import { counted, listed } from '../../monitoring/format.js';
import { backupText } from '../../monitoring/model/backup.js';
import type { Finding, GroupStatus, Health, Status } from '../../monitoring/model/status.js';
import type { Screen } from '../screen.js';
import { COLUMNS, wrap } from '../wrap.js';
import { ADDRESS, LAG, printMembers, ROLE, STATE, VERSION, type Column } from './member-table.js';

const LABELS = { healthy: 'HEALTHY', 'at-risk': 'AT RISK', down: 'DOWN', advice: 'advice' } as const;
/** With more groups, healthy ones are only counted. */
const MOST_GROUPS = 6;
const MOST_COMMANDS = 3;
const COMMAND_INDENT = '  $ ';

export function printStatus(screen: Screen, status: Status, showsAll: boolean): void {
  const isLarge = !showsAll && status.groups.length > MOST_GROUPS;
  const noticed = status.members.filter(({ state, disagreement }) => state !== 'up' || disagreement !== null);
  const groups = status.groups.filter(
    ({ name, verdict }, index) =>
      !isLarge || index === 0 || verdict.health !== 'healthy' || noticed.some(({ group }) => group === name),
  );
  const members = status.members.filter(
    ({ group }) => group === null || groups.some(({ name }) => name === group),
  );
  printSummary(screen, status);
  if (members.length > 0) {
    screen.line();
    printMembers(screen, members, [ADDRESS, ROLE, STATE, LAG, VERSION, groupColumn(status)]);
    screen.line();
  }
  for (const group of groups) printVerdict(screen, status, group);
  const hidden = status.groups.length - groups.length;
  if (hidden > 0)
    screen.line(`A failover would work for ${counted(hidden, 'more master')}. --all shows them.`);
  if (status.backup !== undefined)
    screen.line(wrap(`${screen.colors.bold('Backup:')} ${backupText(status.backup)}`, 2, 0));
  if (status.findings.length > 0) screen.line();
  for (const finding of status.findings) printFinding(screen, finding, showsAll);
}

export function printSummary(screen: Screen, { health, summary }: Status): void {
  screen.line(wrap(`${screen.colors.bold(label(screen, health))} ${summary}`, 2, 0));
}

export function groupColumn({ mode }: Status): Column {
  return { title: mode === 'cluster' ? 'SLOTS' : 'NAME', cell: ({ group }) => group ?? '' };
}

function label({ colors }: Screen, severity: Health | 'advice'): string {
  const color = { healthy: colors.green, 'at-risk': colors.yellow, down: colors.red, advice: colors.cyan }[
    severity
  ];
  return color(`${LABELS[severity]}:`);
}

export function printVerdict(screen: Screen, { mode }: Status, { name, verdict }: GroupStatus): void {
  const title = screen.colors.bold(mode === 'cluster' ? `Slots ${name}:` : `${name}:`);
  screen.line(wrap(`${title} ${verdict.text}`, 2, 0));
}

function printFinding(screen: Screen, finding: Finding, showsAll: boolean): void {
  const { severity, title, members, reason, commands } = finding;
  const where = members.length === 0 ? '' : ` (${listed(members, showsAll ? Infinity : 3)})`;
  screen.line(wrap(`${label(screen, severity)} ${screen.colors.bold(title)}${where}. ${reason}`, 2, 0));
  const shown = showsAll ? commands : commands.slice(0, MOST_COMMANDS);
  for (const command of shown) screen.line(screen.colors.dim(continued(command)));
  if (shown.length < commands.length)
    screen.indented(`and ${commands.length - shown.length} more; --all shows them`, 4);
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
