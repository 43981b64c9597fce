/** Discovers the instances of a topology from a few addresses, and keeps a probe for each of them. */
import { EventEmitter } from 'eventemitter3';
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import type { Credentials } from '../../../client/credentials.js';
import { SentinelLogins } from '../../../client/sentinel-logins.js';
import { OBSERVER_NAME } from '../../../base/resp/well-known-names.js';
import { delay } from '../../../base/platform/delay.js';
import type { MembersLoad } from '../load/members-load.js';
import { addressIn, listedReplicas, splitAddress } from '../../../client/printable-text.js';
import type { ReportedGroup } from '../model/managed/reported-group.js';
import { layoutServersIn } from './managed-server-addresses.js';
import { InstanceProbe, type ProbePlatform } from './instance-probe.js';
import type { InstanceResponse, LoginArgs, Mode, Reading, Readings } from './instance-responses.js';
import type { InstanceKind } from './probe-options.js';

/** A topology, and how to log in to its instances. */
export interface Target {
  readonly mode: Mode;
  /** Sentinels, nodes of a cluster, or standalone servers. */
  readonly seeds: readonly HostAndPort[];
  /** The only master of the sentinels to read; null for all that the seeds monitor. */
  readonly name: string | null;
  readonly serverCredentials: Credentials;
  readonly sentinelCredentials: Credentials;
  /** The login options for the commands that findings advise. */
  readonly logins?: LoginArgs;
  /** The timeout for each reply. */
  readonly timeoutMs: number;
  /** Present if members of `vedette serve` run the servers. */
  readonly group?: () => ReportedGroup;
  readonly queryMembersLoad?: () => Promise<MembersLoad>;
}

/** A sentinel pings once a second. After a longer silence its own view tells whether only this program is cut off. */
export const DEFAULT_TIMEOUT_MS = 1500;
/** The time between two readings, over which the rate of writes is measured. */
const SECOND_READING_DELAY_MS = 200;
/** A replica that its master refuses tries again after a second. */
const REPLICA_RETRY_MS = 1300;

const SEED_KINDS: Readonly<Record<Mode, InstanceKind>> = {
  sentinel: 'sentinel',
  cluster: 'node',
  standalone: 'server',
};

interface SurveyEvents {
  reading: [probe: InstanceProbe, previous: Reading | null];
  /** No other instance names this probe's instance any more. */
  forgotten: [probe: InstanceProbe];
}

export class TopologySurvey extends EventEmitter<SurveyEvents> {
  readonly probes = new Map<string, InstanceProbe>();
  isClosed = false;
  private readonly seeds: readonly string[];
  private readonly sentinelLogins: SentinelLogins;
  /** In a group of `vedette serve`: the servers that its instances have named as those of members. */
  private readonly layoutServers = new Set<string>();

  constructor(
    private readonly platform: ProbePlatform,
    readonly target: Target,
  ) {
    super();
    this.sentinelLogins = new SentinelLogins(
      target.seeds,
      target.sentinelCredentials,
      target.serverCredentials,
    );
    this.seeds = [...new Set(target.seeds.map(formatAddress))];
    for (const seed of this.seeds) this.add(seed, SEED_KINDS[target.mode]);
    for (const [address, kind] of this.listed) if (!this.probes.has(address)) this.add(address, kind);
  }

  get readings(): Readings {
    const byAddress = new Map<string, Reading>();
    for (const [address, { reading }] of this.probes) if (reading !== null) byAddress.set(address, reading);
    const { seeds, names } = this;
    const { mode, group, logins } = this.target;
    const { clock } = this.platform;
    return {
      mode,
      group: group?.(),
      logins,
      timeMs: clock.nowMs(),
      clockShiftMs: clock.nowMs() - clock.monotonicMs(),
      seeds,
      names,
      byAddress,
    };
  }

  /**
   * Reads all instances, and then those that have responded once more. The second reading gives the rate of writes, and the voters' opinion
   * of the instances that have not responded.
   */
  async readAll(): Promise<Readings> {
    await Promise.all([...this.probes.values()].map((probe) => this.read(probe)));
    const responding = [...this.probes.values()].filter(({ reading }) => reading?.response);
    const isComplete = responding.length === this.probes.size || this.target.mode !== 'cluster';
    if (responding.length > 0) {
      const hasRejected = responding.some(({ reading }) => (reading?.response?.rejectedSyncs ?? 0) > 0);
      const mayRefuseReplica = hasRejected && this.target.group === undefined;
      await delay(this.platform.timers, mayRefuseReplica ? REPLICA_RETRY_MS : SECOND_READING_DELAY_MS);
      await Promise.all(responding.map((probe) => this.read(probe, isComplete)));
    }
    return this.readings;
  }

  /** Reads one instance, and then those that it names for the first time. */
  async read(probe: InstanceProbe, isBrief = false): Promise<void> {
    const previous = probe.reading;
    await probe.read(isBrief);
    if (this.isClosed) return;
    this.emit('reading', probe, previous);
    const response = probe.reading?.response ?? null;
    if (response === null || (response.cluster !== null && response.cluster === previous?.response?.cluster))
      return;
    if (this.isExternal(probe.options.address, probe.options.kind)) return;
    if (response.cluster === null && this.target.group !== undefined)
      for (const address of layoutServersIn(probe.options.address, response)) this.layoutServers.add(address);
    const mayNameServers =
      probe.options.kind !== 'sentinel' || !this.guardsPassword || this.seeds.includes(probe.options.address);
    const unknown = [...this.namedBy(response)].filter(
      ([address, kind]) => !this.probes.has(address) && (kind === 'sentinel' || mayNameServers),
    );
    await Promise.all(unknown.map(([address, kind]) => this.read(this.add(address, kind))));
  }

  /** Closes the probes of former instances. While most voters are silent all are kept, because any of them may be the first to return. */
  forgetUnnamed(): void {
    const voters = [...this.probes.values()].filter(({ options }) => options.kind !== 'server');
    // A voter that has lost its state file knows nobody.
    const informed = voters.filter(
      ({ reading }) => reading?.response && this.namedBy(reading.response).size > 1,
    );
    if (2 * informed.length < voters.length) return;
    const responses = [...this.probes.values()].flatMap(({ reading }) => reading?.response ?? []);
    const named = new Set(responses.flatMap((response) => [...this.namedBy(response).keys()]));
    for (const [address] of this.listed) named.add(address);
    for (const [address, probe] of this.probes) {
      // A sentinel does not name itself, and it may be the last one that responds.
      if (named.has(address) || this.seeds.includes(address) || probe.reading?.response?.masters.length)
        continue;
      probe.close();
      this.probes.delete(address);
      this.emit('forgotten', probe);
    }
  }

  credentialsAt(address: HostAndPort, kind: InstanceKind): Credentials {
    const { serverCredentials, sentinelCredentials } = this.target;
    if (kind !== 'sentinel') return this.isExternal(formatAddress(address), kind) ? {} : serverCredentials;
    return this.guardsPassword ? this.sentinelLogins.at(address) : sentinelCredentials;
  }

  close(): void {
    this.isClosed = true;
    for (const probe of this.probes.values()) probe.close();
  }

  /**
   * Sentinels learn of each other from hellos, which an application may be able to forge. So the servers' password goes only to
   * addresses from the seeds and from other servers.
   */
  private get guardsPassword(): boolean {
    const { mode, group, serverCredentials } = this.target;
    return mode === 'sentinel' && group === undefined && serverCredentials.password !== undefined;
  }

  /** The nodes of a cluster have proved the members' secret to the node that names them. */
  private isExternal(address: string, kind: InstanceKind): boolean {
    if (kind !== 'server' || this.target.group === undefined) return false;
    return !this.layoutServers.has(address) && !this.listed.has(address);
  }

  private get names(): readonly string[] {
    if (this.target.name !== null) return [this.target.name];
    const views = this.seeds.flatMap((seed) => this.probes.get(seed)?.reading?.lastResponse?.masters ?? []);
    return [...new Set(views.map(({ name }) => name))].sort();
  }

  /** The servers that a group of `vedette serve` lists work while their members hang, so they are probed without a member's report. */
  private get listed(): ReadonlyMap<string, InstanceKind> {
    return this.target.group?.().instances ?? new Map();
  }

  private namedBy({ masters, cluster, info }: InstanceResponse): Map<string, InstanceKind> {
    const named = new Map<string, InstanceKind>();
    // The replicas of a managed service have addresses that nobody else reaches.
    if (this.target.mode === 'standalone') return named;
    const isFollowing =
      this.target.group === undefined
        ? this.guardsPassword && info.get('master_link_status') === 'up'
        : info.get('durable_state') === 'following';
    if (isFollowing && cluster === null) named.set(addressIn(info, 'master_host', 'master_port'), 'server');
    // Sentinels do not list a replica with `replica-announced no`, but they may promote it.
    if (cluster === null && info.get('role') === 'master')
      for (const address of listedReplicas(info).keys()) named.set(address, 'server');
    for (const { address } of cluster?.nodes.values() ?? []) {
      if (address !== null) named.set(formatAddress(address), 'node');
    }
    const names = new Set(masters.length === 0 ? [] : this.names);
    for (const { name, master, fields, replicas, sentinels } of masters) {
      if (!names.has(name)) continue;
      named.set(master, 'server');
      for (const server of [fields, ...replicas]) named.set(addressIn(server), 'server');
      for (const sentinel of sentinels) named.set(addressIn(sentinel), 'sentinel');
    }
    return named;
  }

  private add(address: string, kind: InstanceKind): InstanceProbe {
    const { timeoutMs } = this.target;
    const credentials = (): Credentials => this.credentialsAt(splitAddress(address), kind);
    const probe: InstanceProbe = new InstanceProbe(this.platform, {
      address,
      kind,
      // A server may turn out to be that of a member.
      get credentials() {
        return credentials();
      },
      masterName: this.target.name,
      isOnlyRead: kind === 'sentinel' && this.target.group !== undefined,
      clientName:
        kind === 'sentinel' || this.isExternal(address, kind) ? undefined : observerNameIn(this.target),
      timeoutMs,
      onDisconnect: () => void this.read(probe),
    });
    this.probes.set(address, probe);
    return probe;
  }
}

/**
 * The client name for monitoring. The servers of `vedette serve` do not count such a connection as an application, and keep room for it.
 * Elsewhere the user may lack the permission to set it.
 */
export function observerNameIn({ group }: Pick<Target, 'group'>): typeof OBSERVER_NAME | undefined {
  return group === undefined ? undefined : OBSERVER_NAME;
}
