/**
 * Parses the reply of CLUSTER NODES, for every program that asks a node for its view of the cluster. Pure.
 *
 * A line is `<id> <host>:<port>@<bus port>[,<hostname>...] <flags> <master id|-> <ping sent> <pong received> <epoch>
 * <link state> [<slots> ...]`. Open slots (`[<slot>->-<id>]`, `[<slot>-<-<id>]`) are only on the line of the node that
 * replies. The lines of nodes.conf have more fields and are checked strictly, so `cluster/nodes-file/` parses them.
 */
import type { HostAndPort } from './address.js';

/** One node in another node's view of the cluster. */
export interface NodeView {
  readonly id: string;
  /** Null when the node that replies does not know the address. */
  readonly address: HostAndPort | null;
  /** The port of the cluster bus; zero when it is missing. */
  readonly busPort: number;
  /** `cluster-announce-hostname`; absent if the node has none. */
  readonly hostname?: string;
  /** The node's flags: myself, master, slave, fail?, fail, handshake, noaddr, nofailover, noflags. */
  readonly flags: ReadonlySet<string>;
  /** The id of the node's master; null for a master, and `-` for a replica whose master is unknown. */
  readonly masterId: string | null;
  readonly configEpoch: number;
  /** Whether the node that replies has a link to this node. */
  readonly isConnected: boolean;
  /** The ranges as text: `0-5460`, `7000`. Open slots are left out. */
  readonly slots: readonly string[];
  /** Slots in state migrating, with the ids of their targets. */
  readonly migrating: ReadonlyMap<number, string>;
  /** Slots in state importing, with the ids of their sources. */
  readonly importing: ReadonlyMap<number, string>;
}

/** A range of slots, with both ends included. */
export interface SlotRange {
  readonly first: number;
  readonly last: number;
}

export interface NodeAddress extends HostAndPort {
  /** The port of the cluster bus; zero when it is missing. */
  readonly busPort: number;
}

/** Whether the node that replies suspects this one, or knows that it has failed. */
export function isSuspected({ flags }: NodeView): boolean {
  return flags.has('fail?') || flags.has('fail');
}

/** Whether the node that replies reaches most masters with slots. If it does not, they may have failed over without its knowledge. */
export function reachesMajority(views: readonly NodeView[]): boolean {
  const owners = views.filter(({ masterId, slots }) => masterId === null && slots.length > 0);
  return owners.length === 0 || 2 * owners.filter(isSuspected).length < owners.length;
}

/** Keeps the order of the reply. Lines in another format are left out. */
export function parseClusterNodes(text: string): NodeView[] {
  return text.split('\n').flatMap((line) => parseNodeLine(line) ?? []);
}

export function parseNodeLine(line: string): NodeView | null {
  const [id, addressText, flagText, masterId, , , configEpoch, linkState, ...slotFields] = line.split(' ');
  if (id === undefined || addressText === undefined || flagText === undefined || linkState === undefined)
    return null;
  const address = parseNodeAddress(addressText);
  if (address === null) return null;
  const { host, port, busPort } = address;
  const flags = new Set(flagText.split(','));
  const hostname = /^[^,]*,([^,=]+)(?:,|$)/.exec(addressText)?.[1];
  return {
    id,
    ...(hostname === undefined ? {} : { hostname }),
    address: host !== '' && port > 0 && port <= 65535 ? { host, port } : null,
    busPort,
    flags,
    masterId: flags.has('slave') ? masterId! : null,
    configEpoch: Number(configEpoch),
    isConnected: linkState === 'connected',
    slots: slotFields.filter((field) => field !== '' && !field.startsWith('[')),
    migrating: openSlots(slotFields, '>'),
    importing: openSlots(slotFields, '<'),
  };
}

/** Parses `host:port[@busport][,...]`. An IPv6 address has no brackets, and the host may be empty. */
export function parseNodeAddress(text: string): NodeAddress | null {
  const match = /^([^,]*):([0-9]{1,5})(?:@([0-9]{1,5}))?(?:,.*)?$/.exec(text);
  if (match === null) return null;
  const [, host = '', port, busPort = '0'] = match;
  return { host, port: Number(port), busPort: Number(busPort) };
}

export function rangesOf({ slots }: Pick<NodeView, 'slots'>): SlotRange[] {
  return slots.map((range) => {
    const [first, last = first] = range.split('-').map(Number);
    return { first: first!, last: last! };
  });
}

/** `a-b`, or `a` for a single slot. */
export function rangeText({ first, last }: SlotRange): string {
  return first === last ? String(first) : `${first}-${last}`;
}

export function slotCountIn(view: Pick<NodeView, 'slots'>): number {
  return rangesOf(view).reduce((sum, { first, last }) => sum + last - first + 1, 0);
}

function openSlots(fields: readonly string[], direction: '<' | '>'): Map<number, string> {
  const slots = new Map<number, string>();
  for (const field of fields) {
    const match = /^\[([0-9]+)-([<>])-([^\]]*)\]$/.exec(field);
    if (match !== null && match[2] === direction) slots.set(Number(match[1]), match[3]!);
  }
  return slots;
}
