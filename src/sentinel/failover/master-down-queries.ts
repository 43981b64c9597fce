/**
 * The queries between sentinels: whether the master is down, and the request for a vote. Both are SENTINEL IS-MASTER-DOWN-BY-ADDR; a vote
 * request has the candidate's id in it.
 */
import { ReplyError, type Reply } from '../../client/reply.js';
import { NO_EPOCH, parseEpoch, type Epoch } from '../../failover/epoch.js';
import { toNodeId, type NodeId } from '../../failover/node-ids.js';
import type { Vote, VoteResponse } from '../../failover/voting/vote-ledger.js';
import type { InstanceAddress } from '../instances/address.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Peer } from '../instances/peer.js';
import { eagerQueryMs, PROMPTED_QUERY_MS } from '../timing-parameters.js';
import type { Sentinel } from '../sentinel.js';

/** Stands in for an id: in a query without a vote request, and in a reply that names no candidate. */
export const NO_CANDIDATE = '*';

/** The reply to SENTINEL IS-MASTER-DOWN-BY-ADDR. */
export interface DownResponse {
  readonly down: boolean;
  readonly leader: NodeId | null;
  readonly epoch: Epoch;
}

export type QueryContext = Pick<
  Sentinel,
  | 'checkNow'
  | 'checkSoon'
  | 'events'
  | 'failovers'
  | 'learnEpoch'
  | 'ledger'
  | 'log'
  | 'masters'
  | 'myId'
  | 'nowMs'
  | 'periods'
  | 'rearm'
  | 'processId'
  | 'store'
  | 'tilt'
  | 'updateAgreement'
>;

export class MasterDownQueries {
  constructor(private readonly sentinel: QueryContext) {}

  runDue(peer: Peer, nowMs: number): void {
    const dueMs = this.dueMs(peer);
    if (dueMs !== null && nowMs >= dueMs && peer.link.isUp && !peer.isQueryPending)
      this.#sendQuery(peer, null, nowMs);
  }

  /** When to query the peer next; null while the master is not suspected. */
  dueMs(peer: Peer): number | null {
    const { master } = peer;
    if (!master.suspected || peer.isQueryPending || !peer.link.isUp) return null;
    if (peer.queriedAtMs === null) return -Infinity;
    return peer.queriedAtMs + this.#gapMs(peer);
  }

  #gapMs(peer: Peer): number {
    const { askMs } = this.sentinel.periods;
    if (peer.master.agreement.holds) return askMs;
    return Math.min(peer.prompted ? PROMPTED_QUERY_MS : eagerQueryMs(this.sentinel.masters.size), askMs);
  }

  /** A peer has queried this sentinel about the master. Peers that have not reported it as down may agree now, so they are queried soon. */
  prompt(master: MonitoredMaster, nowMs: number): void {
    if (!master.suspected || master.agreement.holds) return;
    for (const peer of master.peers.values()) {
      if (!master.reports.has(peer.countedId, nowMs)) {
        peer.prompted = true;
        this.sentinel.checkSoon(peer);
      }
    }
  }

  requestVotes(master: MonitoredMaster, epoch: Epoch): void {
    const nowMs = this.sentinel.nowMs();
    for (const peer of master.peers.values()) if (peer.link.isUp) this.#sendQuery(peer, epoch, nowMs);
  }

  /** Requests the vote of a peer that was not connected when the requests to the others were sent. */
  requestVote(peer: Peer, epoch: Epoch): void {
    this.#sendQuery(peer, epoch, this.sentinel.nowMs());
  }

  #sendQuery(peer: Peer, votingEpoch: Epoch | null, nowMs: number): void {
    const { master } = peer;
    const { store, myId } = this.sentinel;
    // Only a vote request needs the current epoch. Any other query must not wait for the disk.
    const epoch = votingEpoch ?? store.saved?.currentEpoch ?? NO_EPOCH;
    const candidate = votingEpoch === null ? NO_CANDIDATE : myId;
    const discloses = votingEpoch === null ? { epoch } : { epoch, vote: { master: master.name, epoch } };
    const query = [
      'IS-MASTER-DOWN-BY-ADDR',
      master.host,
      String(master.address.port),
      String(epoch),
      candidate,
    ];
    const { address } = master;
    const sent = peer.send('SENTINEL', query, discloses, (reply) =>
      this.#onReply(peer, address, votingEpoch, reply),
    );
    if (!sent) return;
    peer.queriedAtMs = nowMs;
    peer.isQueryPending = true;
    peer.prompted = false;
  }

  /** @param about the server in the query; if the master has changed since, only the vote counts */
  #onReply(peer: Peer, about: InstanceAddress, votingEpoch: Epoch | null, reply: Reply): void {
    const { master } = peer;
    const isAboutMaster = master.findServer(about) === master;
    if (isAboutMaster) peer.isQueryPending = false;
    if (master.peers.get(peer.runId) !== peer) return;
    const nowMs = this.sentinel.nowMs();
    const answer = parseResponse(reply);
    if (answer === null) {
      this.#logRefusal(peer, reply);
      this.sentinel.checkNow(peer);
      return;
    }
    peer.respondedAtMs = nowMs;
    // This sentinel has got the address of a peer, and must not count itself twice.
    if (peer.process?.id === this.sentinel.processId) return this.sentinel.rearm(peer);
    if (isAboutMaster) {
      if (answer.down) master.reports.report(peer.countedId, nowMs);
      else master.reports.withdraw(peer.countedId);
    }
    if (answer.vote.candidate !== null)
      this.#recordVote(peer, { ...answer.vote, candidate: answer.vote.candidate });
    if (votingEpoch !== null) {
      this.sentinel.learnEpoch(answer.vote.epoch);
      this.sentinel.failovers.step(master, {
        kind: 'answer',
        voter: peer.countedId,
        requestedEpoch: votingEpoch,
        vote: answer.vote,
      });
    }
    this.sentinel.updateAgreement(master);
    // A late reply does not cause the next routine query immediately, because the peer is busy.
    if (peer.prompted || peer.suspected || peer.queriedAtMs === null) this.sentinel.checkNow(peer);
    else this.sentinel.rearm(peer);
  }

  #recordVote(peer: Peer, vote: Vote & { readonly candidate: NodeId }): void {
    if (vote.epoch !== peer.vote.epoch) {
      this.sentinel.events.publishFailover({
        kind: 'vote-received',
        master: peer.master.reference,
        voter: peer.runId,
        candidate: vote.candidate,
        votedEpoch: vote.epoch,
      });
    }
    peer.vote = vote;
  }

  #logRefusal(peer: Peer, reply: Reply): void {
    const text = reply instanceof ReplyError ? reply.message : 'malformed reply';
    this.sentinel.log.warning(
      `Sentinel ${peer.runId} did not answer the down query for ${peer.master.name}: ${text}`,
    );
  }

  /**
   * Responds to the query of another sentinel. A vote is sent when it is on disk.
   * @param candidate the sentinel that requests the vote; null in a query without a vote request
   */
  respond(
    master: MonitoredMaster,
    epoch: Epoch,
    candidate: NodeId | null,
    reply: (answer: DownResponse) => void,
  ): void {
    const { ledger, events, store, tilt } = this.sentinel;
    const down = master.suspected && !tilt.isActive;
    if (candidate === null) {
      reply({ down, leader: null, epoch: NO_EPOCH });
      return;
    }
    const { raised, granted, vote } = this.vote(master, epoch, candidate);
    if (raised) events.publishFailover({ kind: 'epoch-advanced' });
    store.whenOnDisk({ epoch, vote: { master: master.name, epoch: vote.epoch } }, (saved) => {
      if (!saved) ledger.withhold(master.name, vote.epoch);
      if (saved && granted) {
        events.publishFailover({
          kind: 'vote-cast',
          master: master.reference,
          candidate,
          votedEpoch: vote.epoch,
        });
      }
      reply({ down, leader: saved ? vote.candidate : null, epoch: vote.epoch });
    });
    if (granted && candidate !== this.sentinel.myId) {
      this.sentinel.failovers.step(master, { kind: 'voted', candidate, epoch });
    }
  }

  /**
   * All masters share the current epoch, so by Redis Sentinel's rule an election for one master voids those for the others.
   * Stock candidates get that rule. Between extended sentinels only the epochs of the same master count: one vote for each
   * master and epoch is enough for one leader.
   */
  private vote(master: MonitoredMaster, epoch: Epoch, candidate: NodeId): VoteResponse {
    const { ledger, failovers } = this.sentinel;
    if (master.peers.get(candidate)?.protocol !== 'extended')
      return ledger.request(master.name, epoch, candidate);
    if (failovers.isCommittedAgainst(master, candidate)) return ledger.refuse(master.name, epoch);
    return ledger.request(master.name, epoch, candidate, master.recordedConfiguration.epoch + 1n);
  }
}

interface ParsedResponse {
  readonly down: boolean;
  readonly vote: Vote;
}

/** Reads `[down, leader or *, epoch of the vote]`; null for any other reply. */
function parseResponse(reply: Reply): ParsedResponse | null {
  if (!Array.isArray(reply) || reply.length !== 3) return null;
  const [down, leader, epochReply] = reply;
  if ((down !== 0 && down !== 1) || typeof leader !== 'string') return null;
  if (typeof epochReply !== 'number' && typeof epochReply !== 'string') return null;
  const epoch = parseEpoch(String(epochReply));
  if (epoch === null) return null;
  return { down: down === 1, vote: { epoch, candidate: leader === NO_CANDIDATE ? null : toNodeId(leader) } };
}
