/** Shows three members of `vedette serve` in `vedette up serve`. */
import { formatAddress } from '../../../client/address.js';
import { LocalObserver } from '../../../operations/monitoring/live/local-observer.js';
import { DEFAULT_TIMEOUT_MS } from '../../../operations/monitoring/reading/survey.js';
import type { Platform } from '../../../base/platform/platform.js';
import { addressOf, checkedList, CLIENT_PORT, isMemberName } from '../../../member/model/member-list.js';
import type { Member } from '../../topologies/member.js';
import type { TopologyProxy } from '../../topologies/topology-proxy.js';
import { HOST, waitForFreePorts } from '../../topologies/topology.js';
import { defaultLimitMs, waitUntil } from '../../topologies/wait.js';
import type { Screen } from '../screen.js';
import { accessToMembers, type Access } from '../target-flags.js';
import { typedCommand } from '../typed-command.js';
import type { Demonstration } from './demonstration.js';
import { portsNear, withAdviceOnPorts } from './port-advice.js';
import { namesFrom, NO_LOGIN, servedPorts, ServedTopology, type ServedSettings } from './served-topology.js';

/** Members start their servers one after the other, so they get a multiple of the usual time. */
const START_FACTOR = 4;

export async function demonstrateServe(platform: Platform, settings: ServedSettings): Promise<Demonstration> {
  const { shardCount } = settings;
  checkedList(namesFrom(settings.port), [], false, shardCount);
  const others = portsNear(settings.port, CLIENT_PORT)
    .filter((port) => isMemberName(`${HOST}:${port + 2}`))
    .map((port) => ({ options: `--port ${port}`, ports: servedPorts(port, shardCount) }));
  await withAdviceOnPorts(platform, others, () =>
    waitForFreePorts(platform, servedPorts(settings.port, shardCount)),
  );
  const limitMs = defaultLimitMs(platform);
  const topology = new ServedTopology(platform, { startTimeoutMs: START_FACTOR * limitMs, ...settings });
  try {
    await topology.start();
    let master: Member | null = null;
    await waitUntil(platform, limitMs, async () =>
      (master = await topology.master()) === null ? 'no master' : null,
    );
    return new ServeDemonstration(platform, topology, master!, topology.proxy!);
  } catch (error) {
    await topology.close();
    throw error;
  }
}

class ServeDemonstration implements Demonstration {
  readonly observer: LocalObserver;

  constructor(
    private readonly platform: Platform,
    readonly topology: ServedTopology,
    readonly firstMaster: Member,
    readonly proxy: TopologyProxy,
  ) {
    const { members, names, masterName, password, shardServers } = topology;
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
        address,
        announced: address,
        call: member.call.bind(member),
      };
    });
    this.observer = new LocalObserver(platform, {
      ...(shardServers === null
        ? { members: [...members, ...sentinels], masterName }
        : { members: shardServers.all }),
      password,
      forClients: () => topology.forClients(),
    });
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
      { timeout: DEFAULT_TIMEOUT_MS, ...NO_LOGIN },
      this.topology.names,
      'show',
    );
  }

  environment(): Record<string, string> {
    const { names, masterName, directory, shardServers } = this.topology;
    return {
      VEDETTE_MEMBERS: names.join(),
      ...(shardServers === null
        ? { VEDETTE_MASTER_NAME: masterName, VEDETTE_SENTINELS: this.sentinels.join() }
        : { VEDETTE_NODES: shardServers.addresses.join() }),
      VEDETTE_PROXY: formatAddress(this.proxy.address),
      VEDETTE_DIRECTORY: directory,
    };
  }

  readyFields(): object {
    const { names: members, masterName, shardServers } = this.topology;
    const discovery =
      shardServers === null ? { masterName, sentinels: this.sentinels } : { nodes: shardServers.addresses };
    return { members, ...discovery, proxy: formatAddress(this.proxy.address) };
  }

  introduce(screen: Screen): void {
    const { names, directory } = this.topology;
    screen.field('members', names.join(' '));
    screen.field('proxy', formatAddress(this.proxy.address), '(a separate proxy, unaffected by faults)');
    screen.field('files', directory);
    screen.line();
    screen.indented(`${typedCommand(this.platform, 'vedette-cli')} -p ${this.proxy.address.port}`);
    screen.indented(`${typedCommand(this.platform, 'vedette')} status ${names.join()}`);
  }

  masterToFault(): Promise<Member | null> {
    return this.topology.master();
  }

  groupOf(): Promise<readonly Member[]> {
    return Promise.resolve(this.topology.members);
  }

  explainRestart({ name }: Member): Promise<string> {
    return Promise.resolve(
      `${name} is catching up. Press s to see when the group can tolerate another failure.`,
    );
  }

  private get sentinels(): string[] {
    return this.topology.names.map((name) => formatAddress(addressOf(name, 'sentinel')));
  }
}
