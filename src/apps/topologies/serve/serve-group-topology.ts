/** Three members of `vedette serve` on neighboring ports of this machine, and a proxy that no fault hits. */
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import { ClientConnection } from '../../../client/connection.js';
import { isError } from '../../../base/platform/is-error.js';
import type { Platform } from '../../../base/platform/platform.js';
import { shardedLayoutOf } from '../../../member/model/shard-layout.js';
import {
  addressOf,
  parseMemberName,
  requiredPorts,
  type MemberName,
} from '../../../member/model/member-list.js';
import { linesWith } from '../configuration.js';
import { LabError } from '../errors.js';
import { SOURCE_ADDRESS_VARIABLE } from '../fault-network.js';
import { CONFIGURATION_FILE, Member } from '../member.js';
import { executablePath } from '../programs.js';
import type { TopologyProxy } from '../topology-proxy.js';
import { HOST, Topology, type TopologySettings } from '../topology.js';
import { waitUntil } from '../wait.js';
import { noteTextsOf, type Report } from '../../../member/model/status-report.js';
import { passwordLogin } from '../../../member/model/internal-users.js';
import { queryMember } from '../../../member/peers/protocol.js';
import type { LocalTopology } from '../../../operations/monitoring/live/local-topology.js';
import { withoutInherited } from '../inherited-variables.js';
import { ShardServers } from './shard-servers.js';
import { startServeGroupProxy } from './serve-group-proxy.js';

export const MEMBER_COUNT = 3;
const SHOWN_LOG_LINES = 5;
const REPORT_TIMEOUT_MS = 2000;

export interface ServeGroupSettings extends Pick<
  TopologySettings,
  'directory' | 'password' | 'startTimeoutMs' | 'network' | 'access' | 'sources'
> {
  /** The first member's port for clients. The proxy has the one below. */
  readonly port: number;
  readonly downAfterMs?: number;
  readonly shardCount?: number;
  /** The lines of each member's `--config`. */
  readonly directives?: readonly string[];
}

/** All ports of the members and the proxy. @throws ServeError */
export function serveGroupPorts(port: number, shardCount?: number): number[] {
  return [port - 1, ...namesFrom(port).flatMap((name) => requiredPorts(name, shardCount))];
}

export function namesFrom(port: number, host = HOST): MemberName[] {
  return Array.from({ length: MEMBER_COUNT }, (_, index) =>
    parseMemberName(formatAddress({ host, port: port + index })),
  );
}

export class ServeGroupTopology extends Topology {
  readonly masterName = 'mymaster';
  readonly names: readonly MemberName[];
  /** Each member has the address of its server, by which failover events and the dashboard name it. */
  readonly members: readonly Member[];
  /** A platform whose connections to the members no link fault affects. */
  readonly direct: Platform;
  proxy: TopologyProxy | null = null;
  /** Null without shards. */
  shardServers: ShardServers | null = null;

  constructor(
    platform: Platform,
    private readonly settings: ServeGroupSettings,
  ) {
    super(platform, { ownSessions: true, ...settings });
    const { network, shardCount, downAfterMs, directives = [] } = settings;
    this.names = namesFrom(settings.port, this.host);
    this.direct =
      network === undefined ? platform : { ...platform, network: network.bypassing(platform.network) };
    const flags = [
      '--members',
      this.names.join(),
      '--dir',
      'data',
      ...(shardCount === undefined ? [] : ['--shards', `${shardCount}`]),
      ...(downAfterMs === undefined ? [] : ['--down-after', `${downAfterMs}`]),
    ];
    this.members = this.names.map((name, index) => {
      const location = this.locationOf(`member-${index + 1}`, addressOf(name, 'server').port);
      const source = network?.sourceOfMember(location.name) ?? null;
      const configuration = [...directives, ...linesWith({ 'bind-source-addr': source })];
      const memberFlags = [
        ...(network === undefined ? [] : ['--bind', location.address.host]),
        ...(configuration.length === 0 ? [] : ['--config', CONFIGURATION_FILE]),
      ];
      return new Member(platform, {
        engine: 'vedette',
        configuration,
        command: [executablePath('vedette'), 'serve', '--self', name, ...flags, ...memberFlags],
        isSupervisor: true,
        environment: {
          // The user's environment variables may name the backups or the migration source of a real group.
          ...withoutInherited(platform.processes.environment),
          VEDETTE_PASSWORD: this.password ?? '',
          [SOURCE_ADDRESS_VARIABLE]: source ?? '',
        },
        ...location,
      });
    });
  }

  get proxyAddress(): HostAndPort {
    return { host: this.host, port: this.settings.port - 1 };
  }

  get sentinelAddresses(): HostAndPort[] {
    return this.names.map((name) => addressOf(name, 'sentinel'));
  }

  /** The group for an observer of failovers. A member publishes their steps at its port for Sentinel clients. */
  get observed(): LocalTopology {
    const { members, masterName, logins, shardServers, sentinelAddresses } = this;
    const sentinels = members.map((member, index) => {
      const { name, engine, state, logFile } = member;
      const announced = sentinelAddresses[index];
      const address = { host: member.address.host, port: announced.port };
      return {
        name,
        engine,
        state,
        logFile,
        role: 'sentinel',
        address,
        announced,
        call: member.call.bind(member),
      };
    });
    return {
      ...(shardServers === null
        ? { members: [...members, ...sentinels], masterName }
        : { members: shardServers.all }),
      // The port for Sentinel clients has the login of the servers.
      logins: { server: logins.server, sentinel: logins.server },
      forClients: () => this.forClients(),
    };
  }

  /** Rejects if the member does not respond. */
  reportOf(member: Member): Promise<Report> {
    const { direct, password } = this;
    const login = passwordLogin(direct.hash, password === undefined ? [] : [password]);
    const request = { groupToken: null, ...login, wantsSecret: false, sender: null, order: null };
    const address = addressOf(this.nameOf(member), 'peers');
    const connection = new ClientConnection(direct, { address, connectTimeoutMs: REPORT_TIMEOUT_MS });
    return new Promise<Report>((resolve, reject) =>
      queryMember(connection, request, REPORT_TIMEOUT_MS, (response) =>
        isError(response)
          ? reject(new Error(`${member.name} gives no report: ${response.message}`, { cause: response }))
          : resolve(response.report),
      ),
    ).finally(() => connection.close());
  }

  nameOf(member: Member): MemberName {
    return this.names[this.members.indexOf(member)];
  }

  override clientAddressOf(member: Member): HostAndPort {
    return addressOf(this.nameOf(member), 'clients');
  }

  /** The members form a new group, so the proxy restarts too and forgets the former group. */
  override async restartFresh(): Promise<void> {
    await this.proxy?.close();
    this.proxy = null;
    await super.restartFresh();
  }

  override async close(): Promise<void> {
    this.shardServers?.close();
    await this.proxy?.close();
    await super.close();
  }

  protected async bringUp(remainingMs: () => number): Promise<void> {
    const { platform } = this;
    await Promise.all(this.members.map((member) => member.start(remainingMs())));
    for (const member of this.members)
      await waitUntil(platform, remainingMs(), async () => {
        if (member.state === 'down') {
          const lines = member.readLog().trim().split('\n').slice(-SHOWN_LOG_LINES);
          throw new LabError('NOT_STARTED', `${member.name} exited:\n${lines.join('\n')}`);
        }
        const report = await this.reportOf(member);
        return report.isReady ? null : `${member.name}. ${noteTextsOf(report).join(' ')}`;
      });
    // A directory from an earlier run keeps its own number of shards.
    const layout = shardedLayoutOf((await this.reportOf(this.members[0])).group);
    this.shardServers ??= layout && new ShardServers(this.direct, this, layout);
    this.proxy ??= await startServeGroupProxy(platform, this, this.proxyAddress.port);
  }

  protected async openRelays(): Promise<void> {
    await this.relay(this.members, (member) => requiredPorts(this.nameOf(member), this.settings.shardCount));
    await this.network?.expose({ host: HOST, port: this.proxyAddress.port });
  }
}
