/** A topology of `vedette up` as a target for the code of `vedette status`. */
import { DEFAULT_TIMEOUT_MS } from '../../../operations/monitoring/reading/survey.js';
import type { Platform } from '../../../base/platform/platform.js';
import { SentinelTopology } from '../../topologies/sentinel-topology.js';
import type { Topology } from '../../topologies/topology.js';
import type { Access } from '../target-flags.js';

export function accessTo(platform: Platform, topology: Topology): Access {
  const name = topology instanceof SentinelTopology ? topology.masterName : null;
  const seeds = topology.members
    .filter(({ role }) => name === null || role === 'sentinel')
    .map(({ announced }) => announced);
  const open = { serverCredentials: {}, sentinelCredentials: {}, timeoutMs: DEFAULT_TIMEOUT_MS };
  return {
    machine: { ...platform, network: topology.forClients().network },
    target: { mode: name === null ? 'cluster' : 'sentinel', seeds, name, ...open },
    cli: ['vedette-cli'],
  };
}
