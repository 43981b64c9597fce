/** The choices that at least two of the three policies share. */
import type { VoterStatus } from '../voter-status.js';
import type { ElectionLoss } from '../election-outcome.js';
import { masterBeyondUpstream } from '../master-acceptance-rules.js';
import { formatAddress, type GroupRecord, type MemberAddress } from '../membership-record.js';
import type { Campaign, CampaignTrigger, Policy, Step } from '../election-policy.js';
import type { PollResponse } from '../member-poll.js';
import type { CampaignRequest } from '../state-machine-types.js';
import type { TimedFacts, ReplicaLink, ServerFacts } from '../server-facts.js';
import { RETRY_MS } from '../timeouts.js';
import { IncumbentCampaign, RequestedCampaign } from './campaigns.js';
import { VOTER_POLICY } from './voter-policy.js';
import type { MachineView } from '../machine-view.js';

export abstract class BasePolicy implements Policy {
  readonly pollIntervalMs: number = RETRY_MS;
  readonly voters = VOTER_POLICY;

  constructor(protected readonly machine: MachineView) {}

  abstract hasLostMaster(context: TimedFacts): boolean;
  abstract watchMaster(step: Step): Campaign | null;
  abstract followWinner(step: Step, lost: ElectionLoss): boolean;

  /** The pause is long, because the successor that sentinels or the cluster have chosen needs time to take over. */
  retryMs(): number {
    return RETRY_MS + this.machine.random.integer(RETRY_MS);
  }

  /** Never, because sentinels or the cluster replace a master that cannot acknowledge writes. */
  stepDownAtMs(_facts: ServerFacts, _unableSinceMs: number): number {
    return Infinity;
  }

  campaignOnRequest(_request: CampaignRequest): Campaign {
    return new RequestedCampaign(this.machine);
  }

  campaignOfMaster(trigger: CampaignTrigger): Campaign {
    return new IncumbentCampaign(this.machine, trigger === 'retry');
  }

  /**
   * A `vedette serve` node with shard elections has had a group before. It must not found a second one, which other servers without a vote
   * would join.
   */
  mayFoundGroup({ declaration, electsInShard }: ServerFacts): boolean {
    return declaration === undefined || !electsInShard;
  }

  extraAddresses({ peers }: ServerFacts): readonly MemberAddress[] {
    return peers;
  }

  fallbackAddresses({ master, shardAddresses }: ServerFacts): readonly MemberAddress[] {
    return master === null ? shardAddresses : [{ host: master.host, port: master.port }, ...shardAddresses];
  }

  announcementAddresses(
    _facts: ServerFacts,
    _missing: readonly MemberAddress[],
    _responsive: readonly ReplicaLink[],
  ): readonly MemberAddress[] {
    return [];
  }

  masterBeyondUpstream(self: VoterStatus, upstream: VoterStatus): MemberAddress | null {
    return masterBeyondUpstream(self, upstream);
  }

  /**
   * This master follows the replica only if the replica's priority is 0, because only a replica can catch up. Otherwise the master keeps
   * its role, as that replica may still replace it.
   */
  followLongerReplica({ actions }: Step, { address, status }: PollResponse): void {
    const reason = `The replica ${formatAddress(address)} has later writes, and must not take over. Following it.`;
    if (status.priority === 0) actions.push({ do: 'follow', master: address, reason });
  }

  onLeaderAnnounced({ facts }: Step, record: GroupRecord, peerHost: string): void {
    if (this.#needsHints(facts) && !facts.isLinkUp) this.machine.member.recordAnnouncement(record, peerHost);
  }

  onCandidateSeen({ facts }: Step, address: MemberAddress): void {
    if (this.#needsHints(facts)) this.machine.member.recordAddressHint(address);
  }

  /** A server with `durable-peers` needs no hints, because it knows every address at which a master can be. */
  #needsHints({ peers }: ServerFacts): boolean {
    return this.machine.leader === null && peers.length === 0;
  }
}
