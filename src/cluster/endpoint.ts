/**
 * The address of a node in redirections and CLUSTER SLOTS, by `cluster-preferred-endpoint-type`: the address, the host
 * name, or the host that the client is connected to.
 *
 * Reference: Redis Cluster 7.2.
 */
import type { Client } from '../engine/server/clients/client.js';
import type { ClusterView } from './view/cluster-view.js';
import type { KnownNode } from './view/node.js';
import { clientPort } from './view/ports.js';

export type EndpointType = 'ip' | 'hostname' | 'unknown-endpoint';

/** The placeholder for a node without a host name. */
const NO_HOSTNAME = '?';

/** The IP address that a client should use for a node. A Valkey node may announce separate IPv4 and IPv6 addresses. */
export function endpointIp({ forClients, host }: KnownNode, { connection }: Client): string {
  if (forClients === null) return host;
  const usesIpv6 = /^[^.]*:[^.]*$/.test(connection?.remoteAddress ?? '');
  return (usesIpv6 ? forClients.ipv6 : forClients.ipv4) ?? host;
}

/** The TLS or plain port that a client should use for a node; 0 if the node has none. */
export function endpointPort(node: KnownNode, view: ClusterView, isTls: boolean): number {
  return (isTls ? node.forClients?.tlsPort : node.forClients?.port) ?? clientPort(node, view, isTls);
}

/** The host of a node for a client; empty: the host that the client is connected to. */
export function endpointHost(node: KnownNode, preferred: EndpointType, client: Client): string {
  switch (preferred) {
    case 'ip':
      return endpointIp(node, client);
    case 'hostname':
      return node.hostname === '' ? NO_HOSTNAME : node.hostname;
    case 'unknown-endpoint':
      return '';
  }
}
