/** Several servers of one group that accept writes. All but one of them lose those writes when the group heals. Pure. */
import { enumerated } from '../../../base/text/format.js';
import { numberIn, splitAddress } from '../../../client/printable-text.js';
import { isResponding } from '../reading/instance-responses.js';
import type { AdviceWriter } from './advice/advice-writer.js';
import { advice, type Step } from './advice/step.js';
import { holdAt } from './data-loss-guard-status.js';
import { acceptsWrites } from './facts/observed-fact.js';
import type { Risk } from './failover-risks.js';
import { effectsAt, failoverEffects } from './rules/finding-references.js';
import { isWatched, viewOf, watchersOf } from './sentinel-views.js';
import type { Group, Server } from './topology.js';
import { lacksReplicas } from './write-availability.js';

/** Stock sentinels demote a master about ten seconds after they have reconnected to it. */
const DEMOTION_SECONDS = 20;

export function* splitBrain(group: Group): Iterable<Risk> {
  const { name, master, replicas, claimants = [], voters } = group;
  const rivals = [...replicas, ...claimants].filter(mayAcceptWrites);
  if (rivals.length === 0 || !mayAcceptWrites(master)) return;
  const members = [...rivals, master];
  const evidence = members.map(acceptsWrites);
  const state = evidence.every(({ value }) => value === true)
    ? 'are masters and accept writes'
    : 'are masters';
  const misled = voters.filter((voter) =>
    rivals.some(({ address }) => address === viewOf(voter, name)?.master),
  );
  const senders = misled.length === 0 ? '' : `, and clients that ask ${namesOf(misled)} are sent there`;
  const explains = [
    ...effectsAt([...rivals, ...misled], 'disagreement', 'broken-replication'),
    ...failoverEffects(group),
    ...effectsAt([master], 'no-replica'),
  ];
  const isResolving = misled.length === 0 && rivals.every((rival) => isBeingDemoted(rival, group));
  const wait = advice('Wait a few seconds, and check again.');
  yield {
    code: 'split-brain',
    title: isResolving
      ? `${namesOf(rivals)} ${rivals.length === 1 ? 'has restarted as a master, and is' : 'have restarted as masters, and are'} being demoted`
      : `Split brain: ${namesOf(members)} ${state}`,
    text: `the group has chosen ${master.name}, so the writes that only ${namesOf(rivals)} ${rivals.length === 1 ? 'has' : 'have'} will be lost${isResolving ? '' : ' when it heals'}${senders}`,
    members: isResolving ? rivals : members,
    evidence,
    fix: (adviceWriter) =>
      isResolving ? [wait] : rivals.flatMap((rival) => rescueSteps(rival, group, adviceWriter)),
    explains,
    isResolving,
  };
}

/** Whether a server has just restarted from a file that calls it a master, and no guard keeps the sentinels from correcting that. */
function isBeingDemoted(rival: Server, group: Group): boolean {
  const [own, ofMaster] = [rival, group.master].map(({ info }) => numberIn(info, 'uptime_in_seconds') ?? NaN);
  const isHeld = watchersOf(group).some(({ view }) => holdAt(view, rival, group.master) !== null);
  return isWatched(group) && !isHeld && own < Math.min(DEMOTION_SECONDS, ofMaster - 1);
}

/** Without a trial write, a master counts unless its INFO shows that it refuses. A durable one needs replicas to acknowledge a write. */
function mayAcceptWrites(server: Server): boolean {
  const { response, info, problem } = server;
  // A server that refuses this program may still serve its existing clients. The sentinels report its role.
  if (response === null)
    return isResponding(problem) && info.get('role') === 'master' && !info.has('durable_state');
  // At maxmemory it still accepts the writes that remove data.
  if (acceptsWrites(server).value === false && response.write?.code !== 'OOM') return false;
  return !lacksReplicas(server) && info.get('cluster_state') !== 'fail' && info.get('loading') !== '1';
}

function rescueSteps(rival: Server, { master, electors }: Group, adviceWriter: AdviceWriter): Step[] {
  const { host, port } = splitAddress(master.address);
  const rescue = advice(
    `Before you repair the network, stop the clients of ${rival.name}, and copy the data that you need from it, for example with BGSAVE.`,
  );
  if (electors !== 'sentinels') return [rescue];
  const warning = `To end its writes now, let it follow ${master.name}. That loses every key that only ${rival.name} has:`;
  return [rescue, ...adviceWriter.discard(warning, rival, 'REPLICAOF', host, port)];
}

function namesOf(instances: readonly { readonly name: string }[]): string {
  return enumerated(instances.map(({ name }) => name));
}
