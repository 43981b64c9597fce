/** Shows three members of `vedette serve` in `vedette up serve`. */
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import { LocalFailoverObserver } from '../../../operations/monitoring/live/local-failover-observer.js';
import { DEFAULT_TIMEOUT_MS } from '../../../operations/monitoring/reading/topology-survey.js';
import { RESERVED_DIRECTIVES } from '../../../base/config/scopes.js';
import type { Platform } from '../../../base/platform/platform.js';
import { addressOf, checkedList, CLIENT_PORT, isMemberName } from '../../../member/model/member-list.js';
import { CONTROL_USER, type LineArgs } from '../../topologies/imported/imported-logins.js';
import { textOfLines, type ImportedConfiguration } from '../../topologies/imported/imported-configuration.js';
import type { Member } from '../../topologies/member.js';
import { ReservedPorts } from '../../topologies/ports/reserved-ports.js';
import type { TopologyProxy } from '../../topologies/topology-proxy.js';
import { HOST, requireFreePorts, waitForFreePorts } from '../../topologies/topology.js';
import { defaultLimitMs, waitUntil } from '../../topologies/wait.js';
import type { OutputPrinter } from '../output-printer.js';
import { accessToMembers, type Access } from '../target-flags.js';
import { commonVariables } from '../exec-environment-variables.js';
import { invocationOf } from '../command-invocation.js';
import type { TopologyPresenter } from './topology-presenter.js';
import { portsNear, startAtPort, usedOf } from './free-port-suggestions.js';
import type { Relays } from './network-relay-options.js';
import { ServeGroupRoles } from './serve-group-roles.js';
import {
  MEMBER_COUNT,
  namesFrom,
  serveGroupPorts,
  ServeGroupTopology,
  type ServeGroupSettings,
} from './serve-group-topology.js';

/** Members start their servers one after the other, so they get a multiple of the usual time. */
const START_FACTOR = 4;

/** The distances of a member's ports that lie in other blocks of {@link ReservedPorts}, and the distance of its highest port. */
const NEAR_PORT_DISTANCES = [1000, 2000, 3000];
const FAR_PORT_DISTANCE = 20_000;
const SHARD_PORT_STEP = 20;

/** The part of the user's file that members accept. They manage replication, persistence and the default user themselves. */
export function memberConfiguration(imported: ImportedConfiguration | null): Pick<
  ServeGroupSettings,
  'access' | 'sources' | 'directives'
> & {
  /** The names of the lines that are left out. */
  readonly managed: readonly string[];
} {
  if (imported === null) return { managed: [] };
  const isManaged = ([name, user]: LineArgs): boolean =>
    name in RESERVED_DIRECTIVES ||
    name === 'rename-command' ||
    // An imported configuration must not weaken the members' fsync policy, just as a migration does not.
    name.includes('appendfsync') ||
    (name === 'user' && /^(default$|vedette-)/.test(user));
  const { server: password } = imported.access.passwords;
  const managed = imported.serverLines
    .filter((args) => isManaged(args) && args[0] !== 'requirepass' && args[1] !== CONTROL_USER)
    .map(([name, user]) => (name === 'user' ? `user ${user}` : name));
  return {
    access: { control: { password }, passwords: { server: password, sentinel: password } },
    sources: imported.sources,
    directives: textOfLines(imported.serverLines.filter((args) => !isManaged(args))),
    managed: [...new Set(managed)],
  };
}

export async function demonstrateServe(
  platform: Platform,
  settings: Omit<ServeGroupSettings, 'port'>,
  { port, mayMove }: { readonly port: number; readonly mayMove: boolean },
  relays: Pick<Relays, 'newNetwork'>,
): Promise<ServeDemonstration> {
  const { shardCount, directory } = settings;
  checkedList(namesFrom(port || CLIENT_PORT), [], false, shardCount);
  const others = portsNear(port, CLIENT_PORT)
    .filter((other) => isMemberName(`${HOST}:${other + 2}`))
    .map((other) => ({ options: `--port ${other}`, ports: serveGroupPorts(other, shardCount) }));
  const choice = { port, mayMove: mayMove && directory === undefined };
  return startAtPort(platform, choice, others, async (wanted) => {
    const reserved = new ReservedPorts(platform);
    const first = wanted === 0 ? await reservePorts(platform, reserved, shardCount) : wanted;
    // The members of an earlier run may still be exiting. Waiting for them is needed only if no other ports may be used.
    await (choice.mayMove ? requireFreePorts : waitForFreePorts)(
      platform,
      serveGroupPorts(first, shardCount),
    );
    const startTimeoutMs = START_FACTOR * defaultLimitMs(platform);
    const topology = new ServeGroupTopology(platform, {
      startTimeoutMs,
      ...settings,
      port: first,
      ...relays.newNetwork(),
    });
    topology.keepReserved(reserved);
    return demonstrate(platform, topology);
  });
}

/** @returns the first member's port */
async function reservePorts(
  platform: Platform,
  reserved: ReservedPorts,
  shardCount?: number,
): Promise<number> {
  const shardBlocks = Array.from(
    { length: (shardCount ?? 1) - 1 },
    (_, index) => SHARD_PORT_STEP * (index + 1),
  );
  const distances = [...new Set([...NEAR_PORT_DISTANCES, ...shardBlocks])];
  for (;;) {
    // The first port of the reserved range is the proxy's.
    const port = 1 + (await reserved.reserveRange(1 + MEMBER_COUNT, FAR_PORT_DISTANCE, distances));
    if ((await usedOf(platform, serveGroupPorts(port, shardCount))).length === 0) return port;
  }
}

async function demonstrate(platform: Platform, topology: ServeGroupTopology): Promise<ServeDemonstration> {
  try {
    await topology.start();
    const roles = await ServeGroupRoles.of(topology);
    let master: Member | undefined;
    await waitUntil(platform, defaultLimitMs(platform), async () =>
      ([master] = await roles.masters()).length === 0 ? 'no master' : null,
    );
    return new ServeDemonstration(platform, topology, roles, master!);
  } catch (error) {
    await topology.close();
    throw error;
  }
}

class ServeDemonstration implements TopologyPresenter {
  readonly observer: LocalFailoverObserver;
  private readonly proxyAddress: HostAndPort;

  constructor(
    private readonly platform: Platform,
    readonly topology: ServeGroupTopology,
    readonly roles: ServeGroupRoles,
    readonly firstMaster: Member,
  ) {
    const { members, names, masterName, logins, shardServers } = topology;
    this.proxyAddress = topology.proxy!.address;
    // A member publishes the steps of a failover at its port for Sentinel clients.
    const sentinels = members.map((member, index) => {
      const { name, engine, state, logFile } = member;
      const address = addressOf(names[index], 'sentinel');
      return {
        name,
        engine,
        state,
        logFile,
        role: 'sentinel',
        address: { host: member.address.host, port: address.port },
        announced: address,
        call: member.call.bind(member),
      };
    });
    this.observer = new LocalFailoverObserver(platform, {
      ...(shardServers === null
        ? { members: [...members, ...sentinels], masterName }
        : { members: shardServers.all }),
      logins,
      forClients: () => topology.forClients(),
    });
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
      { timeout: DEFAULT_TIMEOUT_MS, ...this.topology.loginFlags },
      this.topology.names,
      'show',
    );
  }

  environment(): Record<string, string> {
    const { names, masterName, shardServers } = this.topology;
    return {
      VEDETTE_MEMBERS: names.join(),
      ...(shardServers === null
        ? { VEDETTE_MASTER_NAME: masterName, VEDETTE_SENTINELS: this.sentinels.join() }
        : { VEDETTE_NODES: shardServers.addresses.join() }),
      VEDETTE_PROXY: formatAddress(this.proxyAddress),
      ...commonVariables(this.topology),
    };
  }

  readyFields(): object {
    const { names: members, masterName, shardServers } = this.topology;
    const discovery =
      shardServers === null ? { masterName, sentinels: this.sentinels } : { nodes: shardServers.addresses };
    return { members, ...discovery, proxy: formatAddress(this.proxyAddress) };
  }

  introduce(screen: OutputPrinter): void {
    const { names, directory } = this.topology;
    screen.field('members', names.join(' '));
    screen.field('proxy', formatAddress(this.proxyAddress), '(a separate proxy, unaffected by faults)');
    screen.field('files', directory);
    screen.line();
    screen.indented(`${invocationOf(this.platform, 'vedette-cli')} -p ${this.proxyAddress.port}`);
    screen.indented(`${invocationOf(this.platform, 'vedette')} status ${names.join()}`);
  }

  explainRestart({ name }: Member): Promise<string> {
    return Promise.resolve(
      `${name} is catching up. Press s to see when the group can tolerate another failure.`,
    );
  }

  get sentinelAddresses(): HostAndPort[] {
    return this.topology.names.map((name) => addressOf(name, 'sentinel'));
  }

  private get sentinels(): string[] {
    return this.sentinelAddresses.map((address) => formatAddress(address));
  }
}
