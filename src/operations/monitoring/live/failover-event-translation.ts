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
  readonly eventName: string;
  /** The text that came with the event; null if no instance reported it, and the step was inferred from a view. */
  readonly detail: string | null;
  /** The address of the instance that the step is about; empty without one. */
  readonly member: string;
}

/** An event as an instance reports it. `master` is empty unless it belongs to the failover of a master. */
export type RawEvent = Pick<LiveStep, 'eventName' | 'detail'> &
  Partial<Pick<LiveStep, 'name' | 'master' | 'member' | 'epoch' | 'isPromotion'>>;

export type Nodes = ReadonlyMap<string, NodeView>;

const KINDS = new Map(
  Object.entries(STEPS).flatMap(([kind, { signals }]) =>
    Object.keys(signals).map((eventName) => [eventName, kindOf(kind)]),
  ),
);

export const SENTINEL_CHANNELS = [...KINDS.keys()].filter((eventName) => /^[+-]/.test(eventName));

export function stepOf(given: RawEvent, observer: string, timeMs: number): LiveStep {
  const { eventName, detail, name = '', master = '', member = '', ...election } = given;
  const event = KINDS.get(eventName) ?? 'other';
  const replica = member === master ? '' : member;
  const text = describeEvent({ event, eventName, detail }, replica === '' ? 'the master' : replica) ?? '';
  return { timeMs, observer, name, master, event, replica, text, eventName, detail, member, ...election };
}

/** The text of a step; null if only verbose output shows it. */
export function describeEvent(
  { event, eventName, detail }: Pick<LiveStep, 'event' | 'eventName' | 'detail'>,
  member: string,
): string | null {
  // A sentinel writes a reason behind its description of the master.
  const reason = detail?.split(' #').at(-1) ?? '';
  return (
    STEPS[event].signals[eventName]?.replace(/\{(member|detail)\}/, (_, part) =>
      part === 'member' ? member : reason,
    ) ?? null
  );
}

/**
 * Payloads: `master <name> <ip> <port>`, `slave <name> <ip> <port> @ <name> <ip> <port>`, the same for a sentinel, and
 * `<name> <old ip> <old port> <new ip> <new port>`.
 */
export function eventOfMessage(eventName: string, detail: string): RawEvent {
  const fields = detail.split(' ');
  const at = (index: number): string =>
    formatAddress({ host: fields[index] ?? '', port: Number(fields[index + 1]) });
  if (eventName === '+switch-master')
    return { eventName, detail, name: fields[0], master: at(1), member: at(3) };
  if (fields[0] === 'master')
    return { eventName, detail, name: fields[1] ?? '', master: at(2), member: at(2) };
  if (fields[4] !== '@') return { eventName, detail };
  return {
    eventName,
    detail,
    name: fields[5] ?? '',
    master: eventName.endsWith('sdown') ? '' : at(6),
    member: at(2),
  };
}

/** An event about a node. Only a master with slots is failed over. */
export function eventAbout(node: NodeView, eventName: string, detail: string | null): RawEvent {
  const member = node.address === null ? '' : formatAddress(node.address);
  return { eventName, detail, name: node.id, master: node.slots.length === 0 ? '' : member, member };
}

export function* eventsBetween(before: Nodes, after: Nodes): Iterable<RawEvent> {
  const isFailing = ({ flags }: NodeView): boolean => flags.has('fail') || flags.has('fail?');
  for (const node of after.values()) {
    const was = before.get(node.id);
    if (was === undefined) continue;
    if (isFailing(node) && !isFailing(was))
      yield eventAbout(node, 'pfail', node.flags.has('fail?') ? node.id : null);
    if (node.flags.has('fail') && !was.flags.has('fail')) yield eventAbout(node, 'fail', null);
    if (isFailing(was) && !isFailing(node)) yield eventAbout(node, 'recovered', null);
    const former = before.get(was.masterId ?? '');
    if (former === undefined || node.slots.length === 0) continue;
    const [master, member] = [former, node].map((each) => eventAbout(each, '', null).member);
    // A whole failover may lie between two views. It was no switchover then, although the start of the failure is unknown.
    if (after.get(former.id)?.flags.has('fail') === true && !former.flags.has('fail'))
      yield eventAbout(former, 'fail', null);
    const election = { epoch: String(node.configEpoch), isPromotion: true } as const;
    yield { eventName: '+switch-master', detail: null, name: former.id, master, member, ...election };
  }
}
