/**
 * Receives the messages of the cluster bus: identifies the sender, then passes each section of the message to the component that handles
 * it. The steps run in the same order as in Redis.
 */
import type { BufferSource } from '../../base/resp/shared-buffer.js';
import { Origin, type PubSub } from '../../engine/server/pubsub.js';
import type { Bus } from '../bus/bus.js';
import { decodeMessage, type Decoded } from '../bus/decoder.js';
import type { BusLink } from '../bus/link.js';
import {
  NodeFlag,
  typeNumberOf,
  type GossipMessage,
  type Message,
  type MessageBody,
  type MessageHeader,
} from '../bus/message.js';
import type { FailoverCandidate } from '../elections/failover-candidate.js';
import type { FailureDetector } from '../failure-detection/failure-detector.js';
import type { ManualFailover } from '../elections/manual-failover.js';
import type { Membership } from '../membership/membership.js';
import { MessageCounter, type BusMessageSender } from './bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import type { NodeRediscovery } from '../membership/node-rediscovery.js';
import type { NodeSuspicions } from '../failure-detection/node-suspicions.js';
import type { LocalRole } from '../membership/local-role.js';
import type { SlotOwnership } from '../slots/slot-ownership.js';
import type { StateMonitor } from '../failure-detection/state-monitor.js';
import type { KnownNode } from '../view/node.js';
import type { FailoverVoter } from '../elections/failover-voter.js';
import type { ShardRole } from '../shard-elections/shard-role.js';

/** Limit of the remembered warnings. Further ones are not logged. */
const MAX_WARNINGS = 1000;

export interface ReceiverDependencies {
  readonly buffers: BufferSource;
  readonly context: NodeContext;
  readonly bus: Bus;
  readonly pubsub: PubSub;
  readonly suspicions: NodeSuspicions;
  readonly detector: FailureDetector;
  readonly messenger: BusMessageSender;
  readonly membership: Membership;
  readonly ownership: SlotOwnership;
  readonly role: LocalRole;
  readonly shardRole: ShardRole;
  readonly manualFailover: ManualFailover;
  readonly rediscovery: NodeRediscovery;
  readonly state: StateMonitor;
  readonly voter: FailoverVoter;
  readonly candidate: FailoverCandidate;
}

export class MessageReceiver {
  readonly received = new MessageCounter();
  /** DEBUG DROP-CLUSTER-PACKET-FILTER: a type number; null: drops nothing. */
  droppedType: number | null = null;
  private readonly warnings = new Set<string>();

  constructor(private readonly dependencies: ReceiverDependencies) {}

  /** @param bytes one complete message, which is valid only during the call */
  receive(link: BusLink, bytes: Buffer): void {
    const decoded = decodeMessage(bytes, this.dependencies.buffers.minSharedBytes);
    if (decoded.outcome !== 'message') {
      this.handleInvalid(link, decoded);
      return;
    }
    const { message } = decoded;
    const { header, body } = message;
    if (this.droppedType !== null && typeNumberOf(body.type) === this.droppedType) return;
    this.received.count(body.type);
    for (const type of decoded.unknownExtensions) {
      this.warnOnce(`Received unknown extension type ${type} from ${header.sender}`);
    }
    this.handle(link, message);
  }

  logProtocolError({ isAuthenticated, remoteAddress }: BusLink): void {
    this.warnOnce(
      isAuthenticated
        ? `Bad message length or signature received on the Cluster bus from ${remoteAddress}`
        : `Refused a link of the Cluster bus with ${remoteAddress}: it has not proved the secret`,
    );
  }

  private handleInvalid(link: BusLink, decoded: Exclude<Decoded, { outcome: 'message' }>): void {
    switch (decoded.outcome) {
      case 'other-version':
        return;
      case 'unknown-type':
        this.warnOnce(`Received unknown packet type: ${decoded.typeNumber}`);
        if (decoded.header !== null) this.handleHeader(link, decoded.header);
        return;
      case 'wrong-length':
        this.warnOnce(
          `Received invalid ${decoded.type} packet from ${link.remoteAddress}: expected length ${decoded.expectedBytes}`,
        );
        return;
      case 'refused':
        this.warnOnce(`Refused a message on the Cluster bus from ${link.remoteAddress}: ${decoded.reason}`);
        this.dependencies.bus.closeLink(link);
    }
  }

  /** Logs each text once, so that a hostile peer cannot flood the log. */
  private warnOnce(text: string): void {
    if (this.warnings.has(text) || this.warnings.size >= MAX_WARNINGS) return;
    this.warnings.add(text);
    this.dependencies.context.log.warning(text);
  }

  private handle(link: BusLink, { header, body }: Message): void {
    const sender = this.handleHeader(link, header);
    if ('gossip' in body) this.handleGossipMessage(link, sender, header, body);
    else if (sender !== null) this.handleNonGossipMessage(link, sender, header, body);
  }

  /** Applies the sender's state from the header. Returns the sender; null if it is not a member of the cluster. */
  private handleHeader(link: BusLink, header: MessageHeader): KnownNode | null {
    const { context, bus, suspicions, ownership, manualFailover } = this.dependencies;
    const { view, nowMs } = context;
    const sender = view.find(header.sender) ?? null;
    // A node receives its own messages after a CLUSTER MEET with its own address.
    if (sender === null || sender === view.myself || sender.membership === 'handshake') return null;
    if (link.direction === 'from') {
      // In a handshake a link carries a single message. A second one shows that the sender knows this node.
      if (link.node === sender) sender.lastMeetMs = 0;
      else bus.bind(link, sender);
    }
    suspicions.messageReceived(sender);
    sender.isReplaced = false;
    ownership.handleEpochs(sender, header);
    sender.replicationOffset = header.offset;
    sender.isPausedForFailover = header.isPaused;
    sender.isInPreferredZone = header.isInPreferredZone;
    sender.electionPenalty = header.electionPenalty;
    if (!header.cannotWrite) sender.unwritableSinceMs = 0;
    else if (sender.unwritableSinceMs === 0) sender.unwritableSinceMs = nowMs;
    const { masterId, offset } = header;
    if (masterId !== null) sender.lastReplicaReport = { masterId, offset, receivedAtMs: nowMs };
    manualFailover.handleHeader(sender, header);
    return sender;
  }

  /** PING, PONG and MEET. */
  private handleGossipMessage(
    link: BusLink,
    sender: KnownNode | null,
    header: MessageHeader,
    body: GossipMessage,
  ): void {
    const { context, membership, messenger } = this.dependencies;
    if (body.type !== 'pong') {
      membership.learnLocalAddress(link, body.type === 'meet', sender !== null);
      if (body.type === 'meet' && context.view.find(header.sender) === undefined) {
        membership.handleMeet(link, header);
        membership.handleGossip(null, body.gossip);
      }
      messenger.pong(link);
    }
    const node = this.identify(link, sender, header, body);
    if (node !== null && node !== context.view.myself) this.updateNode(node, link, header, body);
  }

  /**
   * Completes a handshake, and checks that the right node has answered. Returns the sender; null if it is not a
   * member.
   */
  private identify(
    link: BusLink,
    sender: KnownNode | null,
    header: MessageHeader,
    body: GossipMessage,
  ): KnownNode | null {
    const { membership, detector, ownership, rediscovery, bus, role } = this.dependencies;
    const { node } = link;
    if (link.direction !== 'to' || node === null) return sender;
    const sought = rediscovery.targetOf(link);
    if (sought !== null) {
      if (sender === sought) membership.updateAddress(sought, link, header);
      else membership.onUnexpectedNode(sought, header, body.extensions);
      bus.drop(node);
      return null;
    }
    let identified = sender;
    if (node.membership === 'handshake') {
      if (!membership.completeHandshake(link, node, header)) return null;
      identified = node;
      ownership.handleEpochs(node, header);
      node.replicationOffset = header.offset;
    } else if (node.id !== header.sender) {
      membership.onUnexpectedNode(node, header, body.extensions);
      membership.clearAddress(node);
      return null;
    }
    if (body.type !== 'pong') return identified;
    detector.pongReceived(node);
    role.onPong(node);
    return identified;
  }

  /** Applies a member's flags, address, role, slots, gossip and names. */
  private updateNode(node: KnownNode, link: BusLink, header: MessageHeader, body: GossipMessage): void {
    const { context, membership, ownership } = this.dependencies;
    const neverFailsOver = (header.flags & NodeFlag.neverFailsOver) !== 0;
    if (node.neverFailsOver !== neverFailsOver) {
      node.neverFailsOver = neverFailsOver;
      context.store.save();
    }
    if (body.type === 'ping' && link.direction === 'from') membership.updateAddress(node, link, header);
    node.shardElections = header.shardElections;
    this.dependencies.shardRole.handleHeader(node, header);
    if (ownership.handleRole(node, header)) {
      ownership.handleClaims(node, header);
      ownership.resolveCollision(node, header);
    }
    if (header.masterId === null) node.lastReplicaReport = null;
    membership.handleGossip(node, body.gossip);
    membership.handleExtensions(node, body.extensions);
  }

  /** Handles all message types without gossip. Only members of the cluster may send them. */
  private handleNonGossipMessage(
    link: BusLink,
    sender: KnownNode,
    header: MessageHeader,
    body: Exclude<MessageBody, GossipMessage>,
  ): void {
    const { context, detector, pubsub, voter, candidate, manualFailover, ownership, state } =
      this.dependencies;
    const { view } = context;
    // Use the role in the header, because the view may not reflect a promotion yet.
    const origin = header.masterId === null ? Origin.OtherMaster : Origin.Unretained;
    switch (body.type) {
      case 'fail': {
        const failed = view.find(body.failed);
        if (failed !== undefined) detector.handleFail(sender, failed);
        return;
      }
      case 'publish':
        pubsub.publish(body.channel, body.message, origin);
        return;
      case 'publishshard':
        pubsub.publishToShard(body.channel, body.message, origin);
        return;
      case 'auth-req':
        // A majority has marked this master as FAIL, and may elect its replica while this master still serves.
        if (sender.master === view.myself && !header.isForced && !view.usesShardElections)
          state.treatAsPartitioned();
        voter.handleRequest(sender, header);
        candidate.handleRival(sender, header);
        return;
      case 'auth-ack':
        candidate.handleVote(sender, header);
        return;
      case 'mfstart':
        manualFailover.handleRequest(sender, link);
        return;
      case 'update':
        ownership.handleUpdate(body);
        return;
      case 'module':
        return;
    }
  }
}
