/**
 * Shows a sentinel topology in `vedette up sentinel`: one master, its replicas, and the sentinels that monitor them.
 */
import { formatAddress } from '../../../client/address.js';
import { LocalFailoverObserver } from '../../../operations/monitoring/live/local-failover-observer.js';
import type { Platform } from '../../../base/platform/platform.js';
import { SentinelRoles } from '../../topologies/control/sentinel-roles.js';
import { addressesOf, sentinelVariables } from '../exec-environment-variables.js';
import type { TopologyPresenter } from './topology-presenter.js';
import type { Member } from '../../topologies/member.js';
import type { OutputPrinter } from '../output-printer.js';
import {
  startSentinelTopology,
  type SentinelTopology,
  type SentinelTopologySettings,
} from '../../topologies/sentinel-topology.js';
import type { TopologyProxy } from '../../topologies/topology-proxy.js';
import type { Access } from '../target-flags.js';
import { invocationOf } from '../command-invocation.js';
import { introduceTls, tlsFlagsFor } from './tls-output.js';
import { accessTo } from './monitoring-target.js';

export async function demonstrateSentinel(
  platform: Platform,
  options: SentinelTopologySettings,
): Promise<TopologyPresenter> {
  return new SentinelDemonstration(platform, await startSentinelTopology(platform, options));
}

class SentinelDemonstration implements TopologyPresenter {
  readonly roles: SentinelRoles;
  readonly observer: LocalFailoverObserver;

  constructor(
    private readonly platform: Platform,
    readonly topology: SentinelTopology,
  ) {
    this.roles = new SentinelRoles(topology);
    this.observer = new LocalFailoverObserver(platform, topology);
  }

  get firstMaster(): Member {
    return this.topology.firstMaster;
  }

  get proxy(): TopologyProxy | null {
    return this.topology.proxy;
  }

  access(): Promise<Access> {
    return Promise.resolve(accessTo(this.platform, this.topology));
  }

  environment(): Record<string, string> {
    return sentinelVariables(this.topology);
  }

  readyFields(): object {
    const { masterName, sentinels } = this.topology;
    const [master, ...replicas] = this.serverAddresses;
    const proxy = this.proxy === null ? {} : { proxy: formatAddress(this.proxy.address) };
    return { masterName, master, replicas, sentinels: addressesOf(sentinels), ...proxy };
  }

  introduce(screen: OutputPrinter): void {
    const { masterName, sentinels, directory } = this.topology;
    const [master, ...replicas] = this.serverAddresses;
    const [sentinel] = sentinels as [Member, ...Member[]];
    const { host, port } = sentinel.announced;
    if (this.proxy !== null)
      screen.field('proxy', formatAddress(this.proxy.address), '(always reaches the master)');
    screen.field('master', master!);
    if (replicas.length > 0) screen.field('replicas', replicas.join(' '));
    screen.field('sentinels', addressesOf(sentinels).join(' '));
    screen.field('name', masterName);
    screen.field('files', directory);
    introduceTls(screen, this.topology);
    screen.line();
    const typed = (name: string): string => invocationOf(this.platform, name);
    const flags = tlsFlagsFor(this.topology);
    screen.indented(`${typed('vedette-cli')} -p ${(this.proxy ?? this.firstMaster).address.port}${flags}`);
    screen.indented(
      `${typed('vedette')} discover --sentinel ${host}:${port} --name ${masterName} --watch${flags}`,
    );
    // docs/reference/library.md shows the options of clients for TLS.
    if (flags !== '') return;
    screen.line(`  new Redis({ sentinels: [{ host: '${host}', port: ${port} }],`);
    screen.line(`              name: '${masterName}' })`);
  }

  async explainRestart(member: Member): Promise<string | null> {
    if (member.role !== 'server' || !this.isReplaced(member)) return null;
    const [role] = [await member.call('ROLE')].flat();
    if (role !== 'master' || this.isFast) return null;
    return `${member.name} is still a master until the sentinels make it a replica, after about 8 s as with Redis. Clients do not use it.`;
  }

  private get isFast(): boolean {
    const { sentinels, masterName } = this.topology;
    return sentinels.some(
      (sentinel) => sentinel.configured(`sentinel down-when-refused ${masterName}`) === 'yes',
    );
  }

  /** Whether the sentinels now direct clients to another master. */
  private isReplaced(member: Member): boolean {
    const { master } = this.observer.discovery!;
    return master !== null && master.address.port !== member.address.port;
  }

  /** The addresses of the data servers, the master's first. */
  private get serverAddresses(): string[] {
    const { firstMaster, servers } = this.topology;
    return addressesOf([firstMaster, ...servers.filter((server) => server !== firstMaster)]);
  }
}
