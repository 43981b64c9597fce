/**
 * Advice on starting a server that is down. Replicas copy whatever their master comes back with, unless their guards cause a failover, so that start is not always
 * safe. Pure.
 */
import type { AssessmentContext } from '../findings/rule.js';
import { failsOverOnRefusal, isGuarded, lacksDataset } from '../data-loss-guard-status.js';
import type { Peer } from '../topology.js';
import { advice, processStep, type Step } from './step.js';

export function startOf(server: Peer, { groups, adviceWriter }: AssessmentContext): Step {
  const group = groups.find(({ master }) => master === server);
  if (group === undefined || adviceWriter.isManaged || !mayEraseReplicas(group))
    return adviceWriter.start(server, 'server');
  const { address } = server;
  const danger = 'its replicas would replace their data with whatever it has on disk';
  if (group.verdict.successor !== null)
    return advice(`Start ${address} only after a replica has taken over, because until then ${danger}.`);
  const text = `Start ${address} only if its files are current, because ${danger}. Otherwise promote a replica first.`;
  return processStep(text, 'start', [address], 'discards');
}

function mayEraseReplicas(group: AssessmentContext['groups'][number]): boolean {
  const { master, replicas, limits } = group;
  if (limits.membersOnly || master.lastResponse?.settings.get('appendonly') === 'yes') return false;
  if (replicas.every(lacksDataset)) return false;
  // Without the votes for a failover, a refusal ends with the window.
  if (group.verdict.successor === null && group.replicaBlocker === null) return true;
  const running = replicas.filter(({ isAlive }) => isAlive);
  return !running.every(isGuarded) || !failsOverOnRefusal({ ...group, replicas: running });
}
