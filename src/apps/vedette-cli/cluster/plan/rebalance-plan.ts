/** Plans the transfers of slots that give every master its share by weight. Pure. */
import { SLOT_COUNT } from '../../../../base/resp/key-slot.js';
import type { SlotSet } from '../../../../cluster/view/slots.js';

export interface WeightedMaster<Node> {
  readonly node: Node;
  readonly slots: SlotSet;
  readonly weight: number;
}

export interface Transfer<Node> {
  readonly source: Node;
  readonly target: Node;
  readonly slotCount: number;
}

export interface RebalancePlan<Node> {
  readonly totalWeight: number;
  /** Null when every master is within the threshold. */
  readonly transfers: readonly Transfer<Node>[] | null;
}

interface Account<Node> {
  readonly node: Node;
  /** The number of surplus slots; negative for missing slots. */
  balance: number;
}

/**
 * @param thresholdPercent the plan is empty unless one master's slot count differs by more than this percentage from
 * its share
 */
export function planRebalance<Node>(
  masters: readonly WeightedMaster<Node>[],
  thresholdPercent: number,
): RebalancePlan<Node> {
  const totalWeight = masters.reduce((sum, { weight }) => sum + weight, 0);
  let isWorthWhile = false;
  const accounts = masters.map(({ node, slots, weight }): Account<Node> => {
    const expected = Math.trunc(Math.fround(Math.fround(SLOT_COUNT / totalWeight) * weight)) || 0;
    if (isBeyond(thresholdPercent, slots.size, expected)) isWorthWhile = true;
    return { node, balance: slots.size - expected };
  });
  if (!isWorthWhile) return { totalWeight, transfers: null };
  spreadSurplus(accounts);
  return { totalWeight, transfers: match(accounts) };
}

function isBeyond(thresholdPercent: number, count: number, expected: number): boolean {
  if (thresholdPercent <= 0) return false;
  if (count === 0) return expected > 1;
  return Math.abs(100 - (100 * expected) / count) > thresholdPercent;
}

/** Distributes the slots that remain because the shares are rounded down. */
function spreadSurplus(accounts: readonly Account<unknown>[]): void {
  let surplus = accounts.reduce((sum, { balance }) => sum + balance, 0);
  while (surplus > 0) {
    const recipients = accounts.filter(({ balance }) => balance <= 0);
    if (recipients.length === 0) return;
    for (const recipient of recipients.slice(0, surplus)) {
      recipient.balance--;
      surplus--;
    }
  }
}

/**
 * Moves slots from the node with the largest surplus to the one with the largest deficit, until no surplus or no
 * deficit is left.
 */
function match<Node>(accounts: readonly Account<Node>[]): Transfer<Node>[] {
  const byBalance = [...accounts].sort((a, b) => a.balance - b.balance);
  const transfers: Transfer<Node>[] = [];
  let [low, high] = [0, byBalance.length - 1];
  while (low < high) {
    const target = byBalance[low]!;
    const source = byBalance[high]!;
    const slotCount = Math.min(Math.max(0, -target.balance), Math.max(0, source.balance));
    if (slotCount > 0) transfers.push({ source: source.node, target: target.node, slotCount });
    target.balance += slotCount;
    source.balance -= slotCount;
    if (target.balance >= 0) low++;
    if (source.balance <= 0) high--;
  }
  return transfers;
}
