/**
 * Divides the file descriptors and the memory of a member process among its ports, so that no kind of connection can exhaust them. Pure.
 */
import { MIB } from '../../base/platform/units.js';

export interface ProcessLimits {
  /** Each client of the proxy takes two descriptors. */
  readonly proxyClients: number;
  /** The memory limit for the commands and replies that the proxy buffers. */
  readonly proxyBytes: number;
  /** The connection limit of the peer port, where each sidecar may have one connection. */
  readonly peerConnections: number;
  readonly httpConnections: number;
  readonly sentinelClients: number;
  /** A client's TLS handshake is refused if its file descriptor is this number or higher. */
  readonly firstReservedDescriptor: number;
}

/** The descriptors reserved for Node itself, files, the pipes of child processes, and the links to servers and other members. */
const INTERNAL_DESCRIPTORS = 96;
/** The share of the internal descriptors for links to further shards. An unsharded group uses them for Sentinel clients instead. */
const CLUSTER_DESCRIPTORS = 32;
const PORT_SHARE = 1 / 16;
const SENTINEL_SHARE = 1 / 8;
const MAX_HTTP_CONNECTIONS = 1000;
/** The proxy's buffers get this share of the machine's or container's memory, within the bounds below. */
const PROXY_SHARE = 0.1;
const MIN_PROXY_BYTES = 32 * MIB;
const MAX_PROXY_BYTES = 512 * MIB;
/** The default of `maxclients`. The proxy accepts more clients only if it has `CLIENT_BYTES` of memory for each. */
const DEFAULT_MAX_CLIENTS = 10_000;
const CLIENT_BYTES = 8 * 1024;

/**
 * @param descriptors `ulimit -n`
 * @param memoryBytes the memory of the machine or container
 */
export function processLimits(descriptors: number, memoryBytes: number): ProcessLimits {
  const peerConnections = Math.min(DEFAULT_MAX_CLIENTS, Math.ceil(descriptors * PORT_SHARE));
  const httpConnections = Math.min(MAX_HTTP_CONNECTIONS, peerConnections);
  const sentinelClients = Math.min(DEFAULT_MAX_CLIENTS, Math.ceil(descriptors * SENTINEL_SHARE));
  const forSentinelPort = Math.max(0, sentinelClients - CLUSTER_DESCRIPTORS);
  const forProxy = Math.max(
    2,
    descriptors - INTERNAL_DESCRIPTORS - peerConnections - httpConnections - forSentinelPort,
  );
  const proxyBytes = Math.max(
    MIN_PROXY_BYTES,
    Math.min(MAX_PROXY_BYTES, Math.floor(memoryBytes * PROXY_SHARE)),
  );
  return {
    proxyClients: Math.floor(
      Math.min(forProxy / 2, Math.max(DEFAULT_MAX_CLIENTS, proxyBytes / CLIENT_BYTES)),
    ),
    proxyBytes,
    peerConnections,
    httpConnections,
    sentinelClients,
    firstReservedDescriptor: forProxy + forSentinelPort + INTERNAL_DESCRIPTORS / 2,
  };
}

export const UNLIMITED_PROCESS = processLimits(Infinity, Infinity);
