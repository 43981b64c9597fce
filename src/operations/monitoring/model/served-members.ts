/** Joins the servers and ports of `vedette serve` into its members, and calls them by the names in the list. Pure. */
import { formatAddress } from '../../../client/address.js';
import { withNames } from '../format.js';
import { numberIn, partsOf } from '../reading/member-text.js';
import type { ListedMember, Mode, Roster } from '../reading/reading.js';
import type { MemberStatus, ServedMemberStatus } from './status.js';
import { compareAddresses, type Peer, type Topology } from './topology.js';

export interface ServedMember extends Omit<ListedMember, 'state'> {
  /** `unlisted`: only the others know it. */
  readonly state: ListedMember['state'] | 'unlisted';
  /** Its server comes first. */
  readonly parts: readonly Peer[];
}

export function nameOfNode(roster: Roster, { address, hostname }: Peer): string {
  const { host, port } = partsOf(address);
  return roster.nameAt(formatAddress({ host: hostname ?? host, port }), 'clients');
}

/** The names of their `vedette serve` processes. With `--shards` several entries share one. */
export function processNames(members: readonly ServedMember[]): string[] {
  return [...new Set(members.map(({ name, machine }) => machine ?? name))];
}

export class ServedMembers {
  readonly all: readonly ServedMember[];
  private readonly names = new Map<string, string>();
  private readonly sentinels: ReadonlySet<Peer>;

  constructor(
    readonly roster: Roster,
    { groups, spares, sentinels, ports = [] }: Topology,
    private readonly mode: Mode,
  ) {
    this.sentinels = new Set([...sentinels, ...ports]);
    const servers = [
      ...groups.flatMap(({ master, replicas }) => [master, ...replicas]),
      ...spares.map(({ server }) => server),
    ];
    for (const { name, addresses } of roster.members)
      for (const each of addresses) this.names.set(each, name);
    // A node that was replaced under the same address comes after its successor.
    const parts = [...servers.toSorted((a, b) => Number(b.isAlive) - Number(a.isAlive)), ...this.sentinels];
    for (const part of parts) this.names.set(part.address, this.nameOfPart(part));
    const unlisted = [...new Set(parts.map(({ address }) => this.nameOf(address)))]
      .filter((name) => !roster.members.some((member) => member.name === name))
      .map((name) => ({
        name,
        addresses: [],
        isWitness: false,
        hasServer: false,
        state: 'unlisted' as const,
      }));
    this.all = [...roster.members, ...unlisted].map((member) => {
      const own = parts.filter(({ address }) => this.nameOf(address) === member.name);
      const addresses = [...new Set([...own.map(({ address }) => address), ...member.addresses])];
      return { ...member, addresses, parts: own };
    });
  }

  /** The members whose own process is silent while a part answers. */
  get hanging(): ServedMember[] {
    return this.all.filter(
      ({ state, parts }) => state === 'silent' && parts.some(({ answer }) => answer !== null),
    );
  }

  /** The members of which nothing is alive. */
  get absent(): ServedMember[] {
    return this.all.filter(
      ({ state, parts }) =>
        (state === 'silent' || state === 'unlisted') && !parts.some(({ isAlive }) => isAlive),
    );
  }

  nameOf(address: string): string {
    return this.names.get(address) ?? address;
  }

  kindOf(part: Peer): 'server' | 'sentinel' {
    return this.sentinels.has(part) ? 'sentinel' : 'server';
  }

  /** Replaces each address of a part by the name of its member. */
  named(text: string): string {
    return withNames(text, this.names);
  }

  /** @param instances the rows of the servers and sentinels */
  rows(instances: readonly MemberStatus[], overloads?: ReadonlyMap<string, unknown>): ServedMemberStatus[] {
    const byKey = new Map(instances.map((row) => [`${row.address} ${row.id}`, row]));
    const rows = this.all.map((member): ServedMemberStatus => {
      const own = member.parts.flatMap(({ address, id }) => byKey.get(`${address} ${id}`) ?? []);
      const server = own.find(({ role }) => role !== 'sentinel');
      const sentinel = own.find(({ role }) => role === 'sentinel');
      const { answer = null } = member.parts.find((part) => this.kindOf(part) === 'server') ?? {};
      const hasFault = member.state === 'disk fails' || member.state === 'load fails';
      // An overloaded master may answer its own member late. A replica that is not ready has a greater problem than its load.
      const isServing =
        member.state === 'ready' || (member.state === 'not ready' && server?.role === 'master');
      const isOverloaded = isServing && overloads?.has(server?.address ?? '') === true;
      const differ =
        !hasFault &&
        !isOverloaded &&
        sentinel?.state === 'up' &&
        (server?.state === 'down' || server?.state === 'unreachable');
      return {
        name: member.name,
        machine: member.machine,
        role: this.roleOf(member, server),
        group: member.shard ?? server?.group ?? null,
        state: isOverloaded ? 'overloaded' : this.stateOf(member, server ?? sentinel),
        wait: member.wait ?? null,
        parts: differ
          ? [
              { part: 'server', state: server.state },
              { part: 'sentinel', state: sentinel.state },
            ]
          : [],
        addresses: own.map(({ address }) => address),
        version: server?.version ?? sentinel?.version ?? null,
        progress: server?.progress ?? null,
        lagBytes: server?.lagBytes ?? null,
        memoryBytes: server?.memoryBytes ?? null,
        clients: numberIn(answer?.info, 'application_clients'),
        commandsPerSecond: answer?.applicationCommandsPerSecond ?? null,
      };
    });
    if (this.mode === 'sentinel') return rows;
    // The members of a shard stand together, its master first.
    const places = new Map(instances.map(({ address }, index) => [address, index]));
    const placeOf = ({ addresses }: ServedMemberStatus): number => places.get(addresses[0]) ?? places.size;
    const shardOf = ({ machine, group }: ServedMemberStatus): string =>
      machine === undefined ? '' : (group ?? '');
    return rows.sort((a, b) => compareAddresses(shardOf(a), shardOf(b)) || placeOf(a) - placeOf(b));
  }

  private nameOfPart(part: Peer): string {
    if (this.mode === 'sentinel') return this.roster.nameAt(part.address, this.kindOf(part));
    return nameOfNode(this.roster, part);
  }

  private roleOf(member: ServedMember, server?: MemberStatus): ServedMemberStatus['role'] {
    if (member.isWitness) return 'witness';
    if (member.isSpare === true) return 'spare';
    if (server === undefined || server.role === 'sentinel') return null;
    if (server.group !== null) return server.role;
    if (server.state === 'down') return null;
    return member.shard === undefined ? 'spare' : server.role;
  }

  private stateOf(member: ServedMember, mainPart: MemberStatus | undefined): ServedMemberStatus['state'] {
    const { state } = member;
    if (this.hanging.includes(member)) return 'hanging';
    if (state === 'silent' || state === 'unlisted') return mainPart?.state ?? 'down';
    if (state !== 'ready' && state !== 'not ready') return state;
    if (member.isWitness || member.isSpare === true || mainPart?.state === 'up')
      return state === 'ready' ? 'up' : state;
    return mainPart === undefined || mainPart.state === 'down' ? 'not ready' : mainPart.state;
  }
}
