/** A topology in terms that are the same for Sentinel and Cluster. Verdicts and findings are made from it. */
import { numberIn, splitAddress, type Fields } from '../../../client/printable-text.js';
import type { EligibilityLimits, ReplicaFacts } from '../../../failover/replica-ranking.js';
import type { InstanceResponse, Problem, Reading } from '../reading/instance-responses.js';

/** An instance, with its own response and the voters' opinion of it. */
export interface Peer {
  /** The address by which the other instances know this one. */
  readonly address: string;
  /** The instance's name in sentences: under `vedette serve` the name of its member, and otherwise its address. */
  readonly name: string;
  readonly id: string;
  /** The instance's response, which may have come from another of its addresses. */
  readonly response: InstanceResponse | null;
  readonly lastResponse: InstanceResponse | null;
  /** Why this program gets no response at `address`. */
  readonly problem: Problem | null;
  /** The instance responds to this program, or the voters have heard from it since it stopped doing so. */
  readonly isAlive: boolean;
  /** Most voters do not reach the instance. */
  readonly isSuspected: boolean;
  /** The wall-clock time at which this program last queried the instance; null if never. */
  readonly observedMs: number | null;
  /**
   * No voter has heard from the instance since this wall-clock time, which may be that of the voter's start. Null if they do not report it.
   */
  readonly lastHeardMs: number | null;
  /** When the instance last responded, if this program or a voter has seen that. */
  readonly lostMs: number | null;
  /** The host name that a node of a cluster announces beside its address. */
  readonly hostname?: string;
  readonly epoch: number | null;
  readonly disagreement: string | null;
}

export interface Server extends Peer {
  /** The fields of the server's INFO or, if it does not respond, those that a sentinel knows. */
  readonly info: Fields;
}

export interface Candidate extends Server {
  readonly facts: ReplicaFacts;
  /** Whether the master's writes arrive at this replica; null if it does not report that. */
  readonly isLinked: boolean | null;
  /** Whether this replica has data that the master has lost, according to its own guard or a sentinel's. */
  readonly isHolder: boolean;
}

/** Why a sentinel does not promote or reconfigure a server. */
export interface Hold {
  readonly kind: 'stale' | 'ahead' | 'foreign' | 'unknown';
  readonly reason: string;
}

/** A server at the address of a replica that is not known to be the group's. */
export interface ForeignServer extends Hold {
  readonly server: Server;
}

export interface Group {
  readonly name: string;
  /** The ranges of a cluster's master. A shard of `--shards` has only their size, because it is known by its name. */
  readonly slots?: readonly string[];
  readonly slotCount?: number;
  readonly master: Server;
  readonly replicas: readonly Candidate[];
  /** Only under sentinels: servers at the addresses of replicas that are not known to be the group's. They are not among the replicas. */
  readonly foreignServers?: readonly ForeignServer[];
  /** Only in a cluster: former masters that still claim its slots. They are among the spares. */
  readonly claimants?: readonly Server[];
  readonly limits: EligibilityLimits;
  readonly electors: 'sentinels' | 'masters' | 'servers';
  /** All instances that have a vote in a failover of this master. */
  readonly voters: readonly Peer[];
  /** The voters without data among the members of `vedette serve`. */
  readonly witnesses?: readonly Peer[];
  /** A reason outside of the master itself why it does not serve. */
  readonly outage?: string;
  /** Why the voters suspect a master that runs. */
  readonly suspicion?: string;

  readonly takesMs: number;
  readonly takesAfterExitMs: number;
  /** The failover time for a busy server; only where that is longer than for a silent machine. */
  readonly takesIfBusyMs?: number;
}

export interface Topology {
  /** Replicas of a durable group of `vedette serve` that belong to no member. They are in no group here. */
  readonly outsiders?: readonly Server[];
  readonly groups: readonly Group[];
  readonly sentinels: readonly Peer[];
  /** The members' ports for Sentinel clients; only under `vedette serve`. */
  readonly ports?: readonly Peer[];
  /** Nodes of a cluster that belong to no shard with slots, with the role that the others know. */
  readonly spares: readonly { readonly server: Server; readonly role: 'master' | 'replica' }[];
  /** Ranges of slots without an owner. */
  readonly uncovered: readonly string[];
}

/** An instance may respond at several addresses. */
export function responsesById(
  readings: Iterable<Reading>,
): Map<string, Reading & { readonly response: InstanceResponse }> {
  const byId = new Map<string, Reading & { readonly response: InstanceResponse }>();
  for (const reading of readings) {
    const { response, address } = reading;
    const id = response?.id || address;
    if (response !== null && !byId.has(id)) byId.set(id, { ...reading, response });
  }
  return byId;
}

export function isVedette({ lastResponse }: Pick<Peer, 'lastResponse'>): boolean {
  return lastResponse?.info.has('vedette_version') === true;
}

export function settingOf({ response }: Peer, name: string): string | null {
  return response?.settings.get(name) ?? null;
}

export function numberSetting({ response }: Peer, name: string): number | null {
  return numberIn(response?.settings, name);
}

export const LOOPBACK = 'localhost';

/** The host of an instance, as far as its address shows it. */
export function machineOf({ address }: Pick<Peer, 'address'>): string {
  const { host } = splitAddress(address);
  return /^(127\.|::1$)/.test(host) ? LOOPBACK : host;
}

/** The first value wins a tie. */
export function mostCommon<Value>(values: readonly Value[]): Value | undefined {
  return [...Map.groupBy(values, (value) => value)].sort((a, b) => b[1].length - a[1].length)[0]?.[0];
}

/** Sorts addresses as people do: port 999 before port 1000. */
export const compareAddresses = new Intl.Collator('en', { numeric: true }).compare;

/** Whether the server is in a durable group that needs no sentinel to find its master. */
export function electsByItself(server: Server): boolean {
  return (
    server.response?.cluster === null &&
    server.info.has('durable_state') &&
    (numberSetting(server, 'durable-election-timeout') ?? 0) > 0
  );
}

/** The name of an instance that no member runs. A node without an address is called by its id. */
export function nameAt(address: string): string {
  return hasAddress({ address }) ? address : `node ${address.slice(0, 8)}`;
}

export function nameIn({ master, replicas }: Pick<Group, 'master' | 'replicas'>, address: string): string {
  return [master, ...replicas].find((server) => server.address === address)?.name ?? address;
}

/** A node of a cluster whose address the others have dropped is shown as the start of its id, with the port 0. */
export function hasAddress({ address }: Pick<Peer, 'address'>): boolean {
  return !/^[0-9a-f]{8}:0$/.test(address);
}

export function serversOf({ master, replicas }: Group): Server[] {
  return [master, ...replicas];
}

export function allServers({ groups, spares }: Topology): Server[] {
  return [...groups.flatMap(serversOf), ...spares.map(({ server }) => server)];
}

export function addressesOf(members: readonly { readonly address: string }[]): string[] {
  return members.map(({ address }) => address);
}

export function instancesOf(topology: Topology): Peer[] {
  return [...allServers(topology), ...topology.sentinels];
}

/** The limits for groups in which only a replica's own state excludes it. */
export function limitsOf(servers: readonly Server[]): EligibilityLimits {
  const membersOnly = servers.some(({ info }) => info.has('durable_state'));
  return { maxSilentMs: Infinity, maxInfoAgeMs: Infinity, maxMasterLinkDownMs: Infinity, membersOnly };
}
