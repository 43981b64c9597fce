/** Detects from one address whether it belongs to a single server, a Sentinel group, a cluster or members of `vedette serve`. */
import * as v from 'valibot';
import { parseJson } from '../../../base/platform/json-shapes.js';
import type { Platform } from '../../../base/platform/platform.js';
import { bytesFromText, textFromBytes } from '../../../base/resp/ascii.js';
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import { parseClusterNodes } from '../../../client/cluster-nodes.js';
import { ClientConnection } from '../../../client/connection.js';
import { infoFields, type InfoFields } from '../../../client/info.js';
import { fieldsOf, type Reply } from '../../../client/reply.js';
import { HELLO_CHANNEL } from '../../../engine/server/hello-channel.js';
import { REVISION_SECTION } from '../../../instance/administration/access-origins.js';
import { answersOf, findMasters, type Source } from '../../backup/taking/masters.js';
import { modeOf } from '../../backup/taking/server-state.js';
import { Servers } from '../../backup/taking/servers.js';
import { asMigrationError, refuse } from '../errors.js';

export type Topology = Pick<Source, 'mode' | 'seeds' | 'name'>;
export type Login = Omit<Source, 'mode' | 'seeds'>;

export interface Detection {
  readonly platform: Platform;
  readonly login: Login;
  readonly askMembers: (address: HostAndPort, info: InfoFields) => Promise<Topology>;
  readonly onWarning: (text: string) => void;
}

/** Each sentinel announces itself every two seconds. */
const HELLO_WAIT_MS = 3000;
const OLDEST_MAJOR_VERSION = 7;

const topologyShape = v.object({
  mode: v.picklist(['server', 'sentinel', 'cluster']),
  seeds: v.array(v.object({ host: v.string(), port: v.number() })),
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
    (credentials) => new Servers(platform, credentials, login.timeoutMs),
  );
  try {
    const [reply] = await servers.call(address, ['INFO']).catch((error: unknown) => {
      if (asMigrationError(error).code === 'UNAVAILABLE') throw error;
      return sentinels.call(address, ['INFO']);
    });
    const info = infoFields(reply);
    if (modeOf({ info }) === 'sentinel') return await sentinelGroup(detection, address, login.name);
    if (Number.parseInt(info.get('redis_version') ?? '', 10) < OLDEST_MAJOR_VERSION)
      refuse(
        `${formatAddress(address)} is older than Redis 7.0. Upgrade it, or copy it with \`vedette serve --replicate-from\`.`,
      );
    const [revision, nodes, subscribers] = await servers.pipeline(address, [
      ['INFO', REVISION_SECTION],
      ['CLUSTER', 'NODES'],
      ['PUBSUB', 'NUMSUB', HELLO_CHANNEL],
    ]);
    if (modeOf({ info }) === 'cluster') {
      const others = parseClusterNodes(String(nodes)).flatMap((node) =>
        node.flags.has('myself') ? [] : (node.address ?? []),
      );
      return { mode: 'cluster', seeds: [address, ...others], name: null };
    }
    if (infoFields(revision).has(REVISION_SECTION)) return await detection.askMembers(address, info);
    const isMonitored = Array.isArray(subscribers) && subscribers[1] !== 0;
    return (
      (isMonitored ? await monitoringGroup(detection, address, info) : null) ?? {
        mode: 'server',
        seeds: [address],
        name: null,
      }
    );
  } finally {
    servers.close();
    sentinels.close();
  }
}

/** Sentinels also know disconnected replicas and former masters. Until a failover ends, they list the replaced master only as the master. */
export async function serversAtSentinels(platform: Platform, group: Source): Promise<HostAndPort[]> {
  if (group.mode !== 'sentinel') return [];
  const masters = await listAtSentinels(platform, group, 'MASTER');
  return [...masters, ...(await listAtSentinels(platform, group, 'REPLICAS'))];
}

async function listAtSentinels(
  platform: Platform,
  group: Source,
  kind: 'MASTER' | 'REPLICAS' | 'SENTINELS',
): Promise<HostAndPort[]> {
  const sentinels = new Servers(platform, group.sentinelCredentials, group.timeoutMs);
  try {
    const attempts = group.seeds.map((seed) =>
      sentinels.call(seed, ['SENTINEL', kind, bytesFromText(group.name ?? '')]),
    );
    const answers = await answersOf(attempts);
    return (answers.length > 0 ? answers : [await attempts[0]])
      .flatMap(([reply]) => (kind !== 'MASTER' && Array.isArray(reply) ? reply : [reply]))
      .map(fieldsOf)
      .map((fields) => ({ host: fields?.get('ip') ?? '', port: Number(fields?.get('port')) }))
      .filter(({ port }) => port > 0 && port < 65536);
  } finally {
    sentinels.close();
  }
}

/** @param replid the history that its master must have */
async function sentinelGroup(
  { platform, login }: Detection,
  sentinel: HostAndPort,
  givenName: string | null,
  replid?: string,
): Promise<Topology> {
  const group: Source = { ...login, mode: 'sentinel', seeds: [sentinel], name: givenName };
  const masters = await findMasters(platform, group);
  try {
    if (replid !== undefined && (await masters.read())[0].replid !== replid)
      refuse('they name a master with other data');
    const { name } = masters.description;
    return {
      mode: 'sentinel',
      seeds: [sentinel, ...(await listAtSentinels(platform, { ...group, name }, 'SENTINELS'))],
      name,
    };
  } finally {
    masters.close();
  }
}

async function monitoringGroup(
  detection: Detection,
  address: HostAndPort,
  info: InfoFields,
): Promise<Topology | null> {
  try {
    const [host, port, , , name] = (await nextHello(detection, address)).split(',');
    if (name === undefined || !(Number(port) > 0 && Number(port) < 65536))
      refuse('none has announced itself');
    return await sentinelGroup(
      detection,
      { host, port: Number(port) },
      textFromBytes(name),
      info.get('master_replid'),
    );
  } catch (error) {
    detection.onWarning(
      `Sentinels monitor ${formatAddress(address)}, but cannot be used (${asMigrationError(error).message}). ` +
        'To follow failovers and find disconnected replicas, give the address and the password of a sentinel.',
    );
    return null;
  }
}

/** Empty if none arrives. */
function nextHello({ platform, login }: Detection, address: HostAndPort): Promise<string> {
  return new Promise((resolve) => {
    const connection = new ClientConnection(platform, {
      address,
      isOptional: true,
      ...login.serverCredentials,
    });
    const limit = platform.timers.after(HELLO_WAIT_MS, () => connection.close());
    let hello = '';
    connection.on('ready', () => connection.subscribe([HELLO_CHANNEL]));
    connection.on('message', (message: Reply) => {
      if (!Array.isArray(message) || message[0] !== 'message') return;
      hello = String(message[2]);
      connection.close();
    });
    connection.on('close', () => {
      limit.cancel();
      resolve(hello);
    });
  });
}
