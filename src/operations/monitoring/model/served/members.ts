/** Joins each reported server of a group with the results of its probes. Pure. */
import { formatAddress } from '../../../../client/address.js';
import { hostsIn } from '../../../../member/model/layout.js';
import { addressOf, serverAddress } from '../../../../member/model/member-list.js';
import type { Scene } from '../findings/rule.js';
import { hasAddress, type Peer, type Topology } from '../topology.js';
import { partsOf } from '../../../../client/reply-text.js';
import type { GroupServer, ReportedGroup } from './reported-group.js';

/**
 * The state of a member. `silent`: it sends no report. `idle`: it runs no server, because it has left or is not admitted. `unlisted`: only
 * servers know it.
 */
export type Condition =
  'ready' | 'not ready' | 'stopping' | 'idle' | 'silent' | 'unlisted' | 'disk fails' | 'load fails';

export interface Member extends Partial<GroupServer> {
  readonly name: string;
  /** With `--shards`: the name of the member that runs this server. */
  readonly machine?: string;
  readonly state: Condition;
  /** The member's server, then its port for Sentinel clients. */
  readonly parts: readonly Peer[];
  readonly addresses: readonly string[];
}

export interface GroupScene extends Scene {
  readonly group: ReportedGroup;
  readonly members: Members;
}

/** The names of the members' `vedette serve` processes. With `--shards` several servers share one. */
export function processNames(members: readonly Member[]): string[] {
  return [...new Set(members.map(({ name, machine }) => machine ?? name))];
}

export function conditionOf({ report, server }: GroupServer): Condition {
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
  const { host, port } = partsOf(address);
  return group.nameAt({ host: hostname ?? host, port }, 'server');
}

export class Members {
  readonly all: readonly Member[];
  /** The nodes that the cluster still lists, although no member runs them any more. */
  readonly formerNodes: readonly Peer[];
  private readonly names = new Map<string, string>();
  private readonly ports: ReadonlySet<Peer>;

  constructor(group: ReportedGroup, { groups, spares, sentinels, ports = [] }: Topology) {
    this.ports = new Set([...sentinels, ...ports]);
    const servers = [
      ...groups.flatMap(({ master, replicas }) => [master, ...replicas]),
      ...spares.map(({ server }) => server),
    ];
    for (const member of [
      ...group.names,
      ...hostsIn(group.layout),
      ...group.reports.flatMap(({ list }) => list.names),
    ])
      this.names.set(member, group.nameOf(member));
    for (const server of group.servers)
      for (const address of addressesOf(server, group)) this.names.set(address, server.name);
    for (const { address, name } of [...servers, ...this.ports]) this.names.set(address, name);
    const isListed = (name: string): boolean => group.servers.some((server) => server.name === name);
    this.formerNodes = servers.filter(
      (node) =>
        !node.isAlive &&
        (!hasAddress(node) ||
          servers.some(({ address, isAlive }) => isAlive && address === node.address) ||
          (group.layout !== null && !isListed(this.nameOf(node.address)))),
    );
    const parts = [...servers.filter((server) => !this.formerNodes.includes(server)), ...this.ports];
    const partsNamed = (name: string): Peer[] => parts.filter(({ address }) => this.nameOf(address) === name);
    const listed = group.servers.map((server): Member => {
      const own = partsNamed(server.name);
      const addresses = [...new Set([...own.map(({ address }) => address), ...addressesOf(server, group)])];
      const machine = server.shard && group.nameOf(server.member);
      return { ...server, machine, state: conditionOf(server), parts: own, addresses };
    });
    const unlisted = [...new Set(parts.map(({ address }) => this.nameOf(address)))]
      .filter((name) => !isListed(name))
      .map((name): Member => {
        const own = partsNamed(name);
        return { name, state: 'unlisted', parts: own, addresses: own.map(({ address }) => address) };
      });
    this.all = [...listed, ...unlisted];
  }

  /** The members whose own process is silent while one of their components responds. */
  get hanging(): Member[] {
    return this.all.filter(
      ({ state, parts }) => state === 'silent' && parts.some(({ answer }) => answer !== null),
    );
  }

  /** The members of which no process is alive. */
  get absent(): Member[] {
    return this.all.filter(
      ({ state, parts }) =>
        (state === 'silent' || state === 'unlisted') && !parts.some(({ isAlive }) => isAlive),
    );
  }

  nameOf(address: string): string {
    return this.names.get(address) ?? address;
  }

  at(address: string): Member | undefined {
    return this.all.find(({ name }) => name === this.nameOf(address));
  }

  kindOf(part: Peer): 'server' | 'sentinel' {
    return this.ports.has(part) ? 'sentinel' : 'server';
  }
}

/** The addresses of a member's components, starting with its server. */
function addressesOf({ member, shard }: GroupServer, { list, layout }: ReportedGroup): string[] {
  if (layout !== null && shard === undefined) return [member];
  const server = formatAddress(serverAddress(member, { list, shard }));
  return list.isCluster ? [server] : [server, formatAddress(addressOf(member, 'sentinel')), member];
}
