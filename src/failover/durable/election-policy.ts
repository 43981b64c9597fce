/**
 * The choices that the core of a durable group leaves to a policy (policies/): when to campaign, whom to poll, whom to follow and whom to
 * make a voter. A policy can delay an election or start a needless one. It cannot lose a write, because only the core votes, counts and
 * commits.
 */
import type { VoterStatus } from './voter-status.js';
import type { ElectionLoss, Outcome } from './election-outcome.js';
import type { GroupRecord, MemberAddress } from './membership-record.js';
import type { MemberAddressSearch, AddressPolicy } from './member-address-search.js';
import type { VoterPolicy } from './membership-change.js';
import type { PollResponse, MemberPoll } from './member-poll.js';
import type { CampaignRequest, StepContext } from './state-machine-types.js';
import type { TimedFacts, ReplicaLink, ServerFacts } from './server-facts.js';
import type { ElectionRefusal } from './election-rule.js';
import type { MemberId } from './term.js';

export interface Step extends StepContext {
  readonly policy: Policy;
}

/** Why a master campaigns: it has started, it doubts that it still leads, or it retries after a lost election. */
export type CampaignTrigger = 'start' | 'doubt' | 'retry';

export interface Policy extends AddressPolicy {
  // When to campaign.
  /** The pause between two polls of a server without a master. */
  readonly pollIntervalMs: number;
  /** The pause before a master campaigns again. */
  retryMs(): number;
  /** When a master steps down if it has been unable to acknowledge writes since `unableSinceMs`. */
  stepDownAtMs(facts: ServerFacts, unableSinceMs: number): number;
  /** Whether this server knows of no working master, as reported in {@link VoterStatus}. */
  hasLostMaster(context: TimedFacts): boolean;
  /** Sets a replica's election timer. Returns the replica's campaign if one is due. */
  watchMaster(step: Step): Campaign | null;
  campaignOnRequest(request: CampaignRequest): Campaign;
  campaignOfMaster(trigger: CampaignTrigger): Campaign;
  /** Whether a master without a membership record founds a group. Otherwise it waits for an elected master, or for an operator. */
  mayFoundGroup(facts: ServerFacts): boolean;

  // Whom to poll.
  /** The servers to which a leader announces itself. `missing` has the addresses of the voters that are not connected. */
  announcementAddresses(
    facts: ServerFacts,
    missing: readonly MemberAddress[],
    responsive: readonly ReplicaLink[],
  ): readonly MemberAddress[];

  // Whom to make a voter.
  readonly voters: VoterPolicy;

  // Whom to follow.
  /** The master to which a replica moves on from the upstream server that it has reached; null if it stays. */
  masterBeyondUpstream(self: VoterStatus, upstream: VoterStatus): MemberAddress | null;
  /** This master has lost an election. Returns true if the policy has found it a master. */
  followWinner(step: Step, defeat: ElectionLoss): boolean;
  /** This master keeps losing to a replica that does not take over. */
  followLongerReplica(step: Step, replica: PollResponse): void;

  // Events.
  onLeaderAnnounced(step: Step, record: GroupRecord, peerHost: string): void;
  onCandidateSeen(step: Step, address: MemberAddress): void;
  onStarted?(step: Step): void;
  onSynchronized?(): void;
  onLeaderDeposed?(step: Step): void;
}

export interface PreVoteTally {
  readonly poll: MemberPoll;
  readonly search: MemberAddressSearch;
  /** The latest record among the answers. */
  readonly record: GroupRecord;
  readonly self: VoterStatus;
  readonly peers: readonly VoterStatus[];
  /** The members at whose addresses a new server has responded. */
  readonly wiped: readonly MemberId[];
}

/**
 * What keeps a candidate from requesting votes: a lost election ends the candidacy, and `wait` waits for further responses. Null if nothing
 * does.
 */
export type CampaignBlocker = ElectionLoss | 'wait' | null;

/** The policy of one candidacy. */
export interface Campaign {
  /** The server counts as a candidate only from its vote on, so its clients do not wait for the pre-vote. */
  readonly isTentative: boolean;
  /** How many times the candidate retries after another candidate has superseded it with a later term. */
  readonly retries: number;
  /** Called at the start of a pre-vote that cannot succeed without a response from another server. */
  onPreVote?(poll: MemberPoll): void;
  /** Whether the candidate gives up because this master leads. */
  yieldsTo(self: VoterStatus, master: VoterStatus): boolean;
  /** Whether the servers with more data have had their time to win, and have not won. */
  haveRivalsFailed(nowMs: number): boolean;
  /** The result for a candidate whose pre-vote shows that it cannot win. */
  concede(step: Step, tally: PreVoteTally, why: ElectionRefusal): ElectionLoss;
  /** Why a candidate that could win requests no votes. */
  blocker(step: Step, tally: PreVoteTally): CampaignBlocker;
  conclude(step: Step, outcome: Outcome): void;
}
