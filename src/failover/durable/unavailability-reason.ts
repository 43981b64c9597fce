/** The single reason why a server of a durable group accepts no writes and follows no master. Members and tools only pass it on. */
import { bestAddress, isSameAddress } from './addresses.js';
import { hasOrHadId, type VoterStatus } from './voter-status.js';
import {
  allMembers,
  formatAddress,
  parseAddress,
  type GroupMember,
  type GroupRecord,
  type MemberAddress,
} from './membership-record.js';
import type { PollResponse } from './member-poll.js';
import { latestRecord, type ElectionRefusal } from './election-rule.js';
import type { MemberId } from './term.js';

export const WAIT_REASONS = [
  // No blocker is known, and an election or a connection to the master is under way.
  'election',
  // Too few voters respond.
  'votes',
  // An acknowledged write may be only at the awaited voters.
  'copies',
  // Too few masters of the cluster are left to give the slots to a successor.
  'masters',
  // This master has too few replicas to acknowledge a write.
  'replicas',
  // The remaining reasons concern the server itself: its disk is slow or failing, its `replica-priority` is 0, or it is in no group.
  'disk',
  'priority',
  'no-vote',
] as const;

export type WaitReason = (typeof WAIT_REASONS)[number];

/**
 * The state of a voter that the group waits for.
 *
 * - `replaced`: a server without that vote responds at the voter's address.
 * - `outdated`: the voter has come back with older files than it had.
 * - `returning`: the voter responds, and is connecting or synchronizing.
 */
export const VOTER_STATES = ['silent', 'replaced', 'outdated', 'returning'] as const;

export type AwaitedVoterState = (typeof VOTER_STATES)[number];

export interface AwaitedVoter {
  readonly address: MemberAddress;
  readonly state: AwaitedVoterState;
  readonly isWitness: boolean;
}

export interface Wait<Voter = AwaitedVoter> {
  readonly reason: WaitReason;
  readonly voters: readonly Voter[];
  /** Only ACCEPT-LOSS could go on without these voters. */
  readonly needsVoters: boolean;
}

/** The facts of a server that neither leads nor follows. */
export interface MasterlessFacts {
  readonly record: GroupRecord | null;
  /** The result of {@link waitAfterElection} for the server's last election. */
  readonly missingVoters: Wait | null;
  readonly lacksMasters: boolean;
  readonly hasBadDisk: boolean;
  readonly mayCampaign: boolean;
}

export function waitFor(reason: WaitReason): Wait {
  return { reason, voters: [], needsVoters: false };
}

export function waitWithoutMaster({
  record,
  missingVoters,
  lacksMasters,
  hasBadDisk,
  mayCampaign,
}: MasterlessFacts): Wait {
  if (record === null) return waitFor('no-vote');
  if (missingVoters !== null) return missingVoters;
  if (!lacksMasters) return waitFor(hasBadDisk ? 'disk' : mayCampaign ? 'election' : 'priority');
  const master = allMembers(record).filter(({ id }) => id === record.master);
  return { reason: 'masters', voters: master.map((each) => awaited(record, each, [])), needsVoters: true };
}

/** The voters that were missing in a lost election; null if it was lost for another reason. */
export function waitAfterElection(
  why: ElectionRefusal,
  self: VoterStatus,
  polled: readonly PollResponse[],
): Wait | null {
  if (!('missing' in why) || self.record === null) return null;
  const responses = [self, ...polled.map(({ status }) => status)];
  const peers = responses.filter(({ record }) => record?.group === self.record?.group);
  const record = latestRecord(self.record, peers);
  const reason = why.kind === 'missing-copies' ? 'copies' : 'votes';
  const statusOf = ({ id }: GroupMember): VoterStatus | undefined =>
    responses.find((each) => hasOrHadId(each, id));
  const voters = why.missing.map((address): AwaitedVoter => {
    // During a replacement the old and the new voter have one address.
    const atAddress = allMembers(record).filter((each) => isSameAddress(address, bestAddress(record, each)));
    const unresponsive = atAddress.find((each) => statusOf(each) === undefined);
    if (unresponsive !== undefined) return awaited(record, unresponsive, polled);
    const isLoading = atAddress.some((each) => statusOf(each)?.isLoading === true);
    const state = isLoading ? 'returning' : reason === 'copies' ? 'outdated' : 'replaced';
    return { address, state, isWitness: atAddress.some(({ id }) => record.witnesses.includes(id)) };
  });
  return { reason, voters, needsVoters: true };
}

/**
 * What a master that cannot acknowledge writes is waiting for.
 * @param polled the statuses of its replicas, and of the servers that it has polled
 * @param couldCommit whether it could commit a record with the present voters and the returning ones
 */
export function waitOfMaster(
  record: GroupRecord,
  absent: readonly MemberId[],
  polled: readonly PollResponse[],
  couldCommit: (returning: readonly MemberId[], replaced: readonly MemberId[]) => boolean,
): Wait {
  const members = allMembers(record).filter(({ id }) => absent.includes(id));
  const voters = members.map((member) => awaited(record, member, polled));
  const idsOf = (state: AwaitedVoterState): MemberId[] =>
    members.filter((_, index) => voters[index].state === state).map(({ id }) => id);
  return { reason: 'replicas', voters, needsVoters: !couldCommit(idsOf('returning'), idsOf('replaced')) };
}

function awaited(record: GroupRecord, voter: GroupMember, polled: readonly PollResponse[]): AwaitedVoter {
  const address = bestAddress(record, voter);
  const hasVote = ({ status }: PollResponse): boolean =>
    [status.id, ...status.inheritedIds].includes(voter.id);
  const isAddressReused = polled.some((each) => isSameAddress(each.address, address));
  const state = polled.some(hasVote) ? 'returning' : isAddressReused ? 'replaced' : 'silent';
  return { address, state, isWitness: record.witnesses.includes(voter.id) };
}

/** The value of INFO's `durable_wait_voters`. */
export function formatVoters(voters: readonly AwaitedVoter[]): string {
  return voters
    .map(
      ({ address, state, isWitness }) =>
        `${state} ${isWitness ? 'witness' : 'copy'} ${formatAddress(address)}`,
    )
    .join(',');
}

/** Parses the `durable_wait*` fields of INFO; null for a server that is not waiting. */
export function readWait(info: ReadonlyMap<string, string>): Wait | null {
  const reason = WAIT_REASONS.find((each) => each === info.get('durable_wait'));
  if (reason === undefined) return null;
  const voters = (info.get('durable_wait_voters') ?? '').split(',').flatMap((text) => {
    const [stateText, role, addressText] = text.split(' ');
    const [state, address] = [VOTER_STATES.find((each) => each === stateText), parseAddress(addressText)];
    return state === undefined || address === null ? [] : [{ address, state, isWitness: role === 'witness' }];
  });
  return { reason, voters, needsVoters: info.get('durable_wait_needs_voters') === '1' };
}
