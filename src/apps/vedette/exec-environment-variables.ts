/** The environment variables with which a command of `--exec` finds a topology. Several addresses are separated by commas. */
import { formatAddress } from '../../client/address.js';
import type { ClusterTopology } from '../topologies/cluster/cluster-topology.js';
import type { Member } from '../topologies/member.js';
import type { ServeGroupTopology } from '../topologies/serve/serve-group-topology.js';
import type { SentinelTopology } from '../topologies/sentinel-topology.js';
import type { Topology } from '../topologies/topology.js';
import { SERVER_PORT } from './option-values.js';

export type Variables = Record<string, string>;

const ADDRESS_VARIABLES = [
  'VEDETTE_MASTER',
  'VEDETTE_MASTER_HOST',
  'VEDETTE_HOST',
  'VEDETTE_SERVERS',
  'VEDETTE_SENTINELS',
  'VEDETTE_NODES',
  'VEDETTE_MEMBERS',
  'VEDETTE_PROXY',
];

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

export function serveVariables(topology: ServeGroupTopology): Variables {
  const { names, masterName, sentinelAddresses, shardServers, proxyAddress } = topology;
  return {
    VEDETTE_MEMBERS: names.join(),
    ...(shardServers === null
      ? {
          VEDETTE_MASTER_NAME: masterName,
          VEDETTE_SENTINELS: sentinelAddresses.map((address) => formatAddress(address)).join(),
        }
      : { VEDETTE_NODES: shardServers.addresses.join() }),
    VEDETTE_PROXY: formatAddress(proxyAddress),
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

/**
 * Overrides `REDIS_URL`, and the inherited address variables that this topology does not set, because they may name a real deployment,
 * which a test would then flush. A URL that already names the topology is kept, with its scheme and database.
 */
export function redirectedVariables(
  environment: Readonly<Record<string, string | undefined>>,
  topologyValues: Variables,
): Variables {
  const stale = ADDRESS_VARIABLES.filter(
    (name) => !Object.hasOwn(topologyValues, name) && environment[name] !== undefined,
  );
  const addresses = ADDRESS_VARIABLES.flatMap((name) => topologyValues[name]?.split(',') ?? []);
  const inherited = environment.REDIS_URL ?? '';
  const [, host = '', port = SERVER_PORT] = /^[^/]*\/\/(?:.*@)?([^:/,?]*)(?::(\d+))?/.exec(inherited) ?? [];
  const isInTopology = addresses.includes(`${host === 'localhost' ? '127.0.0.1' : host}:${port}`);
  const address =
    topologyValues.VEDETTE_PROXY ??
    topologyValues.VEDETTE_MASTER ??
    `${topologyValues.VEDETTE_HOST}:${topologyValues.VEDETTE_PORT}`;
  return {
    ...Object.fromEntries(stale.map((name) => [name, ''])),
    REDIS_URL: isInTopology
      ? inherited
      : urlOf(address, topologyValues.VEDETTE_PASSWORD, Object.hasOwn(topologyValues, 'VEDETTE_TLS_CA')),
  };
}

export function urlOf(address: string, password: string | undefined, hasTls = false): string {
  const login = password === undefined ? '' : `:${encodeURIComponent(password)}@`;
  return `${hasTls ? 'rediss' : 'redis'}://${login}${address}`;
}

export function addressesOf(members: readonly Member[]): string[] {
  return members.map(({ announced }) => formatAddress(announced));
}
