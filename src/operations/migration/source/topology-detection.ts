/** Detects from one address whether it belongs to a single server, a Sentinel group, a cluster or members of `vedette serve`. */
import * as v from 'valibot';
import { addressList, parseJson } from '../../../base/platform/json-schemas.js';
import type { Platform } from '../../../base/platform/platform.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import { formatAddress, sameAddress, type HostAndPort } from '../../../client/address.js';
import { parseClusterNodes } from '../../../client/cluster-nodes.js';
import type { ClientPlatform } from '../../../client/connection.js';
import { infoFields, type InfoFields, serverModeIn } from '../../../client/info.js';
import { fieldsOf } from '../../../client/reply.js';
import { HELLO_CHANNEL } from '../../../engine/server/hello-channel.js';
import { REVISION_SECTION } from '../../../instance/administration/acl-and-config-origins.js';
import { successesOf, findMasters, type Source } from '../../backup/taking/source-masters.js';
import { SourceConnections } from '../../backup/taking/source-connections.js';
import { asMigrationError, refuse } from '../errors.js';
import { MIN_MAJOR_VERSION, releaseOf } from './legacy-redis-versions.js';
import { confirmedHellos } from './sentinel-hellos.js';

export interface Topology extends Pick<Source, 'mode' | 'seeds' | 'name'> {
  /** Why the detection could find only part of the topology. It is never recorded, so each step tries again. */
  readonly gap?: string;
}

export type Login = Omit<Source, 'mode' | 'seeds'>;

export interface Detection {
  readonly platform: Platform;
  readonly login: Login;
  readonly queryMembers: (address: HostAndPort, info: InfoFields) => Promise<Topology>;
}

const topologyShape = v.object({
  mode: v.picklist(['server', 'sentinel', 'cluster']),
  seeds: addressList,
  name: v.nullable(v.string()),
});

export function formatTopology({ mode, seeds, name }: Topology): string {
  return JSON.stringify({ mode, seeds, name });
}

export function parseTopology(json = ''): Topology | null {
  return parseJson(json, topologyShape);
}

export async function detectTopology(detection: Detection, address: HostAndPort): Promise<Topology> {
  const { platform, login } = detection;
  const [servers, sentinels] = [login.serverCredentials, login.sentinelCredentials].map(
    (credentials) => new SourceConnections(platform, credentials, login.timeoutMs),
  );
  try {
    const [reply] = await servers.call(address, ['INFO']).catch((error: unknown) => {
      if (asMigrationError(error).code === 'UNAVAILABLE') throw error;
      return sentinels.call(address, ['INFO']);
    });
    const info = infoFields(reply);
    if (serverModeIn(info) === 'sentinel') return await groupOfSentinel(detection, address);
    if (releaseOf(info) < MIN_MAJOR_VERSION)
      refuse(`${formatAddress(address)} is older than Redis ${MIN_MAJOR_VERSION}.0. Upgrade it first.`);
    const [revision, nodes, subscribers] = await servers.pipeline(address, [
      ['INFO', REVISION_SECTION],
      ['CLUSTER', 'NODES'],
      ['PUBSUB', 'NUMSUB', HELLO_CHANNEL],
    ]);
    const mode =
      serverModeIn(info) ?? (typeof nodes === 'string' && nodes.includes('myself') ? 'cluster' : undefined);
    if (mode === 'cluster') {
      const others = parseClusterNodes(String(nodes)).flatMap((node) =>
        node.flags.has('myself') ? [] : (node.address ?? []),
      );
      return { mode: 'cluster', seeds: [address, ...others], name: null };
    }
    if (infoFields(revision).has(REVISION_SECTION)) return await detection.queryMembers(address, info);
    const isMonitored = Array.isArray(subscribers)
      ? subscribers[1] !== 0
      : / name=sentinel-/.test(
          String(await servers.pipeline(address, [['CLIENT', 'LIST', 'TYPE', 'pubsub']])),
        );
    return isMonitored ? await monitoringGroup(detection, servers, address, info) : singleServer(address);
  } finally {
    servers.close();
    sentinels.close();
  }
}

/**
 * A recorded Sentinel group or cluster is used again, because it finds its servers even if the one at the given address has failed.
 * A recorded single server may have been a fallback, so it is detected anew.
 */
export async function redetect(
  detection: Detection,
  recorded: Topology,
  detect: () => Promise<Topology>,
): Promise<Topology> {
  const { platform, login } = detection;
  if (recorded.mode === 'cluster') return recorded;
  if (recorded.mode === 'sentinel') {
    const sentinels = new SourceConnections(platform, login.sentinelCredentials, login.timeoutMs);
    const pings = recorded.seeds.map((seed) => sentinels.pipeline(seed, [['PING']]).then(() => seed));
    const responding = await Promise.any(pings).catch(() => null);
    sentinels.close();
    if (responding !== null) return await withPeers(detection, recorded, responding);
  }
  const present = await detect().catch((error: unknown) => {
    if (asMigrationError(error).code !== 'UNAVAILABLE') throw error;
    return recorded;
  });
  if (recorded.mode === 'server' || present.mode !== 'server') return present;
  const names = recorded.seeds.map(formatAddress).join(', ');
  return { gap: `The sentinels ${names} do not answer, so disconnected replicas are unknown.`, ...present };
}

export async function sentinelsAmong(
  { platform, login }: Detection,
  addresses: readonly HostAndPort[],
): Promise<HostAndPort[]> {
  const servers = new SourceConnections(platform, login.sentinelCredentials, login.timeoutMs);
  const attempts = addresses.map(async (address) => {
    const [reply] = await servers.pipeline(address, [['INFO', 'server']]);
    return serverModeIn(infoFields(reply)) === 'sentinel' ? [address] : [];
  });
  return (await successesOf(attempts).finally(() => servers.close())).flat();
}

/** Credentials go only to sentinels that the operator has named or a server has confirmed. */
export function confinedPlatform({
  network,
  timers,
  clock,
}: Platform): ClientPlatform & Pick<Platform, 'clock'> {
  return { network, timers, clock, ignoresSentinelPeers: true };
}

/** Sentinels also know disconnected replicas and former masters. Until a failover ends, they list the replaced master only as the master. */
export async function serversAtSentinels(
  platform: Platform,
  group: Source,
): Promise<{ listed: HostAndPort[]; remarks: string[] }> {
  if (group.mode !== 'sentinel') return { listed: [], remarks: [] };
  const attempts = group.seeds.map(async (seed) => ({
    seed,
    listed: await listAtSentinel(platform, group, seed, 'MASTER', 'REPLICAS'),
    peers: await listAtSentinel(platform, group, seed, 'SENTINELS'),
  }));
  const responses = await successesOf(attempts);
  if (responses.length === 0) await attempts[0];
  const silent = group.seeds.filter((each) => !responses.some(({ seed }) => seed === each));
  // A sentinel that was given by its name is listed by its address.
  const hasUnconfirmed = responses.some(({ peers }) => peers.length >= group.seeds.length);
  const unconfirmed = hasUnconfirmed
    ? withoutSeeds(
        group,
        responses.flatMap(({ peers }) => peers),
      )
    : [];
  const remarks = [
    ...silent.map(
      (each) => `The sentinel ${formatAddress(each)} does not answer, and may know further replicas.`,
    ),
    ...unconfirmed.map(
      (each) =>
        `The sentinel ${formatAddress(each)} is not asked, because the master does not confirm its address. If it is yours, add it to --from.`,
    ),
  ];
  return { listed: responses.flatMap(({ listed }) => listed), remarks: [...new Set(remarks)] };
}

async function listAtSentinel(
  platform: Platform,
  group: Source,
  sentinel: HostAndPort,
  ...kinds: readonly ('MASTER' | 'REPLICAS' | 'SENTINELS')[]
): Promise<HostAndPort[]> {
  const sentinels = new SourceConnections(platform, group.sentinelCredentials, group.timeoutMs);
  try {
    const name = bytesFromText(group.name ?? '');
    return (await sentinels.call(sentinel, ...kinds.map((kind) => ['SENTINEL', kind, name])))
      .flatMap((reply, index) => (kinds[index] !== 'MASTER' && Array.isArray(reply) ? reply : [reply]))
      .map(fieldsOf)
      .map((fields) => ({ host: fields?.get('ip') ?? '', port: Number(fields?.get('port')) }))
      .filter(({ port }) => port > 0 && port < 65536);
  } finally {
    sentinels.close();
  }
}

function singleServer(address: HostAndPort): Topology {
  return { mode: 'server', seeds: [address], name: null };
}

async function groupOfSentinel(detection: Detection, sentinel: HostAndPort): Promise<Topology> {
  const { platform, login } = detection;
  const group: Topology = { mode: 'sentinel', seeds: [sentinel], name: login.name };
  const masters = await findMasters(confinedPlatform(platform), { ...login, ...group });
  masters.close();
  return await withPeers(detection, { ...group, name: masters.description.name }, sentinel);
}

/** A sentinel learns its peers from hellos too, so the master must confirm them. Members of `vedette serve` use no hellos. */
async function withPeers(
  { platform, login }: Detection,
  group: Topology,
  sentinel: HostAndPort,
): Promise<Topology> {
  const source: Source = { ...login, ...group };
  const listed = withoutSeeds(source, await listAtSentinel(platform, source, sentinel, 'SENTINELS'));
  if (listed.length === 0) return group;
  const masters = await findMasters(confinedPlatform(platform), source);
  const confirm = async (): Promise<HostAndPort[]> => {
    const [master] = await masters.read();
    if (master.info.has(REVISION_SECTION)) return listed;
    const hellos = await confirmedHellos(platform, masters.servers, master.address);
    return listed.filter((peer) => hellos.some(({ address }) => sameAddress(address, peer)));
  };
  // During a failover the peers stay unconfirmed, which each inventory reports.
  const [peers = []] = await successesOf([confirm()]).finally(() => masters.close());
  return { ...group, seeds: [...group.seeds, ...peers] };
}

function withoutSeeds({ seeds }: Source, addresses: readonly HostAndPort[]): HostAndPort[] {
  return addresses.filter((each) => !seeds.some((seed) => sameAddress(seed, each)));
}

async function monitoringGroup(
  { platform, login }: Detection,
  servers: SourceConnections,
  address: HostAndPort,
  info: InfoFields,
): Promise<Topology> {
  try {
    const hellos = await confirmedHellos(platform, servers, address);
    const name = hellos.at(0)?.masterName ?? refuse('the server confirms none of their addresses');
    const seeds = hellos.filter(({ masterName }) => masterName === name).map((hello) => hello.address);
    const group: Topology = { mode: 'sentinel', seeds, name };
    const masters = await findMasters(confinedPlatform(platform), { ...login, ...group });
    const [master] = await masters.read().finally(() => masters.close());
    return master.replid === info.get('master_replid') ? group : refuse('they name a master with other data');
  } catch (error) {
    const gap =
      `Sentinels monitor ${formatAddress(address)}, but cannot be used (${asMigrationError(error).message}). ` +
      'To follow failovers and find disconnected replicas, give the address and the password of a sentinel.';
    return { gap, ...singleServer(address) };
  }
}
