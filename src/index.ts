/** The public interface of the package. */
export * from './client/index.js';
export { startCluster, startSentinelTopology, startServer } from './embedding/start.js';
export {
  startProxy,
  type ClusterProxyOptions,
  type MemberProxyOptions,
  type ProxyOptions,
} from './embedding/start-proxy.js';
export type { StartedProxy } from './embedding/started-proxy.js';
export type { ProxyCounters } from './proxy/counters.js';
export { ProxyError, type ProxyErrorCode } from './proxy/errors.js';
export type {
  ClusterOptions,
  CommonOptions,
  SentinelTopologyOptions,
  ServerOptions,
} from './embedding/options.js';
export type { Side, StartedTopology } from './embedding/started-topology.js';
export type { StartedCluster } from './embedding/started-cluster.js';
export type { StartedSentinelTopology } from './embedding/started-sentinel-topology.js';
export type { ProxyAddress } from './embedding/proxy-address.js';
export type { StartedServer } from './embedding/started-server.js';
export type { TopologyMember } from './embedding/topology-member.js';
export type { Fault, TimelineEntry } from './embedding/timeline.js';
export type * from './embedding/connection-details.js';
export type { FailoverEvent } from './failover/events.js';
export { LabError, type LabErrorCode } from './topologies/errors.js';
export type { TlsCertificates } from './topologies/topology-tls.js';
export type { MemberState } from './topologies/member.js';
export { createNodePlatform } from './platform/node/index.js';
export type { Platform } from './platform/platform.js';
