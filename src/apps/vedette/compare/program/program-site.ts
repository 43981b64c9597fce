/** Connects the user's program to the topology of a trial: the addresses that it gets, and the taps on its connections. */
import { formatAddress } from '../../../../client/address.js';
import type { Platform } from '../../../../base/platform/platform.js';
import { RELAY_HOST, type FaultNetwork, type Tap } from '../../../topologies/fault-network.js';
import type { ReservedPorts } from '../../../topologies/ports/reserved-ports.js';
import { commonVariables, urlOf, withoutInherited, type Variables } from '../../topology-variables.js';
import { topologyOf, type Column } from '../settings.js';
import { serverName, type Subject } from '../subject.js';
import { CommandFacts } from './command-facts.js';
import { ConnectionTap, type Endpoint } from './connection-tap.js';
import { Traffic } from './traffic.js';

export class ProgramSite {
  /** The master that the fault is applied to. A proxy counts as that server until it has followed a failover. */
  faultedServer = '';
  private readonly taps = new Set<ConnectionTap>();

  private constructor(
    readonly traffic: Traffic,
    readonly variables: Variables,
  ) {}

  static async open(
    platform: Platform,
    subject: Subject,
    column: Column,
    network: FaultNetwork,
    ports: ReservedPorts,
  ): Promise<ProgramSite> {
    const { topology, masters } = subject;
    const { proxy } = topology;
    const traffic = new Traffic({
      facts: new CommandFacts(await masters[0]!.call('COMMAND')),
      shardCount: masters.length,
      shardOf: (key) => subject.shardOf(key),
      nowMs: () => platform.clock.monotonicMs(),
    });
    const address =
      proxy === null ? masters[0]!.announced : { host: RELAY_HOST, port: (await ports.take(1))[0]! };
    const site = new ProgramSite(traffic, {
      ...withoutInherited(platform.processes.environment),
      ...(proxy === null
        ? subject.variables()
        : { ...commonVariables(topology), VEDETTE_PROXY: formatAddress(address) }),
      VEDETTE_TOPOLOGY: topologyOf(column),
      REDIS_URL: urlOf(formatAddress(address), topology.password),
    });
    const endpoints = new Map<number, Endpoint>();
    if (proxy === null) {
      for (const [shard, master] of masters.entries()) {
        for (const member of [master, ...(await subject.control.roles.replicasOf(master))])
          endpoints.set(member.announced.port, { shard, server: () => serverName(member) });
      }
    } else {
      await network.forward(address.port, proxy.address);
      const server = (): string => (proxy.failovers === 0 ? site.faultedServer : formatAddress(address));
      endpoints.set(address.port, { shard: masters.length === 1 ? 0 : null, server });
    }
    network.tapFor = (port) => {
      const endpoint = endpoints.get(port);
      return endpoint === undefined ? null : site.newTap(endpoint);
    };
    return site;
  }

  /** Ends the record. Commands that were sent before this time and still have no reply count as failed. */
  stop(overdueMs: number): void {
    for (const tap of this.taps) tap.failUnanswered(overdueMs);
    this.traffic.stop();
  }

  private newTap(endpoint: Endpoint): Tap {
    const tap = new ConnectionTap(this.traffic, endpoint);
    this.taps.add(tap);
    return {
      fromClient: (bytes) => tap.fromClient(bytes),
      toClient: (bytes) => tap.toClient(bytes),
      close: () => {
        tap.close();
        this.taps.delete(tap);
      },
    };
  }
}
