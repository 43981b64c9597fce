/** Finds the sentinels and cluster buses that require no login. Only what an instance itself shows counts. */
import { ClientConnection, replyOrError, type ClientPlatform } from '../../../client/connection.js';
import { ReplyError, type Reply } from '../../../client/reply.js';
import type { OpenAccess } from '../model/status.js';
import { compareAddresses } from '../model/topology.js';
import { fieldsOfMap, splitAddress } from '../../../client/printable-text.js';
import type { InstanceProbe } from '../reading/instance-probe.js';
import type { TopologySurvey } from '../reading/topology-survey.js';

/** @param hasCertificate this program presents a client certificate, which may be all that a sentinel requires */
export async function findOpenAccess(
  platform: ClientPlatform,
  { probes }: TopologySurvey,
  hasCertificate: boolean,
): Promise<OpenAccess> {
  const openOf = async (
    kind: string,
    isOpen: (probe: InstanceProbe) => Promise<boolean>,
  ): Promise<string[]> => {
    const responding = [...probes.values()].filter(
      ({ options, reading }) => options.kind === kind && reading?.response,
    );
    // An instance may respond at several addresses.
    const distinct = [
      ...new Map(responding.map((probe) => [probe.reading?.response?.id || probe, probe])).values(),
    ];
    const results = await Promise.all(distinct.map(isOpen));
    return distinct
      .flatMap(({ options }, index) => (results[index] ? options.address : []))
      .sort(compareAddresses);
  };
  return {
    sentinels: hasCertificate ? [] : await openOf('sentinel', (probe) => isSentinelOpen(platform, probe)),
    buses: await openOf('node', isBusOpen),
  };
}

/** ACL LIST only reads, and is refused to a default user that is meant only for discovery. Before Redis 6 it is unknown. */
async function isSentinelOpen(platform: ClientPlatform, { options }: InstanceProbe): Promise<boolean> {
  const { address, timeoutMs } = options;
  const connection = new ClientConnection(platform, {
    address: splitAddress(address),
    connectTimeoutMs: timeoutMs,
    callTimeoutMs: timeoutMs,
  });
  const request = (...args: string[]): Promise<Reply | Error> => replyOrError(connection, args);
  const users = (await request('PING')) === 'PONG' ? await request('ACL', 'LIST') : null;
  connection.close();
  return Array.isArray(users) || (users instanceof ReplyError && users.message.includes('unknown command'));
}

async function isBusOpen(probe: InstanceProbe): Promise<boolean> {
  if (probe.reading?.response?.settings.get('tls-cluster') === 'yes') return false;
  if (probe.reading?.response?.info.has('vedette_version') !== true)
    return probe.reading?.response?.settings.size !== 0;
  const reply = await probe.requestIfAllowed([
    'CONFIG',
    'GET',
    'cluster-bus-secrets',
    'cluster-bus-secrets-optional',
  ]);
  if (!Array.isArray(reply)) return false;
  const settings = fieldsOfMap(reply);
  return settings.get('cluster-bus-secrets') === '' || settings.get('cluster-bus-secrets-optional') === 'yes';
}
