/** The public interface of the package. */
export * from './client/index.js';
export {
  startCluster,
  startSentinelTopology,
  startServeGroup,
  startServer,
} from './apps/embedding/start-topology.js';
export {
  startProxy,
  type ClusterProxyOptions,
  type MemberProxyOptions,
  type ProxyOptions,
} from './apps/embedding/start-proxy.js';
export type { StartedProxy } from './apps/embedding/started-proxy.js';
export type { ProxyCounters } from './proxy/counters.js';
export { ProxyError, type ProxyErrorCode } from './proxy/errors.js';
export type {
  ClusterOptions,
  CommonOptions,
  SentinelTopologyOptions,
  ServeGroupOptions,
  ServerOptions,
} from './apps/embedding/options.js';
export type { Side, StartedTopology } from './apps/embedding/started-topology.js';
export type { StartedCluster } from './apps/embedding/started-cluster.js';
export type { StartedSentinelTopology } from './apps/embedding/started-sentinel-topology.js';
export type { ProxyAddress } from './apps/embedding/proxy-address.js';
export type { StartedServeGroup } from './apps/embedding/started-serve-group.js';
export type { StartedServer } from './apps/embedding/started-server.js';
export type { TopologyMember } from './apps/embedding/topology-member.js';
export type { Fault, TimelineEntry } from './apps/topologies/control/timeline.js';
export type * from './apps/embedding/client-library-options.js';
export type { FailoverEvent } from './failover/events.js';
export { LabError, type LabErrorCode } from './apps/topologies/errors.js';
export type { TlsCertificates } from './apps/topologies/topology-tls.js';
export type { MemberState } from './apps/topologies/member.js';
export { createNodePlatform } from './base/platform/node/index.js';
export type { Platform } from './base/platform/platform.js';
