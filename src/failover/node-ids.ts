/** Identifiers of the nodes in a failover. Their types keep them apart from names and addresses. */

declare const nodeIdBrand: unique symbol;

/** The run id of a sentinel, or the id of a cluster node. Vedette's own ids are 40 hex digits. */
export type NodeId = string & { readonly [nodeIdBrand]: true };

/** The format is not checked, because ids are only compared. */
export function toNodeId(text: string): NodeId {
  return text as NodeId;
}

/** The role of a peer, as the reporting node knows it. */
export type PeerRole = 'master' | 'replica' | 'sentinel';

/** How events name a peer. */
export interface PeerReference {
  readonly role: PeerRole;
  /** The master's configured name, `host:port` of a replica, or the run id of a sentinel. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

export function addressOf({ host, port }: Pick<PeerReference, 'host' | 'port'>): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
