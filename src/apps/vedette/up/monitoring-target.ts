/** A topology of `vedette up` as a target for the code of `vedette status`. */
import { credentialsFromText } from '../../../client/credentials.js';
import { DEFAULT_TIMEOUT_MS } from '../../../operations/monitoring/reading/topology-survey.js';
import type { Platform } from '../../../base/platform/platform.js';
import { SentinelTopology } from '../../topologies/sentinel-topology.js';
import type { Topology } from '../../topologies/topology.js';
import type { Access } from '../target-flags.js';

export function accessTo(platform: Platform, topology: Topology): Access {
  const name = topology instanceof SentinelTopology ? topology.masterName : null;
  const seeds = topology.members
    .filter(({ role }) => name === null || role === 'sentinel')
    .map(({ announced }) => announced);
  const { server, sentinel } = topology.logins;
  const logins = {
    serverCredentials: credentialsFromText(server.username, server.password),
    sentinelCredentials: credentialsFromText(sentinel.username, sentinel.password),
    timeoutMs: DEFAULT_TIMEOUT_MS,
  };
  return {
    machine: { ...platform, network: topology.forClients().network },
    target: { mode: name === null ? 'cluster' : 'sentinel', seeds, name, ...logins },
    cli: ['vedette-cli'],
  };
}
