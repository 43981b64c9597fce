/** Three members of `vedette serve` on neighbouring ports of this machine, and a proxy that no fault hits. */
import { formatAddress } from '../../../client/address.js';
import type { Platform } from '../../../base/platform/platform.js';
import { shardedLayoutOf } from '../../../member/model/layout.js';
import {
  addressOf,
  parseMemberName,
  requiredPorts,
  type MemberName,
} from '../../../member/model/member-list.js';
import { LabError } from '../../topologies/errors.js';
import { Member } from '../../topologies/member.js';
import { executablePath } from '../../topologies/programs.js';
import type { TopologyProxy } from '../../topologies/topology-proxy.js';
import { HOST, Topology, type TopologySettings } from '../../topologies/topology.js';
import { waitUntil } from '../../topologies/wait.js';
import { MemberAccess } from '../serve/member-access.js';
import { COUNTER_KEY } from './running-counter.js';
import { ShardServers } from './shard-servers.js';
import { startServedProxy } from './served-proxy.js';

const MEMBER_COUNT = 3;
const SHOWN_LOG_LINES = 5;
/** The members have no password, whatever the user's variables say. */
export const NO_LOGIN = { password: '' };

export interface ServedSettings extends Pick<TopologySettings, 'directory' | 'startTimeoutMs'> {
  /** The first member's port for clients. The proxy has the one below. */
  readonly port: number;
  readonly downAfterMs?: number;
  readonly shardCount?: number;
}

/** All ports of the members and the proxy. @throws ServeError */
export function servedPorts(port: number, shardCount?: number): number[] {
  return [port - 1, ...namesFrom(port).flatMap((name) => requiredPorts(name, shardCount))];
}

export function namesFrom(port: number): MemberName[] {
  return Array.from({ length: MEMBER_COUNT }, (_, index) =>
    parseMemberName(formatAddress({ host: HOST, port: port + index })),
  );
}

export class ServedTopology extends Topology {
  readonly masterName = 'mymaster';
  readonly names: readonly MemberName[];
  /** Each has the address of its server, under which failovers and the page name it. */
  readonly members: readonly Member[];
  proxy: TopologyProxy | null = null;
  /** Null without shards. */
  shardServers: ShardServers | null = null;

  constructor(
    platform: Platform,
    private readonly settings: ServedSettings,
  ) {
    super(platform, { ownSessions: true, ...settings });
    this.names = namesFrom(settings.port);
    // The user's variables may name the backups or the source of a real group.
    const inherited = Object.keys(platform.processes.environment).filter((name) =>
      name.startsWith('VEDETTE_'),
    );
    const environment = Object.fromEntries(inherited.map((name) => [name, '']));
    const flags = [
      '--members',
      this.names.join(),
      '--dir',
      'data',
      ...(settings.shardCount === undefined ? [] : ['--shards', `${settings.shardCount}`]),
      ...(settings.downAfterMs === undefined ? [] : ['--down-after', `${settings.downAfterMs}`]),
    ];
    this.members = this.names.map(
      (name, index) =>
        new Member(platform, {
          role: 'server',
          engine: 'vedette',
          configuration: [],
          command: [executablePath('vedette'), 'serve', '--self', name, ...flags],
          isSupervisor: true,
          environment,
          ...this.placeOf(`member-${index + 1}`, addressOf(name, 'server').port),
        }),
    );
  }

  /** The running member whose server is the master, with shards that of the counter; null during a failover. */
  async master(): Promise<Member | null> {
    if (this.shardServers !== null) return this.shardServers.masterOf(COUNTER_KEY);
    const access = new MemberAccess(this.platform, NO_LOGIN);
    const list = { names: this.names, witnesses: [], isCluster: false };
    for (const [index, member] of this.members.entries())
      if (member.state === 'running' && (await access.leads(this.names[index], { list }))) return member;
    return null;
  }

  override async close(): Promise<void> {
    this.shardServers?.close();
    await this.proxy?.close();
    await super.close();
  }

  protected async bringUp(leftMs: () => number): Promise<void> {
    const { platform, names } = this;
    await Promise.all(this.members.map((member) => member.start(leftMs())));
    const access = new MemberAccess(platform, NO_LOGIN);
    for (const [index, member] of this.members.entries())
      await waitUntil(platform, leftMs(), async () => {
        if (member.state === 'down') {
          const lines = member.readLog().trim().split('\n').slice(-SHOWN_LOG_LINES);
          throw new LabError('NOT_STARTED', `${member.name} exited:\n${lines.join('\n')}`);
        }
        const { isReady, notes } = await access.ask(names[index]);
        return isReady ? null : `${member.name}. ${notes.join(' ')}`;
      });
    // A directory from an earlier run keeps its own number of shards.
    const layout = shardedLayoutOf((await access.ask(names[0])).group);
    this.shardServers ??= layout && new ShardServers(platform, this, layout);
    this.proxy ??= await startServedProxy(platform, names, this.settings.port - 1);
  }

  protected openRelays(): Promise<void> {
    return this.relay(this.members);
  }
}
