/** Connection options in the formats of ioredis, node-redis and iovalkey. */
import type { HostAndPort } from '../../client/address.js';
import type { TlsCertificates } from '../topologies/topology-tls.js';
import type { ClientAccess } from './client-access.js';

/** The maximum duration of a failover after the master is suspected, as in `waitForFailover()`. */
const FAILOVER_LIMIT_MS = 30_000;
const RETRY_DELAY_MS = 100;

type NodeRedisTls = { tls: true } & TlsCertificates;

/** For `new Redis(...)` of ioredis and iovalkey. */
export interface IoredisOptions {
  host: string;
  port: number;
  password?: string;
  tls?: TlsCertificates;
}

/** For `createClient(...)` of node-redis. */
export interface NodeRedisOptions {
  socket: NodeRedisAddress;
  password?: string;
}

export type NodeRedisAddress =
  { host: string; port: number } | ({ host: string; port: number } & NodeRedisTls);

/** For `new Redis(...)` of ioredis and iovalkey, which then query the sentinels for the master. */
export interface IoredisSentinelOptions {
  sentinels: { host: string; port: number }[];
  name: string;
  password?: string;
  tls?: TlsCertificates;
  sentinelTLS?: TlsCertificates;
  enableTLSForSentinelMode?: true;
}

/** For `createSentinel(...)` of node-redis. */
export interface NodeRedisSentinelOptions {
  name: string;
  sentinelRootNodes: { host: string; port: number }[];
  nodeClientOptions: { password?: string; socket?: NodeRedisTls };
  sentinelClientOptions?: { socket: NodeRedisTls };
}

/** For `new Cluster(...)` of ioredis and iovalkey: its two arguments. */
export type IoredisClusterArguments = [
  nodes: { host: string; port: number }[],
  options: {
    redisOptions: { password?: string; tls?: TlsCertificates };
    maxRedirections: number;
    retryDelayOnFailover: number;
  },
];

/** For `createCluster(...)` of node-redis. */
export interface NodeRedisClusterOptions {
  rootNodes: { socket: NodeRedisAddress }[];
  defaults: { password?: string; socket?: NodeRedisTls };
}

/** @internal */
export function urlOf({ host, port }: HostAndPort, { password, tls }: ClientAccess): string {
  const login = password === undefined ? '' : `:${encodeURIComponent(password)}@`;
  return `${tls === null ? 'redis' : 'rediss'}://${login}${host}:${port}`;
}

export function ioredisOptions(address: HostAndPort, access: ClientAccess): IoredisOptions {
  return { ...copyOf(address), ...ioredisAccess(access) };
}

export function nodeRedisOptions(address: HostAndPort, access: ClientAccess): NodeRedisOptions {
  return { ...secret(access), socket: nodeRedisAddress(address, access) };
}

export function ioredisSentinelOptions(
  sentinels: readonly HostAndPort[],
  name: string,
  access: ClientAccess,
): IoredisSentinelOptions {
  const { tls } = access;
  return {
    sentinels: sentinels.map(copyOf),
    name,
    ...ioredisAccess(access),
    ...(tls === null ? {} : { sentinelTLS: { ...tls }, enableTLSForSentinelMode: true }),
  };
}

export function nodeRedisSentinelOptions(
  sentinels: readonly HostAndPort[],
  name: string,
  access: ClientAccess,
): NodeRedisSentinelOptions {
  const secured = nodeRedisTls(access);
  return {
    name,
    sentinelRootNodes: sentinels.map(copyOf),
    nodeClientOptions: { ...secret(access), ...secured },
    ...(secured === null ? {} : { sentinelClientOptions: secured }),
  };
}

/**
 * Makes the client retry a command until even a slow failover has ended. By default ioredis gives up after 16 attempts, 100 ms apart, which
 * is about the duration of a failover without complications.
 */
export function ioredisClusterArguments(
  nodes: readonly HostAndPort[],
  access: ClientAccess,
  nodeTimeoutMs: number,
): IoredisClusterArguments {
  const maxRedirections = Math.ceil((nodeTimeoutMs + FAILOVER_LIMIT_MS) / RETRY_DELAY_MS);
  return [
    nodes.map(copyOf),
    { redisOptions: ioredisAccess(access), maxRedirections, retryDelayOnFailover: RETRY_DELAY_MS },
  ];
}

export function nodeRedisClusterOptions(
  nodes: readonly HostAndPort[],
  access: ClientAccess,
): NodeRedisClusterOptions {
  return {
    rootNodes: nodes.map((node) => ({ socket: nodeRedisAddress(node, access) })),
    defaults: { ...secret(access), ...nodeRedisTls(access) },
  };
}

/** Returns a copy, because clients modify their options. */
function copyOf({ host, port }: HostAndPort): { host: string; port: number } {
  return { host, port };
}

function secret({ password }: ClientAccess): { password?: string } {
  return password === undefined ? {} : { password };
}

function ioredisAccess(access: ClientAccess): { password?: string; tls?: TlsCertificates } {
  return { ...secret(access), ...(access.tls === null ? {} : { tls: { ...access.tls } }) };
}

function nodeRedisAddress(address: HostAndPort, access: ClientAccess): NodeRedisAddress {
  return { ...copyOf(address), ...nodeRedisTls(access)?.socket };
}

function nodeRedisTls({ tls }: ClientAccess): { socket: NodeRedisTls } | null {
  return tls === null ? null : { socket: { tls: true, ...tls } };
}
