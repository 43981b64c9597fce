/** The public interface of `vedette/client`: the discovery of masters, without any server. */
export type { AddressMap, HostAndPort } from './address.js';
export { ClusterDiscovery } from './cluster-discovery.js';
export type { ClusterDiscoveryOptions, ClusterMaster, SlotRange } from './cluster-discovery.js';
export type { ClientConnection } from './connection.js';
export type { Password } from './credentials.js';
export { DiscoveryError } from './discovery.js';
export type { DiscoveryEvents, Refusal, ResolvedMaster, DiscoveryOptions } from './discovery.js';
export { MasterDiscovery, type MasterDiscoveryOptions } from './master-discovery.js';
export type { LivenessPing } from './master-watch.js';
export type { AddressList } from './option-validation.js';
export { ReplyError, type Reply } from './reply.js';
export type { PemText, TlsOptions } from './tls-options.js';
