/** Rules about instances that disagree with the others on a master, and about servers whose data differ. */
import { splitAddress } from '../../../../client/printable-text.js';
import type { AdviceWriter } from '../advice/advice-writer.js';
import type { Step } from '../advice/step.js';
import { consistencyOf } from '../consistency-check-results.js';
import { SUSPECTS_MASTER } from '../sentinel-views.js';
import { addressesOf, allServers, type Group, type Peer, type Server } from '../topology.js';
import { keyCount } from '../write-availability.js';
import type { AssessmentContext, Explanations } from './rule.js';
import { causedByFaulty, effectsAt } from './finding-references.js';

export function* disagreements(instance: Peer, context: AssessmentContext): Explanations {
  const { address, disagreement } = instance;
  if (disagreement === null) return;
  const { readings, topology, groups, adviceWriter } = context;
  const common = { members: [address], reason: `It ${disagreement.replace(/^(\S+): (.*)/, '$2 (for $1)')}.` };
  const faults = causedByFaulty([instance]);
  if (topology.sentinels.includes(instance)) {
    // A sentinel is right to suspect a master that accepts no writes.
    const stopped = groups.filter(
      ({ verdict, voters }) => verdict.outage !== null && addressesOf(voters).includes(address),
    );
    const isRight = disagreement.endsWith(SUSPECTS_MASTER) && stopped.length > 0;
    yield {
      ...common,
      title: 'A sentinel has another view of the master',
      commands: [adviceWriter.at(instance, 'SENTINEL', 'MASTERS')],
      causedBy: isRight
        ? effectsAt(
            stopped.map(({ master }) => master),
            'master-down',
          )
        : faults,
    };
  } else if (readings.mode === 'cluster') {
    const faulty = allServers(topology).filter(
      ({ response, isSuspected }) => response === null || isSuspected,
    );
    yield {
      ...common,
      title: 'A node has another view of the cluster',
      commands: adviceWriter.checkCluster(instance),
      causedBy: faults.length === 0 && adviceWriter.isManaged ? causedByFaulty(faulty) : faults,
    };
  }
  for (const { master, replicas } of groups) {
    const replica = readings.mode === 'cluster' ? undefined : replicas.find((each) => each === instance);
    if (replica === undefined) continue;
    const isRival = replica.info.get('role') === 'master';
    const title = isRival ? 'A replica acts as a second master' : 'A replica follows the wrong master';
    yield { ...common, title, commands: followSteps(replica, master, adviceWriter), causedBy: faults };
  }
}

/** A replica with another history loses its data when it follows the master. */
function followSteps(replica: Server, master: Server, adviceWriter: AdviceWriter): Step[] {
  if (master.response?.info.get('role') !== 'master') return [];
  const { host, port } = splitAddress(master.address);
  if (keyCount(replica.info, 'keys') === 0) return [adviceWriter.change(replica, 'REPLICAOF', host, port)];
  const warning = `If the data of ${master.name} are the right ones, let ${replica.name} follow it. That loses every key that only the latter has:`;
  return adviceWriter.discard(warning, replica, 'REPLICAOF', host, port);
}

/** Reports the servers that the last consistency check has found to differ. */
export function* differentData(group: Group, { readings, adviceWriter }: AssessmentContext): Explanations {
  const result = consistencyOf(group, readings.timeMs);
  if (result?.outcome !== 'inconsistent') return;
  yield {
    title: 'The data of the members differ',
    reason: result.hasMajority
      ? 'The majority has other data, so a failover can change what clients read.'
      : 'No majority shows which data are right. List the keys, then choose the data to replace.',
    ...adviceWriter.reconcile(result),
  };
}
