/** Another sentinel that watches the same master. */
import type { Elector } from '../../failover/sentinel/election-types.js';
import { NO_EPOCH } from '../../failover/epoch.js';
import type { NodeId } from '../../failover/node-ids.js';
import type { Vote } from '../../failover/voting/vote-ledger.js';
import { Instance } from './instance.js';
import type { InstanceLink } from './instance-link.js';
import type { MonitoredMaster } from './master.js';

/**
 * The election protocol of a peer. `extended` peers have a field of their own in INFO (extended-protocol.ts); all others
 * are `stock`. `unknown` before the INFO reply.
 */
export type Protocol = Elector['protocol'];

/**
 * `verified`: the sentinel has proved a password (peer-authentication.ts), or if sentinels need none, a server has shown its connection
 * (hello-sender-checks.ts). `unverified`: that evidence is missing. `assumed`: it is
 * from the configuration file, or from a time without `auth-pass`. `probation`: a server has shown the connection, but from another
 * address, as behind a NAT. If the id is stolen, its owner's hellos contradict the address soon; otherwise the sentinel becomes verified.
 */
export type PeerTrust = 'verified' | 'probation' | 'unverified' | 'assumed';

export class Peer extends Instance {
  readonly role = 'sentinel';
  readonly master: MonitoredMaster;
  override readonly runId: NodeId;

  protocol: Protocol = 'unknown';
  trust: PeerTrust = 'assumed';
  /** The peer was unverified before this sentinel restarted, and the servers have not been queried about it since. */
  isCheckDue = false;
  /** Since when no hello has named another address for the peer's id. */
  undisputedSinceMs: number;
  lastHelloReceivedMs: number;
  /** When the peer was last queried about the master; null if it was not during this suspicion. */
  queriedAtMs: number | null = null;
  isQueryPending = false;
  /** The peer has queried this sentinel, so its own opinion may have changed, and it is queried soon. */
  prompted = false;
  /** When the peer last replied to a down query. */
  respondedAtMs: number | null = null;
  vote: Vote = { epoch: NO_EPOCH, candidate: null };
  /** The `run_id` of the process that last responded at this address, and the sequence number of that response among all peers'. */
  process: { readonly id: string; readonly sequence: number } | null = null;

  constructor(master: MonitoredMaster, link: InstanceLink, runId: NodeId, nowMs: number) {
    super(master.watcher, link);
    this.master = master;
    this.runId = runId;
    this.lastHelloReceivedMs = this.undisputedSinceMs = nowMs;
  }

  protected get self(): this {
    return this;
  }

  get name(): string {
    return this.runId;
  }

  get isDoubtful(): boolean {
    return this.trust === 'unverified' || this.trust === 'probation';
  }

  get downAfterMs(): number {
    return this.master.settings.downAfterMs;
  }

  /**
   * The id under which the peer's reports and votes count. One sentinel can respond for two peers: at its old and its new address, or at
   * the address of a peer that is gone. It then counts as the peer for which it responded first.
   */
  get countedId(): NodeId {
    if (this.process === null) return this.runId;
    let { sequence } = this.process;
    let id = this.runId;
    for (const { process, runId } of this.master.peers.values()) {
      if (process?.id !== this.process.id || process.sequence >= sequence) continue;
      sequence = process.sequence;
      id = runId;
    }
    return id;
  }

  get elector(): Elector {
    return {
      id: this.runId,
      reachable: this.link.isUp && !this.suspected,
      suspected: this.suspected,
      protocol: this.protocol,
    };
  }
}
