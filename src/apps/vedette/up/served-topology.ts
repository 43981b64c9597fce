/** Three members of `vedette serve` on neighbouring ports of this machine, and a proxy that no fault hits. */
import { formatAddress } from '../../../client/address.js';
import type { Platform } from '../../../base/platform/platform.js';
import { addressOf, parseMemberName, type MemberName } from '../../../member/model/member-list.js';
import { LabError } from '../../topologies/errors.js';
import { Member } from '../../topologies/member.js';
import { executablePath } from '../../topologies/programs.js';
import type { TopologyProxy } from '../../topologies/topology-proxy.js';
import { HOST, Topology, type TopologySettings } from '../../topologies/topology.js';
import { waitUntil } from '../../topologies/wait.js';
import { MemberAccess } from '../serve/member-access.js';
import { startServedProxy } from './served-proxy.js';

const MEMBER_COUNT = 3;
const PORT_KINDS = ['clients', 'http', 'peers', 'server', 'sentinel'] as const;
const SHOWN_LOG_LINES = 5;
/** The members have no password, whatever the user's variables say. */
export const NO_LOGIN = { password: '' };

export interface ServedSettings extends Pick<TopologySettings, 'directory' | 'startTimeoutMs'> {
  /** The first member's port for clients. The proxy has the one below. */
  readonly port: number;
  readonly downAfterMs?: number;
}

/** All ports of the members and the proxy. @throws ServeError */
export function servedPorts(port: number): number[] {
  return [
    port - 1,
    ...namesFrom(port).flatMap((name) => PORT_KINDS.map((kind) => addressOf(name, kind).port)),
  ];
}

function namesFrom(port: number): MemberName[] {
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

  /** The running member whose server works as master; null during a failover. */
  async master(): Promise<Member | null> {
    const access = new MemberAccess(this.platform, NO_LOGIN);
    const list = { names: this.names, witnesses: [], isCluster: false };
    for (const [index, member] of this.members.entries())
      if (member.state === 'running' && (await access.leads(this.names[index], list))) return member;
    return null;
  }

  override async close(): Promise<void> {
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
    this.proxy ??= await startServedProxy(platform, names, this.settings.port - 1);
  }

  protected openRelays(): Promise<void> {
    return this.relay(this.members);
  }
}
