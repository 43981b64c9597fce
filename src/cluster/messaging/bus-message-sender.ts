/**
 * Sends messages on the cluster bus: builds the header from this node's view, counts messages, and holds each message until the epochs,
 * votes and slot claims that it announces are on disk.
 */
import type { Payload } from '../../base/resp/pubsub-payload.js';
import { SharedBuffer, type BufferSource } from '../../base/resp/shared-buffer.js';
import type { NodeId } from '../../failover/node-ids.js';
import type { Persistence } from '../../engine/persistence/persistence.js';
import type { DurableGroup } from '../../replication/group/durable-group.js';
import type { Randomness } from '../../base/platform/platform.js';
import type { Bus } from '../bus/bus.js';
import { encodeMessage, lengthWithoutExtensions } from '../bus/encoder.js';
import type { BusLink } from '../bus/link.js';
import {
  MESSAGE_TYPES,
  type GossipEntry,
  type MessageBody,
  type MessageHeader,
  type MessageType,
} from '../bus/message.js';
import type { ForgottenNodes } from '../membership/forgotten-nodes.js';
import type { DatasetLineage } from '../elections/dataset-lineage.js';
import type { NodeContext } from '../node-context.js';
import type { NodeSuspicions } from '../failure-detection/node-suspicions.js';
import { chooseGossip } from '../rules/gossip-selection.js';
import { claimedSlots } from '../rules/slot-claims.js';
import type { KnownNode } from '../view/node.js';
import { flagBits } from '../view/node-flags.js';
import type { WorkScheduler } from '../work-scheduler.js';
import type { FsyncStall } from '../../engine/server/fsync-stall.js';

type VoteRequestFlags = Pick<MessageHeader, 'isForced' | 'isConditional'>;

const NO_VOTE_REQUEST: VoteRequestFlags = { isForced: false, isConditional: false };
const NOBODY: ReadonlySet<NodeId> = new Set();
/** See {@link BusMessageSender.broadcastPongSoon}. */
const BROADCAST_INTERVAL_MS = 50;

/** Counts messages by type, in the order of the type numbers. */
export class MessageCounter {
  private readonly counts = new Map<MessageType, number>(MESSAGE_TYPES.map((type) => [type, 0]));

  count(type: MessageType): void {
    this.counts.set(type, (this.counts.get(type) ?? 0) + 1);
  }

  get byType(): ReadonlyMap<string, number> {
    return this.counts;
  }
}

export interface MessengerDependencies {
  readonly buffers: BufferSource;
  readonly context: NodeContext;
  readonly bus: Bus;
  readonly suspicions: NodeSuspicions;
  readonly lineage: DatasetLineage;
  readonly group: Pick<
    DurableGroup,
    'requestsReplacement' | 'isBlockedByDisk' | 'isEnabled' | 'isFsyncOverdue' | 'isLeading' | 'status'
  >;
  readonly fsyncStall: FsyncStall;
  readonly persistence: Pick<Persistence, 'refusesWrites'>;
  readonly forgottenNodes: ForgottenNodes;
  readonly scheduler: WorkScheduler;
  readonly random: Randomness;
}

export class BusMessageSender {
  readonly sent = new MessageCounter();
  private nextBroadcastMs = 0;
  private isBroadcastPending = false;

  constructor(private readonly dependencies: MessengerDependencies) {}

  ping(node: KnownNode): void {
    const link = this.dependencies.bus.linkTo(node);
    if (link !== null) this.sendProbe(link, node, 'ping');
  }

  meet(link: BusLink, node: KnownNode): void {
    this.sendProbe(link, node, 'meet');
  }

  /** Sends the first message on a new link: a MEET during a handshake that this node started, otherwise a PING. */
  sendFirstMessage(link: BusLink, node: KnownNode): void {
    this.sendProbe(link, node, node.sendsMeet ? 'meet' : 'ping');
  }

  /** Sends a PING or a MEET, which the node must answer in time. */
  private sendProbe(link: BusLink, node: KnownNode, type: 'ping' | 'meet'): void {
    const { context, suspicions } = this.dependencies;
    const body = this.gossip(type);
    const isFirst = node.pingSentMs === 0;
    suspicions.pingPending(node);
    const isHandshake = node.membership === 'handshake';
    if (isHandshake) node.lastMeetMs = Infinity;
    this.send([link], body, NO_VOTE_REQUEST, () => {
      // Only the first unanswered PING counts for the suspicion.
      if (isFirst) suspicions.pingSent(node);
      if (isHandshake && node.membership === 'handshake') node.lastMeetMs = context.nowMs;
    });
  }

  /** Answers a PING or a MEET on the link that it came from. */
  pong(link: BusLink): void {
    this.send([link], this.gossip('pong'));
  }

  /** A PING that only carries this node's header. The receiver's answer is not awaited. */
  sendHeader(link: BusLink): void {
    this.send([link], this.gossip('ping'));
  }

  /** Announces a change of this node to all nodes, without waiting for their PINGs. */
  broadcastPong(): void {
    this.nextBroadcastMs = this.dependencies.context.nowMs + BROADCAST_INTERVAL_MS;
    this.isBroadcastPending = false;
    this.broadcast(this.gossip('pong'));
  }

  /**
   * A rate-limited {@link broadcastPong}, for changes that can come by the thousand. Only this master's replicas are notified immediately,
   * because one of them may have to replace it.
   */
  broadcastPongSoon(): void {
    const { nowMs, view } = this.dependencies.context;
    if (nowMs >= this.nextBroadcastMs) return this.broadcastPong();
    if (!this.isBroadcastPending) this.dependencies.scheduler.wake();
    this.isBroadcastPending = true;
    if (view.myself.replicas.size > 0) this.broadcastPongToReplicas();
  }

  /** Returns the next deadline. */
  runDue(nowMs: number): number {
    if (this.isBroadcastPending && nowMs >= this.nextBroadcastMs) this.broadcastPong();
    return this.isBroadcastPending ? this.nextBroadcastMs : Infinity;
  }

  /** Sends this node's offset and slots to the replicas of its shard. */
  broadcastPongToReplicas(): void {
    const { myMaster, myself } = this.dependencies.context.view;
    this.broadcast(
      this.gossip('pong'),
      (node) => node !== myself && node.master !== null && node.master === myMaster,
    );
  }

  /** Notifies the other masters of a new suspicion, which the PONG's gossip contains. */
  broadcastPongToMasters(suspect: KnownNode): void {
    this.broadcast(this.gossip('pong'), (node) => node.isMaster && node !== suspect);
  }

  broadcastFail(failed: KnownNode): void {
    this.broadcast({ type: 'fail', failed: failed.id });
  }

  /** @param except masters that have voted already */
  requestVotes(flags: VoteRequestFlags, except: ReadonlySet<NodeId> = NOBODY): void {
    const links = this.linksToMembers(({ id }) => !except.has(id));
    this.send(links, { type: 'auth-req' }, flags);
  }

  vote(candidate: KnownNode): void {
    this.sendTo(candidate, { type: 'auth-ack' });
  }

  startManualFailover(master: KnownNode): void {
    this.sendTo(master, { type: 'mfstart' });
  }

  /** Sends an UPDATE with the owner's slots to a node whose slot claim is outdated. */
  sendUpdate(node: KnownNode, owner: KnownNode): void {
    this.sendTo(node, {
      type: 'update',
      configEpoch: owner.configEpoch,
      owner: owner.id,
      slots: claimedSlots(this.dependencies.context.view, owner),
    });
  }

  /** Sends a master an UPDATE with all slots that it owns in this node's view, including those that it does not claim. */
  sendSlotReminder(master: KnownNode): void {
    const { configEpoch, id, slots } = master;
    this.sendTo(master, { type: 'update', configEpoch, owner: id, slots: slots.bitmap });
  }

  /** Sends a PUBLISH to all nodes, or an SPUBLISH to the nodes of this shard. */
  publish(channel: string, message: Payload, sharded: boolean): void {
    if (!sharded) {
      this.broadcast({ type: 'publish', channel, message });
      return;
    }
    const { myMaster } = this.dependencies.context.view;
    this.broadcast(
      { type: 'publishshard', channel, message },
      (node) => node === myMaster || (node.master !== null && node.master === myMaster),
    );
  }

  private sendTo(node: KnownNode, body: MessageBody): void {
    const link = this.dependencies.bus.linkTo(node);
    if (link !== null) this.send([link], body);
  }

  private broadcast(body: MessageBody, isReceiver?: (node: KnownNode) => boolean): void {
    this.send(this.linksToMembers(isReceiver), body);
  }

  private linksToMembers(isReceiver: (node: KnownNode) => boolean = () => true): BusLink[] {
    const { context, bus } = this.dependencies;
    const links: BusLink[] = [];
    for (const node of context.view.nodes) {
      if (node === context.view.myself || node.membership !== 'member' || !isReceiver(node)) continue;
      const link = bus.linkTo(node);
      if (link !== null) links.push(link);
    }
    return links;
  }

  /** @param onSent called when the message leaves, which may be after a write of nodes.conf */
  private send(
    links: readonly BusLink[],
    body: MessageBody,
    flags = NO_VOTE_REQUEST,
    onSent: () => void = () => undefined,
  ): void {
    if (links.length === 0) return;
    const { context, bus, buffers } = this.dependencies;
    const isLong = 'message' in body && body.message.length >= buffers.minSharedBytes;
    const shared = isLong ? SharedBuffer.allocate(buffers, lengthWithoutExtensions(body)) : null;
    const bytes = encodeMessage({ header: this.header(body, flags), body }, shared?.bytes);
    for (let count = links.length; count > 0; count--) this.sent.count(body.type);
    const write = (): void => {
      for (const link of links) bus.send(link, bytes, shared);
      shared?.release();
      onSent();
    };
    // A node that is blocked on its log output serves no clients. It stays silent, as a Redis node would, so that the others replace it.
    context.store.whenSafeToSend(() => this.dependencies.fsyncStall.afterwards(write));
  }

  private get cannotWrite(): boolean {
    const { context, group, persistence } = this.dependencies;
    if (!group.isEnabled)
      return context.values['cluster-replace-unwritable-master'] && persistence.refusesWrites;
    // A master with an overdue fsync still accepts writes, but could not persist its vote when another shard needs it.
    if (group.isFsyncOverdue && group.status().leadership?.survivesFailure === true) return true;
    return group.requestsReplacement || group.isBlockedByDisk || persistence.refusesWrites;
  }

  private get shardElections(): MessageHeader['shardElections'] {
    const { view, values } = this.dependencies.context;
    if (!values['cluster-shard-elections']) return 'unsupported';
    if (!this.dependencies.group.isEnabled) return 'non-durable';
    return view.usesShardElections && view.myself.isMaster && this.dependencies.group.isLeading
      ? 'leading'
      : 'supported';
  }

  private header(body: MessageBody, { isForced, isConditional }: VoteRequestFlags): MessageHeader {
    const { context, lineage } = this.dependencies;
    const { view, values } = context;
    const { myself } = view;
    const shardMaster = view.myMaster ?? myself;
    return {
      port: myself.port,
      secondaryPort: myself.secondaryPort,
      busPort: myself.busPort,
      currentEpoch: view.currentEpoch,
      configEpoch: shardMaster.configEpoch,
      offset: lineage.offset,
      sender: myself.id,
      slots: shardMaster.slots.bitmap,
      masterId: myself.isMaster ? null : (myself.master?.id ?? null),
      host: values['cluster-announce-ip'] ?? '',
      flags: flagBits(myself, true),
      isServing: view.isServing,
      electionPenalty: myself.electionPenalty,
      isInPreferredZone: myself.isInPreferredZone,
      cannotWrite: this.cannotWrite,
      shardElections: this.shardElections,
      isPaused: view.isPausedForFailover,
      isForced,
      isConditional,
      knowsExtensions: 'extensions' in body,
    };
  }

  private gossip(type: 'ping' | 'pong' | 'meet'): MessageBody {
    const { context, forgottenNodes, random } = this.dependencies;
    const gossipsFailures = this.dependencies.group.isEnabled && context.view.myself.isMaster;
    const chosen = chooseGossip(context.view, (bound) => random.integer(bound), gossipsFailures);
    const { hostname, humanName, shardId } = context.view.myself;
    const extensions = { hostname, humanName, shardId, forgotten: forgottenNodes.list() };
    return { type, gossip: chosen.map(entryOf), extensions };
  }
}

function entryOf(node: KnownNode): GossipEntry {
  return {
    id: node.id,
    pingSentSeconds: Math.floor(node.pingSentMs / 1000),
    pongReceivedSeconds: Math.floor(node.pongReceivedMs / 1000),
    host: node.host,
    port: node.port,
    busPort: node.busPort,
    secondaryPort: node.secondaryPort,
    flags: flagBits(node, false),
  };
}
