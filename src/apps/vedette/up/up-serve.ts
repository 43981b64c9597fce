/** Shows three members of `vedette serve` in `vedette up serve`. */
import { formatAddress } from '../../../client/address.js';
import { LocalFailoverObserver } from '../../../operations/monitoring/live/local-failover-observer.js';
import { DEFAULT_TIMEOUT_MS } from '../../../operations/monitoring/reading/topology-survey.js';
import type { Platform } from '../../../base/platform/platform.js';
import { addressOf, checkedList, CLIENT_PORT, isMemberName } from '../../../member/model/member-list.js';
import type { Member } from '../../topologies/member.js';
import type { Roles } from '../../topologies/control/roles.js';
import {
  namesFrom,
  serveGroupPorts,
  type ServeGroupSettings,
  type ServeGroupTopology,
} from '../../topologies/serve/serve-group-topology.js';
import { startServeMembers } from '../../topologies/serve/start-serve-group.js';
import type { TopologyProxy } from '../../topologies/topology-proxy.js';
import { HOST, requireFreePorts, waitForFreePorts } from '../../topologies/topology.js';
import type { OutputPrinter } from '../output-printer.js';
import { accessToMembers, type Access } from '../target-flags.js';
import { serveVariables } from '../exec-environment-variables.js';
import { invocationOf } from '../command-invocation.js';
import { COUNTER_KEY } from './demo-counter.js';
import type { TopologyPresenter } from './topology-presenter.js';
import { portsNear, startAtPort } from './free-port-suggestions.js';
import type { Relays } from './network-relay-options.js';

export async function demonstrateServe(
  platform: Platform,
  settings: Omit<ServeGroupSettings, 'port'>,
  { port, mayMove }: { readonly port: number; readonly mayMove: boolean },
  relays: Pick<Relays, 'newNetwork'>,
): Promise<TopologyPresenter> {
  const { shardCount, directory } = settings;
  checkedList(namesFrom(port || CLIENT_PORT), [], false, shardCount);
  const others = portsNear(port, CLIENT_PORT)
    .filter((other) => isMemberName(`${HOST}:${other + 2}`))
    .map((other) => ({ options: `--port ${other}`, ports: serveGroupPorts(other, shardCount) }));
  const choice = { port, mayMove: mayMove && directory === undefined };
  return startAtPort(platform, choice, others, async (wanted) => {
    // The members of an earlier run may still be exiting. Waiting for them is needed only if no other ports may be used.
    const check = choice.mayMove ? requireFreePorts : waitForFreePorts;
    if (wanted !== 0) await check(platform, serveGroupPorts(wanted, shardCount));
    const all = { ...settings, port: wanted, ...relays.newNetwork() };
    // The keyboard shortcuts apply faults to the first master, which should be the one with the demo counter's key.
    const { topology, roles, firstMaster } = await startServeMembers(platform, all, COUNTER_KEY);
    return new ServeDemonstration(platform, topology, roles, firstMaster);
  });
}

class ServeDemonstration implements TopologyPresenter {
  readonly observer: LocalFailoverObserver;

  constructor(
    private readonly platform: Platform,
    readonly topology: ServeGroupTopology,
    readonly roles: Roles,
    readonly firstMaster: Member,
  ) {
    this.observer = new LocalFailoverObserver(platform, topology.observed);
  }

  get proxy(): TopologyProxy | null {
    return this.topology.proxy;
  }

  get publicAddresses(): ReadonlyMap<string, string> {
    const kinds = ['server', 'sentinel'] as const;
    return new Map(
      this.topology.names.flatMap((name) =>
        kinds.map((kind) => [formatAddress(addressOf(name, kind)), name]),
      ),
    );
  }

  access(): Promise<Access> {
    return accessToMembers(
      this.platform,
      // An empty password overrides the user's environment variables too.
      { timeout: DEFAULT_TIMEOUT_MS, password: this.topology.password ?? '' },
      this.topology.names,
      'show',
    );
  }

  environment(): Record<string, string> {
    return serveVariables(this.topology);
  }

  readyFields(): object {
    const { names: members, masterName, sentinelAddresses, shardServers, proxyAddress } = this.topology;
    const sentinels = sentinelAddresses.map((address) => formatAddress(address));
    const discovery = shardServers === null ? { masterName, sentinels } : { nodes: shardServers.addresses };
    return { members, ...discovery, proxy: formatAddress(proxyAddress) };
  }

  introduce(screen: OutputPrinter): void {
    const { names, directory, proxyAddress } = this.topology;
    screen.field('members', names.join(' '));
    screen.field('proxy', formatAddress(proxyAddress), '(a separate proxy, unaffected by faults)');
    screen.field('files', directory);
    screen.line();
    screen.indented(`${invocationOf(this.platform, 'vedette-cli')} -p ${proxyAddress.port}`);
    screen.indented(`${invocationOf(this.platform, 'vedette')} status ${names.join()}`);
  }

  explainRestart({ name }: Member): Promise<string> {
    return Promise.resolve(
      `${name} is catching up. Press s to see when the group can tolerate another failure.`,
    );
  }
}
