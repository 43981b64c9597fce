/** Asks the servers of a survey for the remaining facts, and plans the steps of `vedette status --harden`. */
import { enumerated } from '../../../base/text/format.js';
import { topologyOf } from '../model/assess-topology.js';
import { addressesOf, allServers, serversOf } from '../model/topology.js';
import type { Finding, OpenAccess, Status } from '../model/status.js';
import { settingOf, type Group, type Peer, type Server } from '../model/topology.js';
import type { TopologySurvey } from '../reading/topology-survey.js';

import { peerUsersOf, planHardening } from './plan.js';
import type { CliPrefixes, Hardening } from './hardening-script.js';
import { queryServerFacts, type ServerFacts } from './server-facts.js';

/** Resolves to the reason if no step is safe now, because the steps would miss an instance or hide a fault. */
export async function hardeningOf(
  survey: TopologySurvey,
  status: Status,
  open: OpenAccess,
  prefixes: CliPrefixes,
): Promise<Hardening | string> {
  const { readings } = survey;
  const topology = topologyOf(readings);
  // A group has no successor while its servers switch durable mode on, and the remaining steps end that.
  const switching = addressesOf(topology.groups.filter(isSwitching).flatMap(serversOf));
  const isHarmless = ({ severity, code, members }: Finding): boolean =>
    severity === 'advice' ||
    (code === 'no-successor' && members.every((member) => switching.includes(member)));
  if (!status.findings.every(isHarmless)) return status.summary;
  const unready = status.members.filter(
    ({ address, state }) => state !== 'up' || !survey.probes.get(address)?.reading?.response,
  );
  if (unready.length > 0)
    return `The steps need every instance, and would miss ${enumerated(unready.map(({ address }) => address))}.`;
  const chained = topology.groups.find(isChained);
  if (chained !== undefined)
    return `Not all replicas follow ${chained.master.address} directly, so they could not acknowledge its writes. REPLICAOF repoints them.`;
  const facts = new Map<Peer, ServerFacts>();
  for (const peers of readings.mode === 'cluster' ? [allServers(topology)] : topology.groups.map(serversOf)) {
    const users = peerUsersOf(peers);
    await Promise.all(
      peers.map(async (server) =>
        facts.set(server, await queryServerFacts(survey.probes.get(server.address)!, users)),
      ),
    );
  }
  return planHardening(topology, (server) => facts.get(server)!, open, prefixes);
}

function isSwitching(group: Group): boolean {
  const values = serversOf(group).map((server) => settingOf(server, 'min-replicas-to-acknowledge'));
  return !values.includes(null) && values.includes('0') && values.some((value) => value !== '0');
}

function isChained({ master, replicas }: Group): boolean {
  const followersOf = ({ info }: Server): number => Number(info.get('connected_slaves') ?? 0);
  return followersOf(master) < replicas.length && replicas.some((replica) => followersOf(replica) > 0);
}
