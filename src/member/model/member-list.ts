/** The list of members that the operator gives, and the ports that follow from a member's name. Pure. */
import * as v from 'valibot';
import { formatAddress, parseAddress, type HostAndPort } from '../../client/address.js';
import { ServeError } from './errors.js';

/** A member's name is `host:port`, with its client port. */
export type MemberName = string & { readonly brand: 'MemberName' };

export const CLIENT_PORT = 6379;
export const SHARD_SIZE = 3;
const MIN_CLUSTER_SIZE = 3 * SHARD_SIZE;
export const MAX_SHARDS = 256;
/** The gaps between a shard's ports let ten members on one host use consecutive client ports. */
export const SHARD_BUS_OFFSET = 10;
const SHARD_PORT_STEP = 2 * SHARD_BUS_OFFSET;

/** The offset of each port from the client port. The offsets are large, so that members on one machine can use consecutive client ports. */
const PORT_OFFSETS = {
  clients: 0,
  proxy: 1000,
  http: 2000,
  peers: 3000,
  server: 10_000,
  sentinel: 20_000,
} as const;

export const HIGHEST_MEMBER_PORT = 65_535 - PORT_OFFSETS.sentinel;

/**
 * With `--cluster` the server listens on the `clients` port, and its cluster bus on the `server` port. Only in that mode does the proxy use
 * the `proxy` port.
 */
export type PortKind = keyof typeof PORT_OFFSETS;

export interface MemberList {
  /** All members in the operator's order, the witnesses included. */
  readonly names: readonly MemberName[];
  readonly witnesses: readonly MemberName[];
  /** The servers are nodes of a cluster: with `--cluster`, and with `--shards`. */
  readonly isCluster: boolean;
  /** `--shards`: each member runs a server for each of its shards. After the formation the layout has the count. */
  readonly shardCount?: number;
}

export function addressOf(name: MemberName, kind: PortKind): HostAndPort {
  const { host, port } = parseAddress(name) ?? { host: name, port: CLIENT_PORT };
  return { host, port: port + PORT_OFFSETS[kind] };
}

export function isSharded({ shardCount }: MemberList): boolean {
  return shardCount !== undefined;
}

/** With `--cluster` the node itself has the client port. */
export function proxyPortOf(list: MemberList): 'clients' | 'proxy' {
  return list.isCluster && !isSharded(list) ? 'proxy' : 'clients';
}

/** Selects one of a member's servers. Within one shard, a member's name identifies its server. */
export interface ServerScope {
  readonly list: Pick<MemberList, 'isCluster'>;
  /** The server's shard; only with `--shards`. */
  readonly shard?: { readonly number: number };
}

/** The address of a member's server for clients and replicas. */
export function serverAddress(member: MemberName, scope: ServerScope): HostAndPort {
  const { host, port } = addressOf(member, 'clients');
  return { host, port: port + serverPortOffset(scope) };
}

export function memberAt({ host, port }: HostAndPort, scope: ServerScope): MemberName {
  return formatAddress({ host, port: port - serverPortOffset(scope) }) as MemberName;
}

function serverPortOffset({ list, shard }: ServerScope): number {
  return shard === undefined && list.isCluster ? PORT_OFFSETS.clients : shardPortOffset(shard?.number ?? 1);
}

function shardPortOffset(shard: number): number {
  return PORT_OFFSETS.server + SHARD_PORT_STEP * (shard - 1);
}

/**
 * The name by which servers know each other (`durable-name`): with `--shards` the server's address, and otherwise its member's name.
 * @param shard the shard's number, starting at 1
 */
export function serverName(member: MemberName, shard: number | undefined): string {
  if (shard === undefined) return member;
  const { host, port } = addressOf(member, 'clients');
  return formatAddress({ host, port: port + shardPortOffset(shard) });
}

/** The inverse of {@link serverName}; null if no member can have such a server. */
export function memberOfServer(server: string, shard: number | undefined): MemberName | null {
  const address = shard === undefined ? null : parseAddress(server);
  const name =
    address === null
      ? server
      : formatAddress({ ...address, port: address.port - shardPortOffset(shard ?? 1) });
  return isMemberName(name) ? name : null;
}

/** The ports of a shard's server: for clients and replicas, and for the cluster bus. */
export function shardPorts(member: MemberName, shard: number): [server: number, bus: number] {
  const port = addressOf(member, 'clients').port + shardPortOffset(shard);
  return [port, port + SHARD_BUS_OFFSET];
}

/**
 * The number of the shard whose server has this address. Members on one host have separate port ranges, so the nearest range below the port
 * applies.
 */
export function shardNumberAt(
  members: readonly MemberName[],
  { host, port }: HostAndPort,
): number | undefined {
  return members
    .map((member) => addressOf(member, 'server'))
    .filter((first) => first.host === host && first.port <= port)
    .map((first) => 1 + (port - first.port) / SHARD_PORT_STEP)
    .sort((a, b) => a - b)
    .find(Number.isInteger);
}

export function nameAt({ host, port }: HostAndPort, kind: PortKind): MemberName {
  return formatAddress({ host, port: port - PORT_OFFSETS[kind] }) as MemberName;
}

/** A member's name without the default port, as an operator may write it. */
export function shortName(name: MemberName): string {
  const suffix = `:${CLIENT_PORT}`;
  return name.endsWith(suffix) ? name.slice(0, -suffix.length) : name;
}

export function isMemberName(value: unknown): value is MemberName {
  const port = typeof value === 'string' ? (parseAddress(value)?.port ?? 0) : 0;
  return port > 0 && port <= HIGHEST_MEMBER_PORT && /^[\w.:%[\]-]+$/.test(String(value));
}

export const memberName = v.custom<MemberName>(isMemberName);

export function parseMemberName(text: string, defaultPort = CLIENT_PORT): MemberName {
  const address = parseAddress(text.trim().toLowerCase(), defaultPort);
  const name = address === null ? null : formatAddress(address);
  if (isMemberName(name)) return name;
  if (address?.port === defaultPort && defaultPort > HIGHEST_MEMBER_PORT)
    throw new ServeError(
      'BAD_LIST',
      `the port ${defaultPort} is too high: the limit is ${HIGHEST_MEMBER_PORT}`,
    );
  throw new ServeError(
    'BAD_LIST',
    `"${text}" is not HOST or HOST:PORT with a port from 1 to ${HIGHEST_MEMBER_PORT}`,
  );
}

/** The names are separated by commas or whitespace. */
export function parseMemberNames(text: string, defaultPort = CLIENT_PORT): MemberName[] {
  return text.split(/[\s,]+/).flatMap((word) => (word === '' ? [] : [parseMemberName(word, defaultPort)]));
}

export function checkedList(
  members: readonly MemberName[],
  witnesses: readonly MemberName[],
  isCluster: boolean,
  shardCount?: number,
): MemberList {
  const names = [...members, ...witnesses.filter((name) => !members.includes(name))];
  const list =
    shardCount === undefined
      ? { names, witnesses, isCluster }
      : { names, witnesses, isCluster: true, shardCount };
  const problem = problemOfList(list);
  if (problem !== null) throw new ServeError('BAD_LIST', problem);
  return list;
}

export function problemOfList(list: MemberList): string | null {
  const { names, witnesses, isCluster, shardCount } = list;
  const twice = names.find((name, index) => names.indexOf(name) !== index);
  if (twice !== undefined) return `the list of members has ${twice} twice`;
  if (dataMembers(list).length === 0) return 'the list has no data member';
  if (isCluster && witnesses.length > 0)
    return `a ${isSharded(list) ? 'sharded group' : 'cluster'} has no witnesses`;
  if (shardCount !== undefined && (shardCount < 1 || shardCount > MAX_SHARDS))
    return `the number of shards must be from 1 to ${MAX_SHARDS}`;
  if (isSharded(list) && names.length < SHARD_SIZE)
    return `--shards needs ${SHARD_SIZE} members or more; the list has ${names.length}`;
  if (isCluster && !isSharded(list) && names.length < MIN_CLUSTER_SIZE)
    return `a cluster needs ${MIN_CLUSTER_SIZE} members or more, for three shards of three; the list has ${names.length}`;
  const owners = new Map<string, MemberName>();
  for (const name of names) {
    if (shardCount !== undefined && !isMemberName(serverName(name, shardCount)))
      return `the servers of ${name} would need ports above ${HIGHEST_MEMBER_PORT}; choose a lower port`;
    for (const port of requiredPorts(name, shardCount)) {
      const address = formatAddress({ host: addressOf(name, 'clients').host, port });
      const other = owners.get(address);
      if (other !== undefined)
        return `${other} and ${name} would both use ${address}; choose consecutive ports`;
      owners.set(address, name);
    }
  }
  return null;
}

/** The ports that a member must be able to open. The `proxy` port is optional. */
export function requiredPorts(name: MemberName, shardCount: number | undefined): number[] {
  const portsOf = (kinds: readonly PortKind[]): number[] => kinds.map((kind) => addressOf(name, kind).port);
  return portsOf(['clients', 'http', 'peers']).concat(
    shardCount === undefined
      ? portsOf(['server', 'sentinel'])
      : Array.from({ length: shardCount }, (_, index) => shardPorts(name, index + 1)).flat(),
  );
}

export function dataMembers({ names, witnesses }: MemberList): MemberName[] {
  return names.filter((name) => !witnesses.includes(name));
}

/** Only a group with two data members needs a witness's vote. */
export function votingWitness(list: MemberList): MemberName | null {
  return dataMembers(list).length === 2 ? (list.witnesses.toSorted().at(0) ?? null) : null;
}

/** The members that are to vote in a group, in ascending order. */
export function votingMembers(list: MemberList): MemberName[] {
  return list.names.filter((name) => !list.witnesses.includes(name) || name === votingWitness(list)).sort();
}

/** Describes a member list as flags. Lists that differ only in their order, or in their number of shards, get the same text. */
export function describeList(list: MemberList): string {
  const witnesses = list.witnesses.toSorted().map((name) => ` --witness ${name}`);
  const mode = isSharded(list) ? ' --shards N' : list.isCluster ? ' --cluster' : '';
  return `--members ${dataMembers(list).sort().join(',')}${witnesses.join('')}${mode}`;
}
