/** The members of a topology as a table of at most 80 columns, for `vedette status` and `vedette up`. */
import { formatBytes } from '../../../base/text/format.js';
import type { MemberStatus } from '../../../operations/monitoring/model/status.js';
import { maxOf } from '../../../base/platform/arrays.js';
import type { Screen } from '../screen.js';
import { COLUMNS } from '../wrap.js';

interface Row {
  readonly state: string;
  readonly role: string | null;
  readonly progress?: string | null;
  readonly disagreement?: string | null;
}

export interface Column<Member extends Row = MemberStatus> {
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

const GAP = '  ';
/** The name, the role and the state are shown even beside the long names of Kubernetes. */
const LEAST_COLUMNS = 3;

/** A member's progress and disagreement follow its row. Columns that do not fit are left out, the last ones first. */
export function printMembers<Member extends Row>(
  screen: Screen,
  members: readonly Member[],
  wanted: readonly Column<Member>[],
): void {
  const { dim, red, yellow, green } = screen.colors;
  let room = COLUMNS + GAP.length;
  const columns = wanted
    .filter(({ cell }) => members.some((member) => cell(member) !== ''))
    .map((column) => ({
      ...column,
      width: maxOf(
        members.map((member) => column.cell(member).length),
        column.title.length,
      ),
    }))
    .filter(({ width }, index) => (room -= width + GAP.length) >= 0 || index < LEAST_COLUMNS);
  const lineOf = (cells: readonly string[]): string =>
    cells
      .map((cell, index) => cell.padEnd(columns[index].width))
      .join(GAP)
      .trimEnd();
  screen.line(dim(lineOf(columns.map(({ title }) => title))));
  for (const member of members) {
    const line = lineOf(columns.map(({ cell }) => cell(member)));
    if (member.state !== 'up') screen.line((member.state === 'down' ? red : yellow)(line));
    else screen.line(member.role === 'master' ? green(line) : line);
    if (member.progress) screen.indented(yellow(member.progress));
    if (member.disagreement) screen.indented(yellow(`disagrees: ${member.disagreement}`));
  }
}
