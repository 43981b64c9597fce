/** Shows a cluster in `vedette up cluster`: the masters, which share the slots, and their replicas. */
import { formatAddress } from '../../../client/address.js';
import { LocalFailoverObserver } from '../../../operations/monitoring/live/local-failover-observer.js';
import type { Platform } from '../../../base/platform/platform.js';
import {
  startClusterTopology,
  type ClusterTopology,
  type ClusterTopologySettings,
} from '../../topologies/cluster/cluster-topology.js';
import { NodeRoles } from '../../topologies/control/node-roles.js';
import { addressesOf, clusterVariables } from '../exec-environment-variables.js';
import type { TopologyPresenter } from './topology-presenter.js';
import type { Member } from '../../topologies/member.js';
import type { TopologyProxy } from '../../topologies/topology-proxy.js';
import type { OutputPrinter } from '../output-printer.js';
import type { Access } from '../target-flags.js';
import { invocationOf } from '../command-invocation.js';
import { introduceTls, tlsFlagsFor } from './tls-output.js';
import { accessTo } from './monitoring-target.js';

export async function demonstrateCluster(
  platform: Platform,
  options: ClusterTopologySettings,
): Promise<TopologyPresenter> {
  return new ClusterDemonstration(platform, await startClusterTopology(platform, options));
}

class ClusterDemonstration implements TopologyPresenter {
  readonly roles: NodeRoles;
  readonly observer: LocalFailoverObserver;

  constructor(
    private readonly platform: Platform,
    readonly topology: ClusterTopology,
  ) {
    this.roles = new NodeRoles(topology);
    this.observer = new LocalFailoverObserver(platform, topology);
  }

  get proxy(): TopologyProxy | null {
    return this.topology.proxy;
  }

  get firstMaster(): Member {
    return this.topology.firstMasters[0]!;
  }

  access(): Promise<Access> {
    return Promise.resolve(accessTo(this.platform, this.topology));
  }

  environment(): Record<string, string> {
    return clusterVariables(this.topology);
  }

  readyFields(): object {
    const { firstMasters, firstReplicas } = this.topology;
    const proxy = this.proxy === null ? {} : { proxy: formatAddress(this.proxy.address) };
    return { masters: addressesOf(firstMasters), replicas: addressesOf(firstReplicas), ...proxy };
  }

  introduce(screen: OutputPrinter): void {
    const { firstMasters, firstReplicas, directory } = this.topology;
    const { host, port } = firstMasters[0]!.announced;
    screen.field('masters', addressesOf(firstMasters).join(' '));
    if (firstReplicas.length > 0) screen.field('replicas', addressesOf(firstReplicas).join(' '));
    if (this.proxy !== null)
      screen.field('proxy', formatAddress(this.proxy.address), '(looks like one server)');
    screen.field('files', directory);
    introduceTls(screen, this.topology);
    screen.line();
    const flags = tlsFlagsFor(this.topology);
    const target = this.proxy === null ? `-c -p ${port}` : `-p ${this.proxy.address.port}`;
    screen.indented(`${invocationOf(this.platform, 'vedette-cli')} ${target}${flags}`);
    if (flags === '') screen.indented(`new Redis.Cluster([{ host: '${host}', port: ${port} }])`);
  }

  /** No explanation is needed, because the other nodes immediately turn a replaced master into a replica. */
  explainRestart(): Promise<null> {
    return Promise.resolve(null);
  }
}
