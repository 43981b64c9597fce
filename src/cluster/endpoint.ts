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

/** Stands for the host name of a node without one. */
const NO_HOSTNAME = '?';

/** The numeric address of a node for a client. A node of Valkey may announce one for each version of IP. */
export function endpointIp({ forClients, host }: KnownNode, { connection }: Client): string {
  if (forClients === null) return host;
  const usesIpv6 = /^[^.]*:[^.]*$/.test(connection?.remoteAddress ?? '');
  return (usesIpv6 ? forClients.ipv6 : forClients.ipv4) ?? host;
}

/** The port of a node for a client that uses TLS, or does not. 0: the node has none. */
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
