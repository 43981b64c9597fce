/**
 * Explains to the operator why the servers of a group or shard are waiting (failover/durable/unavailability-reason.ts). Pure.
 *
 * A member adds only two facts to the servers' reason: whether the member of a silent voter is running, and which server has the longest
 * history. It suggests `accept-loss` only for voters that are gone, and never because time has passed.
 */
import type { SlotSet } from '../../cluster/view/slots.js';
import type { WaitReason } from '../../failover/durable/unavailability-reason.js';
import { OUTDATED_ADVICE, outdatedTitle } from '../model/unreplicated-master.js';
import { shortName, type MemberName } from '../model/member-list.js';
import type { DataLoss, MemberCondition } from '../model/status-conditions.js';
import type { AwaitedMember, ServerReport, ServerWait } from '../model/status-report.js';
import type { LocalGroupView } from './local-group-view.js';
import { describeLostSlots, dataStateOf, planRecovery, unclaimedSlots } from './slot-recovery-plan.js';
import { mostCurrentServer } from './shard-view.js';

export function outageConditions(local: LocalGroupView): MemberCondition[] {
  const { groupView, shard, dataMembers } = local;
  if (!groupView.hasProbedAll || !shard.isDown) return [];
  // While the members change, servers that are leaving may have the data.
  const servers = shard.servers.filter(({ name, view }) => dataMembers.includes(name) || view !== null);
  const serversWithData = servers.filter(({ hasData }) => hasData);
  const voters = serversWithData.filter(({ view }) => view?.wait?.reason !== 'no-vote');
  // The server with the longest history is the most likely to be elected, so its reason for waiting stands for the group.
  const reporter = mostCurrentServer(voters.filter(({ view }) => view?.wait !== undefined));
  const reported =
    voters.length === 0 ? waitForAnyVoter(local) : (reporter?.view?.wait ?? waitForNonDurableMaster(voters));
  if (reported === undefined) return [];
  const wait = reported.reason === 'masters' ? withUnqueriedVoters(reported, local) : reported;
  // A member that is starting, or has corrupt files, may have later writes.
  const areHistoriesKnown =
    serversWithData.every(({ view }) => view !== null) &&
    servers.every(({ trouble }) => trouble === undefined);
  const best = mostCurrentServer(serversWithData);
  const loss = areHistoriesKnown ? lossIn(wait, local, best?.name ?? null) : null;
  if (loss !== null)
    return [lossCondition(loss, reasonOfLoss(wait, loss, lostSlotsOf(local, best)), dataMembers)];
  return reporter === null ? [] : [{ kind: 'outage', text: describeWait(wait, reporter.name, voters) }];
}

/** Without durable mode there is no election, so the replicas wait for their master. */
function waitForNonDurableMaster(serversWithData: readonly ServerReport[]): ServerWait | undefined {
  const name = serversWithData.find(({ view }) => view?.acknowledgements === 0)?.view?.master ?? null;
  if (name === null) return undefined;
  return { reason: 'votes', voters: [{ name, state: 'silent' }], needsVoters: true };
}

/** The reason for waiting when no reachable server has a membership record, so that none can name the voters. */
function waitForAnyVoter({ shard, dataMembers }: LocalGroupView): ServerWait {
  const voters = dataMembers.map((name): AwaitedMember => {
    const view = shard.viewOf(name);
    // An empty cluster node is the leader of its own durable group until it replicates from a master.
    const isEmptyNode = (view?.node ?? null) !== null && shard.serverOf(name)?.hasData === false;
    return { name, state: view?.wait?.reason === 'no-vote' || isEmptyNode ? 'replaced' : 'silent' };
  });
  return { reason: 'votes', voters, needsVoters: true };
}

/**
 * Adds the shard's missing servers to the awaited voters, because a replica that lacks the votes of cluster masters does not query its own
 * shard. If a second server is gone, `accept-loss` can lose writes.
 */
function withUnqueriedVoters(wait: ServerWait, { shard, dataMembers }: LocalGroupView): ServerWait {
  const gone = dataMembers.filter((name) => shard.serverOf(name)?.hasData !== true);
  const voters = [...new Set([...namesOf(wait.voters), ...gone])].map((name): AwaitedMember => {
    return { name, state: gone.includes(name) && shard.viewOf(name) ? 'replaced' : 'silent' };
  });
  return { ...wait, voters, reason: gone.length > 1 ? 'votes' : 'masters' };
}

/**
 * The loss that an operator could accept. Null unless the servers cannot continue without the awaited voters, and each of those is
 * unreachable or has lost its files.
 */
function lossIn(
  { reason, voters, needsVoters }: ServerWait,
  { groupView, shard }: LocalGroupView,
  best: MemberName | null,
): DataLoss | null {
  const categoryOf = ({ name, state, isWitness }: AwaitedMember): keyof DataLoss | 'running' => {
    const report = groupView.reportOf(name);
    const server = shard.serverOf(name);
    const isEmpty = server?.hasData === false && report?.list.witnesses.includes(name) === false;
    if (state === 'returning') return 'running';
    if (state !== 'silent') return isEmpty ? 'empty' : state === 'outdated' ? state : 'newcomers';
    if (report === undefined) return 'silent';
    // A member that has a new disk, and has changed between data member and witness, never responds at the port of its former voter.
    if (report.onlyJob === (isWitness === true ? 'copy' : 'witness')) return isEmpty ? 'empty' : 'newcomers';
    // A member is considered empty only if it holds its server back, because a new member also reports no data while its server is slow to
    // respond.
    const isHeldBack = server?.typedNotes?.some(({ holdsServerBack }) => holdsServerBack) === true;
    return isEmpty && isHeldBack ? 'empty' : 'running';
  };
  const [running, empty, newcomers, outdated, silent] = [
    'running',
    'empty',
    'newcomers',
    'outdated',
    'silent',
  ].map((category) => namesOf(voters.filter((voter) => categoryOf(voter) === category)));
  if (!needsVoters || voters.length === 0 || running.length > 0) return null;
  return { empty, newcomers, outdated, silent, best, lacksMasters: reason === 'masters' };
}

function lossCondition(loss: DataLoss, reason: string, candidates: readonly MemberName[]): MemberCondition {
  const { best, silent } = loss;
  const base = { kind: 'lost-copies', text: describeLoss(loss), loss } as const;
  if (best === null && silent.length > 0) return { ...base, detail: reason };
  const condition =
    silent.length === 0 ? 'To' : 'Start the unreachable members. If they are permanently lost, to';
  return {
    ...base,
    detail: `${reason} ${condition} continue ${best === null ? 'without data' : `with the data of ${shortName(best)}`}:`,
    command: `vedette group accept-loss ${best ?? candidates.toSorted()[0]}`,
  };
}

/**
 * The slots that `accept-loss` would lose. While any shard is unreachable, the slots that no running server has may belong to that shard.
 */
function lostSlotsOf({ groupView, shard }: LocalGroupView, best: ServerReport | null): SlotSet | null {
  const plan = best?.view?.node ? planRecovery(groupView, shard, best) : null;
  if (plan === null || typeof plan === 'string') return null;
  const isAnySilent = groupView.shards.some((each) => dataStateOf(groupView, each) === 'unknown');
  const slots = (isAnySilent ? null : unclaimedSlots(groupView)) ?? plan.lost;
  return slots.size === 0 ? null : slots;
}

function reasonOfLoss(wait: ServerWait, { best }: DataLoss, lostSlots: SlotSet | null): string {
  if (best === null) return 'The group waits for a member with its data.';
  if (lostSlots !== null)
    return `The group waits, because ${shortName(best)} may lack the last writes, and continuing would also lose ${describeLostSlots(lostSlots)}.`;
  return wait.reason === 'votes'
    ? `The group waits, because ${shortName(best)} may lack the last writes.`
    : describeWait(wait, best, []);
}

/** @param voters the reachable voters; one of them may explain why its vote is missing */
function describeWait(wait: ServerWait, reporter: MemberName, voters: readonly ServerReport[]): string {
  const serversWaitingFor = (reason: WaitReason): MemberName[] =>
    namesOf(voters.filter(({ view }) => view?.wait?.reason === reason));
  const awaited = listOf(namesOf(wait.voters));
  if (wait.reason === 'copies') return `The group waits, because the last writes may be only at ${awaited}.`;
  if (wait.reason === 'masters') return `Too few masters are left to elect ${shortName(reporter)}.`;
  if (serversWaitingFor('disk').length > 0)
    return `The group waits for a slow or failing disk at ${listOf(serversWaitingFor('disk'))}.`;
  if (wait.reason === 'votes')
    return `The group waits, because ${shortName(reporter)} gets no vote from ${awaited}.`;
  if (wait.reason === 'replicas')
    return wait.needsVoters
      ? `The group waits, because its master ${shortName(reporter)} gets no acknowledgement from ${awaited}.`
      : `The group waits, because too few replicas are in sync with ${shortName(reporter)}.`;
  return serversWaitingFor('priority').length === voters.length
    ? `No member may take over, because \`replica-priority\` is 0 at ${listOf(serversWaitingFor('priority'))}. Raise it at one of them.`
    : 'The servers are looking for a master.';
}

function describeLoss({ empty, newcomers, outdated = [], silent }: DataLoss): string {
  return [
    ...outdated.map((name) => `${outdatedTitle(shortName(name))}. ${OUTDATED_ADVICE}`),
    ...(empty.length === 0 ? [] : [`No data at ${listOf(empty)}.`]),
    ...(newcomers.length === 0
      ? []
      : [`No vote at ${listOf(newcomers)}, after the loss of a disk or of durable-group.json.`]),
    ...(silent.length === 0 ? [] : [`No answer from ${listOf(silent)}.`]),
  ].join(' ');
}

function namesOf(members: readonly { readonly name: MemberName }[]): MemberName[] {
  return [...new Set(members.map(({ name }) => name))].sort();
}

function listOf(names: readonly MemberName[]): string {
  return names.map(shortName).join(', ');
}
