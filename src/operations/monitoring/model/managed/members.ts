/** Joins each reported server of a group with the results of its probes. Pure. */
import { formatAddress } from '../../../../client/address.js';
import { splitAddress } from '../../../../client/printable-text.js';
import { addressOf, serverAddress } from '../../../../member/model/member-list.js';
import { hostsIn } from '../../../../member/model/shard-layout.js';
import type { Blocker } from '../../../../member/model/status-report.js';
import type { AssessmentContext } from '../rules/rule.js';
import { allServers, hasAddress, type Peer, type Topology } from '../topology.js';
import type { GroupServer, ReportedGroup } from './reported-group.js';

/**
 * The state of a member. `silent`: it sends no report. `idle`: it runs no server, because it has left or is not admitted. `unlisted`: only
 * servers know it.
 */
export type MemberRunState =
  'ready' | 'not ready' | 'stopping' | 'idle' | 'silent' | 'unlisted' | 'disk fails' | 'load fails';

export interface Member extends Partial<GroupServer> {
  readonly name: string;
  /** With `--shards`: the name of the member that runs this server. */
  readonly machine?: string;
  readonly state: MemberRunState;
  /** The member's own reason why its server does not work. */
  readonly fault?: Blocker;
  /** The member's server, then its port for Sentinel clients. */
  readonly components: readonly Peer[];
  readonly addresses: readonly string[];
}

export interface GroupContext extends AssessmentContext {
  readonly group: ReportedGroup;
  readonly members: Members;
}

export function isGroupContext(context: AssessmentContext): context is GroupContext {
  return 'members' in context;
}

/** The names of the members' `vedette serve` processes. With `--shards` several servers share one. */
export function processNames(members: readonly Member[]): string[] {
  return [...new Set(members.map(({ name, machine }) => machine ?? name))];
}

export function runStateOf({ report, server }: GroupServer): MemberRunState {
  if (report === undefined) return 'silent';
  const { hasFailingDisk, hasDamagedFiles, isReady } = server ?? report;
  if (hasFailingDisk === true || server?.isFsyncOverdue === true) return 'disk fails';
  if (hasDamagedFiles === true) return 'load fails';
  if (report.phase !== 'running') return report.phase === 'retired' ? 'idle' : 'stopping';
  return isReady ? 'ready' : 'not ready';
}

export function nameOfServer(
  group: ReportedGroup,
  { address, hostname }: Pick<Peer, 'address' | 'hostname'>,
): string {
  const { host, port } = splitAddress(address);
  return group.nameAt({ host: hostname ?? host, port }, 'server');
}

export class Members {
  readonly all: readonly Member[];
  /** The nodes that the cluster still lists, although no member runs them any more. */
  readonly formerNodes: readonly Peer[];
  private readonly names = new Map<string, string>();
  private readonly ports: ReadonlySet<Peer>;

  constructor(group: ReportedGroup, topology: Topology) {
    this.ports = new Set(topology.ports);
    const servers = allServers(topology);
    for (const member of [
      ...group.names,
      ...hostsIn(group.layout),
      ...group.reports.flatMap(({ list }) => list.names),
    ])
      this.names.set(member, group.nameOf(member));
    for (const server of group.servers)
      for (const address of componentAddresses(server, group)) this.names.set(address, server.name);
    for (const { address, name } of [...servers, ...this.ports]) this.names.set(address, name);
    const isListed = (name: string): boolean => group.servers.some((server) => server.name === name);
    this.formerNodes = servers.filter(
      (node) =>
        !node.isAlive &&
        (!hasAddress(node) ||
          servers.some(({ address, isAlive }) => isAlive && address === node.address) ||
          (group.layout !== null && !isListed(this.nameOf(node.address)))),
    );
    const components = [...servers.filter((server) => !this.formerNodes.includes(server)), ...this.ports];
    const componentsNamed = (name: string): Peer[] =>
      components.filter(({ address }) => this.nameOf(address) === name);
    const listed = group.servers.map((server): Member => {
      const own = componentsNamed(server.name);
      const addresses = [
        ...new Set([...own.map(({ address }) => address), ...componentAddresses(server, group)]),
      ];
      const machine = server.shard && group.nameOf(server.member);
      const fault = server.server?.trouble ?? server.report?.trouble;
      return { ...server, machine, fault, state: runStateOf(server), components: own, addresses };
    });
    const unlisted = [...new Set(components.map(({ address }) => this.nameOf(address)))]
      .filter((name) => !isListed(name))
      .map((name): Member => {
        const own = componentsNamed(name);
        return { name, state: 'unlisted', components: own, addresses: own.map(({ address }) => address) };
      });
    this.all = [...listed, ...unlisted];
  }

  /** The members whose own process is silent while one of their components responds. */
  get hanging(): Member[] {
    return this.all.filter(
      ({ state, components }) => state === 'silent' && components.some(({ response }) => response !== null),
    );
  }

  get faulty(): Member[] {
    return this.all.filter(({ fault }) => fault !== undefined);
  }

  /** The members of which no process is alive. */
  get absent(): Member[] {
    return this.all.filter(
      ({ state, components }) =>
        (state === 'silent' || state === 'unlisted') && !components.some(({ isAlive }) => isAlive),
    );
  }

  nameOf(address: string): string {
    return this.names.get(address) ?? address;
  }

  at(address: string): Member | undefined {
    return this.all.find(({ name }) => name === this.nameOf(address));
  }

  isServer(component: Peer): boolean {
    return !this.ports.has(component);
  }
}

/** The addresses of a member's components, starting with its server. */
function componentAddresses({ member, shard }: GroupServer, { list, layout }: ReportedGroup): string[] {
  if (layout !== null && shard === undefined) return [member];
  const server = formatAddress(serverAddress(member, { list, shard }));
  return list.isCluster ? [server] : [server, formatAddress(addressOf(member, 'sentinel')), member];
}
