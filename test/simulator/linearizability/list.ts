/**
 * Whether the operations on a list could have taken effect one after the other, each between its start and its end.
 *
 * A list only grows, and APPEND replies with the new length. So every operation tells the length at which it took effect,
 * and the lengths give the order. The history is legal if all reads are prefixes of the longest one and no operation was
 * complete before one with a smaller length was sent. The last operation must be a read, so that all elements are known.
 */
import { describeOperation, isBefore, type Operation } from './operation.js';

interface Placed {
  readonly operation: Operation;
  /** Twice the length, and one more for reads, which come after the APPEND that made this length. */
  readonly order: number;
}

/** The reason why the history is not legal; null: it is legal. */
export function findListProblem(operations: readonly Operation[]): string | null {
  const reads = operations.filter(({ kind, outcome }) => kind === 'read' && outcome === 'done');
  const longest = reads.reduce((a, { value }) => ((value ?? '').length > a.length ? value! : a), '');
  const placed: Placed[] = [];
  for (const read of reads) {
    const value = read.value ?? '';
    if (!longest.startsWith(value)) return `${describeOperation(read)} is no part of ${longest.slice(-200)}`;
    placed.push({ operation: read, order: 2 * value.length + 1 });
  }
  const ends = new Map<number, Operation>();
  for (const operation of operations) {
    if (operation.kind !== 'append') continue;
    const at = longest.indexOf(operation.value);
    const isSeen = at >= 0;
    if (isSeen && longest.includes(operation.value, at + 1)) return `${describeOperation(operation)} twice`;
    if (operation.outcome === 'refused') {
      if (isSeen) return `${describeOperation(operation)} was refused, but the value was read`;
      continue;
    }
    const seenEnd = isSeen ? at + operation.value.length : null;
    const end = operation.length ?? seenEnd;
    // Without a reply the element may never have been added.
    if (end === null) continue;
    if (seenEnd === null ? end <= longest.length : end !== seenEnd) {
      return `${describeOperation(operation)} made ${end} bytes, but is not at this place: ${longest.slice(Math.max(0, end - 60), end + 60)}`;
    }
    const other = ends.get(end);
    if (other !== undefined)
      return `${describeOperation(operation)} and ${describeOperation(other)} made ${end} bytes`;
    ends.set(end, operation);
    placed.push({ operation, order: 2 * end });
  }
  return findReversal(placed.sort((a, b) => a.order - b.order));
}

/** Finds an operation that was complete before an earlier one in the order was sent. */
function findReversal(placed: readonly Placed[]): string | null {
  let latest: Operation | null = null;
  /** The latest start among the operations with the same order as the present one. */
  let latestHere: Operation | null = null;
  let order = -1;
  for (const each of placed) {
    if (each.order !== order) {
      latest = later(latest, latestHere);
      latestHere = null;
      ({ order } = each);
    }
    if (latest !== null && isBefore(each.operation, latest)) {
      return `${describeOperation(each.operation)}, then ${describeOperation(latest)}`;
    }
    latestHere = later(latestHere, each.operation);
  }
  return null;
}

function later(a: Operation | null, b: Operation | null): Operation | null {
  if (a === null || b === null) return a ?? b;
  return a.startMs >= b.startMs ? a : b;
}
