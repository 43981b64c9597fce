/**
 * Turns the raw events that instances of every engine give into failover steps: a sentinel's messages, and changes in a node's view. Pure.
 */
import { formatAddress } from '../../../client/address.js';
import type { NodeView } from '../../../client/cluster-nodes.js';
import { kindOf, STEPS } from '../../../failover/steps.js';
import type { Step } from '../history/failovers.js';

/** A step as an observer has seen it. */
export interface LiveStep extends Step {
  /** An event name from the table of failover steps, such as `+sdown`. */
  readonly sign: string;
  /** The text that came with the event; null if no instance reported it, and the step was inferred from a view. */
  readonly detail: string | null;
  /** The address of the instance that the step is about; empty without one. */
  readonly member: string;
}

/** An event as an instance reports it. `master` is empty unless it belongs to the failover of a master. */
export type Sign = Pick<LiveStep, 'sign' | 'detail'> & Partial<Pick<LiveStep, 'name' | 'master' | 'member'>>;

export type Nodes = ReadonlyMap<string, NodeView>;

const KINDS = new Map(
  Object.entries(STEPS).flatMap(([kind, { signs }]) =>
    Object.keys(signs).map((sign) => [sign, kindOf(kind)]),
  ),
);

export const SENTINEL_CHANNELS = [...KINDS.keys()].filter((sign) => /^[+-]/.test(sign));

export function stepOf(given: Sign, observer: string, timeMs: number): LiveStep {
  const { sign, detail, name = '', master = '', member = '' } = given;
  const event = KINDS.get(sign) ?? 'other';
  const replica = member === master ? '' : member;
  const text = wordsOf({ event, sign, detail }, replica === '' ? 'the master' : replica) ?? '';
  return { timeMs, observer, name, master, event, replica, text, sign, detail, member };
}

/** The text of a step; null if only verbose output shows it. */
export function wordsOf(
  { event, sign, detail }: Pick<LiveStep, 'event' | 'sign' | 'detail'>,
  member: string,
): string | null {
  // A sentinel writes a reason behind its description of the master.
  const reason = detail?.split(' #').at(-1) ?? '';
  return (
    STEPS[event].signs[sign]?.replace(/\{(member|detail)\}/, (_, part) =>
      part === 'member' ? member : reason,
    ) ?? null
  );
}

/**
 * Payloads: `master <name> <ip> <port>`, `slave <name> <ip> <port> @ <name> <ip> <port>`, the same for a sentinel, and
 * `<name> <old ip> <old port> <new ip> <new port>`.
 */
export function signOfMessage(sign: string, detail: string): Sign {
  const words = detail.split(' ');
  const at = (index: number): string =>
    formatAddress({ host: words[index] ?? '', port: Number(words[index + 1]) });
  if (sign === '+switch-master') return { sign, detail, name: words[0], master: at(1), member: at(3) };
  if (words[0] === 'master') return { sign, detail, name: words[1] ?? '', master: at(2), member: at(2) };
  if (words[4] !== '@') return { sign, detail };
  return { sign, detail, name: words[5] ?? '', master: sign.endsWith('sdown') ? '' : at(6), member: at(2) };
}

/** An event about a node. Only a master with slots is failed over. */
export function signAbout(node: NodeView, sign: string, detail: string | null): Sign {
  const member = node.address === null ? '' : formatAddress(node.address);
  return { sign, detail, name: node.id, master: node.slots.length === 0 ? '' : member, member };
}

export function* signsBetween(before: Nodes, after: Nodes): Iterable<Sign> {
  const isFailing = ({ flags }: NodeView): boolean => flags.has('fail') || flags.has('fail?');
  for (const node of after.values()) {
    const was = before.get(node.id);
    if (was === undefined) continue;
    if (isFailing(node) && !isFailing(was))
      yield signAbout(node, 'pfail', node.flags.has('fail?') ? node.id : null);
    if (node.flags.has('fail') && !was.flags.has('fail')) yield signAbout(node, 'fail', null);
    if (isFailing(was) && !isFailing(node)) yield signAbout(node, 'recovered', null);
    const former = before.get(was.masterId ?? '');
    if (former === undefined || node.slots.length === 0) continue;
    const [master, member] = [former, node].map((each) => signAbout(each, '', null).member);
    yield { sign: '+switch-master', detail: null, name: former.id, master, member };
  }
}
