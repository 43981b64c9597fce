/** The choices that at least two of the three policies share. */
import type { GroupAnswer } from '../answer.js';
import type { Defeat } from '../candidacy.js';
import { masterBehind } from '../following.js';
import { formatAddress, type GroupRecord, type MemberAddress } from '../group-record.js';
import type { Campaign, Core, MasterOccasion, Policy } from '../policy.js';
import type { AddressedAnswer } from '../poll.js';
import type { CampaignRequest, Moment, ReplicaLink, ServerFacts, Step } from '../steps.js';
import { RETRY_MS } from '../times.js';
import { IncumbentCampaign, OrderedCampaign } from './campaigns.js';
import { VOTER_POLICY } from './voters.js';

export abstract class BasePolicy implements Policy {
  readonly pollIntervalMs: number = RETRY_MS;
  readonly voters = VOTER_POLICY;

  constructor(protected readonly core: Core) {}

  abstract hasLostMaster(moment: Moment): boolean;
  abstract watchMaster(step: Step): Campaign | null;
  abstract followWinner(step: Step, lost: Defeat): boolean;

  /** The pause is long, because the successor that sentinels or the cluster have chosen needs time to take over. */
  retryMs(): number {
    return RETRY_MS + this.core.random.integer(RETRY_MS);
  }

  /** Never, because sentinels or the cluster replace a master that cannot acknowledge writes. */
  stepDownAtMs(_facts: ServerFacts, _unableSinceMs: number): number {
    return Infinity;
  }

  campaignOnRequest(_request: CampaignRequest): Campaign {
    return new OrderedCampaign(this.core);
  }

  campaignOfMaster(occasion: MasterOccasion): Campaign {
    return new IncumbentCampaign(this.core, occasion === 'retry');
  }

  /**
   * A `vedette serve` node with shard elections has had a group before. It must not found a second one, which other servers without a vote
   * would join.
   */
  mayFoundGroup({ declaration, electsInShard }: ServerFacts): boolean {
    return declaration === undefined || !electsInShard;
  }

  furtherAddresses({ peers }: ServerFacts): readonly MemberAddress[] {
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

  masterBehind(own: GroupAnswer, upstream: GroupAnswer): MemberAddress | null {
    return masterBehind(own, upstream);
  }

  /**
   * Follows the replica only if its priority is 0, because only a replica can catch up. Otherwise the master keeps its role, as that
   * replica may still replace it.
   */
  followLongerReplica({ actions }: Step, { address, answer }: AddressedAnswer): void {
    const reason = `The replica ${formatAddress(address)} has later writes, and must not take over. Following it.`;
    if (answer.priority === 0) actions.push({ do: 'follow', master: address, reason });
  }

  onLeaderAnnounced({ facts }: Step, record: GroupRecord, peerHost: string): void {
    if (this.#needsHints(facts) && !facts.isLinkUp) this.core.member.noteAnnouncement(record, peerHost);
  }

  onCandidateSeen({ facts }: Step, address: MemberAddress): void {
    if (this.#needsHints(facts)) this.core.member.noteAddressHint(address);
  }

  /** A server with `durable-peers` needs no hints, because it knows every address at which a master can be. */
  #needsHints({ peers }: ServerFacts): boolean {
    return this.core.leader === null && peers.length === 0;
  }
}
