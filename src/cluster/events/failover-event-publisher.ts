/**
 * Publishes the steps of a failover: to the log in Redis Cluster's wording, to listeners in this process, and to clients. Clients get all
 * steps on the channel `__vedette__:failover`, and also on Sentinel's channels (sentinel-style-events.ts). Sentinel emits the same events.
 */
import { EventEmitter } from 'eventemitter3';
import { describeChain } from '../../failover/detection/early-failure-detection.js';
import {
  logFieldsOf,
  type FailoverEvent,
  type FailoverOccurrence,
  type HoldReason,
} from '../../failover/events.js';
import { FailoverHistory } from '../../failover/failover-history.js';
import { toNodeId, type PeerReference } from '../../failover/node-ids.js';
import { describeRefusal } from '../../failover/replica-ranking.js';
import type { LineLevel } from '../../base/log/levels.js';
import type { Logger } from '../../base/log/logger.js';
import type { Clock } from '../../base/platform/platform.js';
import { FAILOVER_CHANNEL } from '../../base/resp/well-known-names.js';
import { Origin, type PubSub } from '../../engine/server/pubsub.js';
import { sentinelMessages } from './sentinel-style-events.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { KnownNode } from '../view/node.js';

export interface ClusterEvents {
  failover: (event: FailoverEvent) => void;
}

/** An event as a log line and as a message for subscribers; null: none. */
interface Rendering {
  readonly level: LineLevel;
  readonly line: string | null;
  readonly message: string | null;
}

/** A node's name in log lines. */
export function describeNode(node: KnownNode): string {
  return `${node.id} (${node.humanName})`;
}

export class FailoverEventPublisher extends EventEmitter<ClusterEvents> {
  readonly history = new FailoverHistory({ hold: describeHold, abort: ({ cause }) => cause });

  constructor(
    private readonly view: ClusterView,
    private readonly log: Logger,
    private readonly pubsub: PubSub,
    private readonly clock: Clock,
  ) {
    super();
    this.on('failover', (event) => {
      // Keep masters without slots out of the history, because they are never failed over.
      const isIdle =
        (event.kind === 'suspected' || event.kind === 'confirmed') &&
        view.find(toNodeId(event.master.name))?.slots.size === 0;
      if (!isIdle) this.history.record(event);
    });
  }

  publish(occurrence: FailoverOccurrence): void {
    const { level, line, message } = render(occurrence);
    if (this.log.hasFields === true) {
      // Structured logs are read by programs, so they also get the steps for which Redis writes no line.
      const fields = logFieldsOf(occurrence, this.view.currentEpoch);
      this.log[level === 'debug' ? 'notice' : level](line ?? message ?? occurrence.kind, fields);
    } else if (line !== null) this.log[level](line);
    if (message !== null) this.pubsub.publish(FAILOVER_CHANNEL, message);
    const shard = 'master' in occurrence ? this.shardOf(occurrence.master.name) : '';
    for (const { channel, payload } of sentinelMessages(occurrence, shard))
      this.pubsub.publish(channel, payload, Origin.Failover);
    this.emit('failover', {
      ...occurrence,
      timeMs: this.clock.nowMs(),
      node: this.view.myself.id,
      epoch: this.view.currentEpoch,
    });
  }

  /** Publishes `+odown` for a failure that another node has reported. That node has already published the failover event. */
  publishReportedFailure(failed: KnownNode, reporter: KnownNode): void {
    if (!failed.isMaster) return;
    const { shardId, host, port } = failed;
    this.pubsub.publish('+odown', `master ${shardId} ${host} ${port} #reported by ${reporter.id}`);
  }

  private shardOf(nodeId: string): string {
    return this.view.find(toNodeId(nodeId))?.shardId ?? nodeId;
  }

  /** Publishes that a master has taken over the slots of another. */
  publishSwitch(from: KnownNode, to: KnownNode): void {
    this.publish({
      kind: 'switched',
      master: peerReference(from),
      to: { host: to.host, port: to.port },
      configEpoch: to.configEpoch,
    });
  }
}

export function peerReference(node: KnownNode): PeerReference {
  return { role: node.isMaster ? 'master' : 'replica', name: node.id, host: node.host, port: node.port };
}

export function peerAndMaster(node: KnownNode): {
  readonly master: PeerReference;
  readonly peer: PeerReference;
} {
  return { master: peerReference(node.master ?? node), peer: peerReference(node) };
}

function render(event: FailoverOccurrence): Rendering {
  switch (event.kind) {
    case 'suspected':
      return loggedAndPublished(
        'debug',
        `*** NODE ${event.peer.name} possibly failing`,
        `+pfail ${nameAndAddress(event.peer)}`,
      );
    case 'cleared':
      return loggedAndPublished(
        'debug',
        `*** NODE ${event.peer.name} answers again`,
        `-fail ${nameAndAddress(event.peer)}`,
      );
    case 'confirmed':
      return loggedAndPublished(
        'notice',
        `Marking node ${event.master.name} as failing (quorum reached).`,
        `+fail ${nameAndAddress(event.master)} #quorum ${event.agreeing}/${event.quorum}`,
      );
    case 'found-dead':
      return loggedAndPublished(
        'notice',
        `Node ${event.master.name} refuses connections, and its replicas have lost it. Suspecting it immediately.`,
        `+down-when-refused ${nameAndAddress(event.master)}`,
      );
    case 'chain-stopped':
      return loggedAndPublished(
        'warning',
        `Node ${event.master.name} refuses connections, but ${describeChain(event.failovers)}.`,
        `-down-when-refused ${nameAndAddress(event.master)} #${describeChain(event.failovers)}`,
      );
    case 'master-refused':
      return publishedOnly(`+empty-master ${nameAndAddress(event.master)}`);
    case 'node-forgotten':
      return loggedAndPublished(
        'notice',
        `Node ${event.peer.name} has failed for longer than cluster-forget-timeout. Forgetting it.`,
        `-node ${nameAndAddress(event.peer)}`,
      );
    case 'held-back':
      return loggedAndPublished(
        'notice',
        `Currently unable to failover: ${describeHold(event.reason)}`,
        `-failover-refused ${nameAndAddress(event.master)} #${describeHold(event.reason)}`,
      );
    case 'delayed':
      return publishedOnly(`+election-delayed ${nameAndAddress(event.master)} #${event.forMs} ms`);
    case 'attempt-started':
      return publishedOnly(`+try-failover ${nameAndAddress(event.master)}`);
    case 'vote-cast':
      return publishedOnly(`+vote-for-leader ${event.candidate} ${event.votedEpoch}`);
    case 'vote-received':
      return publishedOnly(null);
    case 'elected':
      return loggedAndPublished(
        'notice',
        "Failover election won: I'm the new master.",
        `+elected ${nameAndAddress(event.master)}`,
      );
    case 'promoted':
      return publishedOnly(`+promoted-slave ${nameAndAddress(event.peer)}`);
    case 'switched':
      return publishedOnly(
        `+switch-master ${nameAndAddress(event.master)} ${event.to.host} ${event.to.port}`,
      );
    case 'aborted':
      return publishedOnly(`-failover-abort ${nameAndAddress(event.master)}`);
    case 'lapsed':
    case 'epoch-advanced':
    case 'stage-entered':
    case 'replica-chosen':
    case 'choice-refused':
    case 'reconfiguration':
    case 'ended':
    case 'configuration-adopted':
      return publishedOnly(null);
  }
}

/** Uses Redis's wording where Redis has one. */
export function describeHold(reason: HoldReason): string {
  switch (reason.cause) {
    case 'no-good-replica': {
      if (reason.refusals.every(({ refusal }) => refusal.kind === 'without-data')) {
        return 'This replica has no data of its shard, and another one has.';
      }
      const why = reason.refusals.map(({ refusal }) => describeRefusal(refusal)).join(', ');
      return (
        'Disconnected from master for longer than allowed. Please check the ' +
        `'cluster-replica-validity-factor' configuration option. (${why})`
      );
    }
    case 'no-majority':
      return `${reason.reachable} of ${reason.needed} needed masters are reachable`;
    case 'no-quorum':
      return `${reason.agreeing} of ${reason.quorum} masters agree that the master has failed`;
    case 'epochs-exhausted':
      return 'No epoch is left.';
    case 'own-candidacy':
      return describeWait(reason);
  }
}

function describeWait(reason: HoldReason & { cause: 'own-candidacy' }): string {
  switch (reason.why) {
    case 'disabled':
      return "'cluster-replica-no-failover' is set.";
    case 'stopping':
      return 'I am shutting down.';
    case 'non-durable':
      return "I have 'min-replicas-to-acknowledge 0', and the durable nodes of my shard elect without me.";
    case 'master-without-slots':
      return 'My master has no slots.';
    case 'master-responds':
      return 'My master responds again, so I do not repeat my request for votes.';
    case 'cut-off':
      return 'I reach too few masters to win, and leave their votes to the other replicas.';
    case 'delay':
      return 'Waiting the delay before I can start a new failover.';
    case 'expired':
      return 'Failover attempt expired.';
    case 'votes':
      return (
        'Waiting for votes, but majority still not reached. ' +
        `(needed quorum: ${reason.needed}, current: ${reason.votes})`
      );
    case 'not-safe':
      return `The durable group does not agree: ${reason.refusal}`;
  }
}

function loggedAndPublished(level: LineLevel, line: string, message: string): Rendering {
  return { level, line, message };
}

function publishedOnly(message: string | null): Rendering {
  return { level: 'debug', line: null, message };
}

function nameAndAddress({ name, host, port }: PeerReference): string {
  return `${name} ${host} ${port}`;
}
