/** The environment variables with which a command of `--exec` finds a topology. Several addresses are separated by commas. */
import { formatAddress } from '../../client/address.js';
import type { ClusterTopology } from '../topologies/cluster/cluster-topology.js';
import type { Member } from '../topologies/member.js';
import type { SentinelTopology } from '../topologies/sentinel-topology.js';
import type { Topology } from '../topologies/topology.js';

export type Variables = Record<string, string>;

export function sentinelVariables(topology: SentinelTopology): Variables {
  const { announced } = topology.firstMaster;
  return {
    VEDETTE_MASTER_NAME: topology.masterName,
    VEDETTE_MASTER: formatAddress(announced),
    VEDETTE_MASTER_HOST: announced.host,
    VEDETTE_MASTER_PORT: String(announced.port),
    VEDETTE_SERVERS: addressesOf(topology.servers).join(),
    VEDETTE_SENTINELS: addressesOf(topology.sentinels).join(),
    ...(topology.sentinelPassword === undefined
      ? {}
      : { VEDETTE_SENTINEL_PASSWORD: topology.sentinelPassword }),
    ...(topology.proxy === null ? {} : { VEDETTE_PROXY: formatAddress(topology.proxy.address) }),
    ...commonVariables(topology),
  };
}

export function clusterVariables(topology: ClusterTopology): Variables {
  const { announced } = topology.nodes[0]!;
  return {
    VEDETTE_NODES: addressesOf(topology.nodes).join(),
    VEDETTE_HOST: announced.host,
    VEDETTE_PORT: String(announced.port),
    ...(topology.proxy === null ? {} : { VEDETTE_PROXY: formatAddress(topology.proxy.address) }),
    ...commonVariables(topology),
  };
}

export function commonVariables({ directory, password, tls }: Topology): Variables {
  return {
    VEDETTE_DIRECTORY: directory,
    ...(password === undefined ? {} : { VEDETTE_PASSWORD: password }),
    ...(tls === null
      ? {}
      : { VEDETTE_TLS_CA: tls.files.ca, VEDETTE_TLS_CERT: tls.files.cert, VEDETTE_TLS_KEY: tls.files.key }),
  };
}

/** Empties the variables of this program's own environment, because they may name a real deployment. */
export function withoutInherited(environment: Readonly<Record<string, string | undefined>>): Variables {
  const names = Object.keys(environment).filter((name) => name.startsWith('VEDETTE_'));
  return Object.fromEntries(names.map((name) => [name, '']));
}

/** The addresses of members, as text. */
export function addressesOf(members: readonly Member[]): string[] {
  return members.map(({ announced }) => formatAddress(announced));
}
