/**
 * Whether the operations on a register could have taken effect one after the other, each between its start and its end.
 *
 * All values are different, so each read names the write that it saw. A write and its reads are a group, and nothing else
 * can take effect between the members of a group. If one operation of group A was complete before one of group B was
 * sent, all of A comes before all of B. A history is legal if and only if no two groups must come before each other, and
 * no read was complete before its write was sent. (Gibbons and Korach, "Testing shared memories", 1997.)
 *
 * The time needed grows as n log n with the number of operations.
 */
import { describeOperation, isBefore, type Operation } from './operation.js';

interface Group {
  /** The member that was complete first. */
  firstEnd: Operation;
  /** The member that was sent last. */
  lastStart: Operation;
}

const NOTHING_YET: Operation = {
  client: 'the start',
  kind: 'set',
  value: 'nothing',
  startMs: -Infinity,
  endMs: -Infinity,
  outcome: 'done',
};

/** The reason why the history is not legal; null: it is legal. */
export function findRegisterProblem(operations: readonly Operation[]): string | null {
  const writes = new Map<string | null, Operation>([[null, NOTHING_YET]]);
  for (const operation of operations) if (operation.kind !== 'read') writes.set(operation.value, operation);
  const groups = new Map<string | null, Group>([[null, { firstEnd: NOTHING_YET, lastStart: NOTHING_YET }]]);
  for (const write of writes.values()) {
    // A write of unknown outcome matters only if somebody has seen it.
    if (write.outcome === 'done' && write !== NOTHING_YET)
      groups.set(write.value, { firstEnd: write, lastStart: write });
  }
  for (const read of operations) {
    if (read.kind !== 'read' || read.outcome !== 'done') continue;
    const write = writes.get(read.value);
    if (write === undefined) return `${describeOperation(read)}, which nobody wrote`;
    if (write.outcome === 'refused')
      return `${describeOperation(read)}, but the server had refused this write`;
    if (isBefore(read, write)) return `${describeOperation(read)} before ${describeOperation(write)}`;
    const group = groups.get(read.value) ?? { firstEnd: write, lastStart: write };
    groups.set(read.value, group);
    if (read.endMs < group.firstEnd.endMs) group.firstEnd = read;
    if (read.startMs > group.lastStart.startMs) group.lastStart = read;
  }
  return findConflict([...groups.values()]);
}

/**
 * Finds two groups that must come before each other. One of them is always spread out: a member was complete before
 * another member was sent. Such groups cannot overlap, so sorted by time only neighbors have to be compared, and for
 * each other group only the last spread one that began before it.
 */
function findConflict(groups: readonly Group[]): string | null {
  const spread = groups.filter(isSpread).sort((a, b) => a.firstEnd.endMs - b.firstEnd.endMs);
  for (let index = 1; index < spread.length; index++) {
    if (conflict(spread[index - 1], spread[index])) return explain(spread[index - 1], spread[index]);
  }
  for (const group of groups) {
    const other = isSpread(group) ? null : lastBegunBefore(spread, group.lastStart.startMs);
    if (other !== null && conflict(other, group)) return explain(other, group);
  }
  return null;
}

function isSpread({ firstEnd, lastStart }: Group): boolean {
  return isBefore(firstEnd, lastStart);
}

function conflict(a: Group, b: Group): boolean {
  return isBefore(a.firstEnd, b.lastStart) && isBefore(b.firstEnd, a.lastStart);
}

/** The last of the sorted groups whose first end is before this time. */
function lastBegunBefore(sorted: readonly Group[], timeMs: number): Group | null {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (sorted[middle].firstEnd.endMs < timeMs) low = middle + 1;
    else high = middle;
  }
  return low === 0 ? null : sorted[low - 1];
}

function explain(a: Group, b: Group): string {
  return [
    `${describeOperation(a.firstEnd)} was complete before ${describeOperation(b.lastStart)} was sent`,
    `${describeOperation(b.firstEnd)} before ${describeOperation(a.lastStart)}`,
  ].join(', and ');
}
