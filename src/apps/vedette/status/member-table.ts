/** The members of a topology as a table of at most 80 columns, for `vedette status` and `vedette up`. */
import { formatBytes } from '../../../base/text/format.js';
import type { InstanceStatus } from '../../../operations/monitoring/model/status.js';
import type { OutputPrinter } from '../output-printer.js';
import { COLUMNS, columnWidths, formatTable, GAP } from '../text-layout.js';

interface Row {
  readonly state: string;
  readonly role: string | null;
  readonly progress?: string | null;
  readonly disagreement?: string | null;
}

export interface Column<Member extends Row = InstanceStatus> {
  readonly title: string;
  readonly cell: (member: Member) => string;
}

export const ADDRESS: Column = { title: 'MEMBER', cell: ({ address }) => address };
export const ROLE: Column = { title: 'ROLE', cell: ({ role }) => role };
export const STATE: Column = { title: 'STATE', cell: ({ state }) => state };
export const LAG: Column = {
  title: 'LAG',
  cell: ({ lagBytes }) => (lagBytes === null ? '' : formatBytes(lagBytes)),
};
export const VERSION: Column = { title: 'VERSION', cell: ({ version }) => version ?? '' };

/** The name, the role and the state are always shown, even with the long host names of Kubernetes. */
const MIN_COLUMNS = 3;

/** A member's progress and disagreement follow its row. Columns that do not fit are left out, the last ones first. */
export function printMembers<Member extends Row>(
  screen: OutputPrinter,
  members: readonly Member[],
  wanted: readonly Column<Member>[],
): void {
  const { dim, red, yellow, green } = screen.colors;
  const used = wanted.filter(({ cell }) => members.some((member) => cell(member) !== ''));
  const rows = [
    used.map(({ title }) => title),
    ...members.map((member) => used.map(({ cell }) => cell(member))),
  ];
  let room = COLUMNS + GAP.length;
  const widths = columnWidths(rows).filter(
    (width, index) => (room -= width + GAP.length) >= 0 || index < MIN_COLUMNS,
  );
  const [head, ...lines] = formatTable(rows.map((cells) => cells.slice(0, widths.length)));
  screen.line(dim(head));
  for (const [index, member] of members.entries()) {
    const line = lines[index];
    if (member.state !== 'up') screen.line((member.state === 'down' ? red : yellow)(line));
    else screen.line(member.role === 'master' ? green(line) : line);
    if (member.progress) screen.indented(yellow(member.progress));
    if (member.disagreement) screen.indented(yellow(`disagrees: ${member.disagreement}`));
  }
}
