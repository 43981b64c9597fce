/**
 * The table of all rules. A row has the code of a finding, its usual severity, the subjects that it applies to, and the function that
 * detects its condition at one subject and explains it: the cause, the next commands, and the findings that follow from it. Pure.
 *
 * A rule belongs here only if it changes the verdict or the next command. The rows run in order, and each sees what those above have found.
 */
import { RISK_CODES } from '../failover-risks.js';
import { isGroupContext, type GroupContext, type Member } from '../managed/members.js';
import { isWatched } from '../sentinel-views.js';
import type { Finding } from '../status.js';
import { allServers, instancesOf, type Peer, type Server } from '../topology.js';
import { deniedAccess, unchecked } from './access.js';
import { blindSentinels, sharedAnnouncements, unreachableInstances } from './addresses.js';
import { blockedBuses, copiedNodeFiles, isolatedNodes, lostNodeFiles } from './cluster-nodes.js';
import { blockedPromotions, blockedResync, lostHistories, serversAhead, strangers } from './data-loss.js';
import { differentData, disagreements } from './disagreements.js';
import { downInstances } from './down-instances.js';
import { certificates, differentClocks, smallDisks } from './machines.js';
import { oldBackup, splitBackup } from './members/backup.js';
import { measuredFaults, onlyCopies, reportedConditions, unformedGroup } from './members/conditions.js';
import { differentConfigurations, differentPasswordFiles, openClients } from './members/files.js';
import { brokenLinks, brokenVotes } from './members/links.js';
import { differentMemberLists, externalReplicas, smallGroup } from './members/membership.js';
import { otherData } from './members/other-dataset.js';
import { sharedMachines, sharedZone } from './members/placement.js';
import { hangingMembers, memberFaults, silentPorts } from './members/processes.js';
import { loadingServers, lostCopies, outageReasons } from './members/waiting.js';
import {
  failedMigration,
  incompleteRestore,
  masterDown,
  noResponse,
  openSlots,
  silentSeeds,
  uncoveredSlots,
  unmonitoredNames,
  unreadableSeeds,
} from './outages.js';
import { busyInstances, fullInstances, overloadedServers, stalledCommands } from './overload.js';
import {
  brokenReplication,
  chainedReplicas,
  deniedReplication,
  differentPasswords,
  oldReleases,
  plainReplication,
  refusedUnknownReplicas,
  syncingReplicas,
  wrongMasterauth,
} from './replication.js';
import {
  matches,
  type AssessmentContext,
  type Explanations,
  type JudgedGroup,
  type Observation,
} from './rule.js';
import type { RuleCode } from './finding-references.js';
import {
  copiedFiles,
  loopbackMasters,
  monitoredReplicas,
  rivalMasters,
  splitSentinels,
  unknownMasters,
} from './sentinel-files.js';
import {
  missingPermissions,
  refusedPeers,
  refusedPromotions,
  refusedSentinels,
  refusedVoteRequests,
  unverifiedPeers,
} from './sentinel-logins.js';
import { noPersistence, settingsDiffer, smallBacklog, unsyncedWrites } from './settings.js';
import { withoutSentinels } from './standalone-servers.js';
import { stuckFailovers } from './stuck-failovers.js';
import { noReplica, noSuccessor, risksOfVerdict } from './successors.js';
import { evenVoters, leftOverSentinels, lowQuorums, noQuorum, oneHost, unwritableFiles } from './voters.js';

type Rule = (context: AssessmentContext, earlier: readonly Observation[]) => Observation[];
type Scope<Subject> = (context: AssessmentContext) => readonly Subject[];

/** A rule about each of some groups, instances or members. */
function each<Subject>(
  code: RuleCode,
  severity: Finding['severity'],
  appliesTo: Scope<Subject>,
  detect: (subject: Subject, context: AssessmentContext, earlier: readonly Observation[]) => Explanations,
): Rule {
  return (context, earlier) =>
    appliesTo(context)
      .flatMap((subject) => [...detect(subject, context, earlier)])
      .map((explanation) => ({ severity, members: [], commands: [], ...explanation, code }));
}

/** A rule about a whole deployment. */
function once<Context>(
  code: RuleCode,
  severity: Finding['severity'],
  appliesTo: Scope<Context>,
  detect: (context: Context, earlier: readonly Observation[]) => Explanations,
): Rule {
  return each(code, severity, appliesTo, (subject, _context, earlier) => detect(subject, earlier));
}

const always: Scope<AssessmentContext> = (context) => [context];
const served: Scope<GroupContext> = (context) => (isGroupContext(context) ? [context] : []);
const manual: Scope<AssessmentContext> = (context) => (isGroupContext(context) ? [] : [context]);
const standalone: Scope<AssessmentContext> = (context) =>
  context.readings.mode === 'standalone' ? [context] : [];
const withFailover: Scope<AssessmentContext> = (context) =>
  context.readings.mode === 'standalone' ? [] : [context];
const manualFailover: Scope<AssessmentContext> = (context) => withFailover(context).flatMap(manual);
const manualCluster: Scope<AssessmentContext> = (context) =>
  context.readings.mode === 'cluster' ? manual(context) : [];

const instances: Scope<Peer> = ({ topology }) => instancesOf(topology);
const servers: Scope<Server> = ({ topology }) => allServers(topology);
const manualServers: Scope<Server> = (context) => manual(context).flatMap(servers);
const manualNodes: Scope<Server> = (context) => manualCluster(context).flatMap(servers);
const members: Scope<Member> = (context) => served(context).flatMap((group) => group.members.all);

const groups: Scope<JudgedGroup> = (context) => context.groups;
const failoverGroups: Scope<JudgedGroup> = (context) => withFailover(context).flatMap(groups);
const manualGroups: Scope<JudgedGroup> = (context) => manualFailover(context).flatMap(groups);
const watchedGroups: Scope<JudgedGroup> = (context) => manualGroups(context).filter(isWatched);
/** The first shard of a cluster stands for all, because they have the same voters. */
const electorates: Scope<JudgedGroup> = (context) =>
  failoverGroups(context).slice(0, context.readings.mode === 'cluster' ? 1 : undefined);

const RULES: readonly Rule[] = [
  // Outages
  once('unchecked', 'at-risk', always, unreadableSeeds),
  once('no-answer', 'down', always, noResponse),
  once('no-answer', 'down', manual, unmonitoredNames),
  once('no-answer', 'advice', manual, silentSeeds),
  each('master-down', 'down', groups, masterDown),
  each('stuck-failover', 'down', manualGroups, stuckFailovers),
  once('uncovered-slots', 'down', withFailover, uncoveredSlots),
  once('open-slot', 'advice', withFailover, openSlots),
  once('incomplete-restore', 'down', always, incompleteRestore),
  once('failed-migration', 'at-risk', always, failedMigration),
  // The verdict on a failover
  once('no-sentinels', 'at-risk', standalone, withoutSentinels),
  once('no-replica', 'at-risk', withFailover, noReplica),
  each('no-successor', 'at-risk', failoverGroups, noSuccessor),
  ...RISK_CODES.map((code) => each(code, 'at-risk', failoverGroups, risksOfVerdict(code))),
  each('unchecked', 'at-risk', failoverGroups, unchecked),
  // The data
  each('data-differ', 'at-risk', groups, differentData),
  each('data-differ', 'at-risk', manualGroups, lostHistories),
  each('blocked-by-guard', 'advice', manualServers, blockedResync),
  each('blocked-by-guard', 'at-risk', manualGroups, blockedPromotions),
  each('blocked-by-guard', 'at-risk', watchedGroups, serversAhead),
  each('blocked-by-guard', 'advice', watchedGroups, strangers),
  once('other-dataset', 'at-risk', served, otherData),
  once('old-backup', 'at-risk', served, oldBackup),
  once('split-backup', 'at-risk', served, splitBackup),
  // The files of sentinels and nodes
  each('loopback-address', 'advice', watchedGroups, loopbackMasters),
  each('wrong-master', 'at-risk', watchedGroups, monitoredReplicas),
  each('wrong-master', 'at-risk', watchedGroups, rivalMasters),
  each('wrong-master', 'at-risk', watchedGroups, unknownMasters),
  once('copied-sentinel-file', 'at-risk', manual, copiedFiles),
  each('split-sentinels', 'advice', watchedGroups, splitSentinels),
  each('copied-node-file', 'at-risk', manualNodes, copiedNodeFiles),
  each('unreachable-address', 'advice', manualNodes, lostNodeFiles),
  each('disagreement', 'advice', manualNodes, isolatedNodes),
  // The voters
  each('no-quorum', 'at-risk', failoverGroups, noQuorum),
  each('left-over-sentinels', 'advice', watchedGroups, leftOverSentinels),
  each('low-quorum', 'advice', watchedGroups, lowQuorums),
  each('even-voters', 'advice', electorates, evenVoters),
  each('one-host', 'advice', electorates, oneHost),
  once('unwritable-file', 'advice', withFailover, unwritableFiles),
  // Logins and permissions
  each('no-access', 'advice', instances, deniedAccess),
  each('passwords-differ', 'advice', watchedGroups, refusedSentinels),
  each('passwords-differ', 'advice', watchedGroups, refusedPeers),
  each('passwords-differ', 'advice', watchedGroups, unverifiedPeers),
  each('passwords-differ', 'advice', manualGroups, differentPasswords),
  each('passwords-differ', 'advice', manualGroups, wrongMasterauth),
  each('passwords-differ', 'advice', manualGroups, refusedUnknownReplicas),
  once('passwords-differ', 'at-risk', served, differentPasswordFiles),
  once('no-client-password', 'advice', served, openClients),
  each('order-refused', 'advice', watchedGroups, refusedPromotions),
  each('order-refused', 'advice', watchedGroups, missingPermissions),
  each('order-refused', 'advice', watchedGroups, refusedVoteRequests),
  // Addresses and replication
  each('unreachable-address', 'advice', instances, unreachableInstances),
  each('unreachable-address', 'advice', watchedGroups, sharedAnnouncements),
  each('unreachable-address', 'advice', watchedGroups, blindSentinels),
  once('unreachable-address', 'advice', manualCluster, blockedBuses),
  once('unreachable-address', 'advice', served, silentPorts),
  each('disagreement', 'advice', instances, disagreements),
  each('disagreement', 'advice', watchedGroups, chainedReplicas),
  each('syncing', 'advice', groups, syncingReplicas),
  each('broken-replication', 'advice', groups, brokenReplication),
  each('broken-replication', 'advice', manualGroups, deniedReplication),
  each('broken-replication', 'advice', manualGroups, plainReplication),
  once('broken-replication', 'at-risk', manualFailover, oldReleases),
  // Load and machines
  each('overloaded', 'advice', members, overloadedServers),
  each('stalled-command', 'advice', members, stalledCommands),
  each('stalled-command', 'advice', instances, busyInstances),
  each('too-many-clients', 'advice', instances, fullInstances),
  each('small-disk', 'advice', groups, smallDisks),
  once('certificate', 'advice', always, certificates),
  once('clocks-differ', 'advice', withFailover, differentClocks),
  once('machine-fault', 'at-risk', served, measuredFaults),
  once('majority-on-one-machine', 'at-risk', served, sharedMachines('majority')),
  once('shared-machine', 'advice', served, sharedMachines('minority')),
  once('majority-in-one-zone', 'at-risk', served, sharedZone),
  // Settings
  once('settings-differ', 'advice', withFailover, settingsDiffer),
  once('settings-differ', 'at-risk', served, differentMemberLists),
  once('settings-differ', 'advice', served, differentConfigurations),
  each('no-persistence', 'advice', failoverGroups, noPersistence),
  once('unsynced-writes', 'advice', served, unsyncedWrites),
  each('small-backlog', 'advice', failoverGroups, smallBacklog),
  // Processes. These rules depend on what the others have found.
  once('member-trouble', 'at-risk', served, hangingMembers),
  once('member-trouble', 'advice', served, memberFaults),
  once('member-down', 'advice', always, downInstances),
  // What the members know themselves
  once('waiting', 'down', served, unformedGroup),
  once('waiting', 'down', served, lostCopies),
  once('waiting', 'advice', served, outageReasons),
  once('waiting', 'advice', served, loadingServers),
  once('broken-link', 'advice', served, brokenLinks),
  once('broken-link', 'advice', served, brokenVotes),
  once('small-group', 'advice', served, smallGroup),
  once('reported', 'advice', served, onlyCopies),
  once('reported', 'advice', served, reportedConditions),
  once('reported', 'advice', served, externalReplicas),
];

export function applyRules(context: AssessmentContext): Observation[] {
  const found = RULES.reduce<Observation[]>((earlier, rule) => [...earlier, ...rule(context, earlier)], []);
  const replaced = found.flatMap(({ replaces = [] }) => replaces);
  return found.filter((observation) => !replaced.some((ref) => matches(ref, observation)));
}
