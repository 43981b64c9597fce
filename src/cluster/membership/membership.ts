/** The members of the cluster: handshakes, nodes learned from gossip, addresses, names and forgotten nodes. */
import { toNodeId, type NodeId } from '../../failover/node-ids.js';
import { isNumericAddress } from '../../base/platform/ip-address.js';
import type { Randomness } from '../../base/platform/platform.js';
import type { Bus } from '../bus/bus.js';
import type { BusLink } from '../bus/link.js';
import { NodeFlag, type Extensions, type GossipEntry, type MessageHeader } from '../bus/message.js';
import { senderHost } from '../bus/sender-host.js';
import { describeNode } from '../events/failover-event-publisher.js';
import type { FailureDetector } from '../failure-detection/failure-detector.js';
import type { ForgottenNodes } from './forgotten-nodes.js';
import type { BusMessageSender } from '../messaging/bus-message-sender.js';
import type { NodeContext } from '../node-context.js';
import { nameOf } from './node-rediscovery.js';
import type { LocalRole } from './local-role.js';
import { KnownNode } from '../view/node.js';
import { SlotSet } from '../view/slots.js';

/** Redis's CLUSTER_BLACKLIST_TTL. */
const BLACKLIST_TTL_MS = 60_000;
const MIN_HANDSHAKE_MS = 1000;
const STALE_ADDRESS_MS = 1000;
const ID_LENGTH = 40;
/** Gossip adds no more nodes above this limit, which is larger than any real cluster. */
const MAX_NODES = 16_384;

interface NodeAddress {
  readonly host: string;
  readonly port: number;
  readonly secondaryPort: number;
  readonly busPort: number;
}

export interface MembershipDependencies {
  readonly context: NodeContext;
  readonly bus: Bus;
  readonly messenger: BusMessageSender;
  readonly detector: FailureDetector;
  readonly forgottenNodes: ForgottenNodes;
  readonly role: LocalRole;
  readonly random: Randomness;
}

export class Membership {
  constructor(private readonly dependencies: MembershipDependencies) {}

  /** Starts a handshake with the node at an address, unless one is in progress. */
  meet(address: { readonly host: string; readonly port: number; readonly busPort: number }): void {
    for (const { membership, host, port, busPort } of this.dependencies.context.view.nodes) {
      const isSame = host === address.host && port === address.port && busPort === address.busPort;
      if (isSame && membership === 'handshake') return;
    }
    const node = this.addInHandshake({ ...address, secondaryPort: 0 });
    node.sendsMeet = true;
    this.dependencies.bus.connect(node);
  }

  /** Handles a MEET from an unknown node: connects to it and starts a handshake to learn its id. */
  handleMeet(link: BusLink, header: MessageHeader): void {
    const address = this.addressOf(link, header);
    // The link does not reveal the sender's address. Gossip, or a MEET sent by this node, will provide it.
    if (address.host === '') return;
    const node = this.addInHandshake(address);
    this.dependencies.bus.connect(node);
    this.dependencies.context.store.save();
  }

  private addInHandshake({ host, port, secondaryPort, busPort }: NodeAddress): KnownNode {
    const { nowMs, view } = this.dependencies.context;
    const node = new KnownNode({ id: this.newId(), shardId: this.newId(), host, port, busPort }, nowMs);
    node.secondaryPort = secondaryPort;
    node.membership = 'handshake';
    view.add(node);
    return node;
  }

  newId(): NodeId {
    return toNodeId(this.dependencies.random.hex(ID_LENGTH));
  }

  /**
   * A node in handshake has sent its id. Returns false if that node was known already; the new entry is removed then.
   */
  completeHandshake(link: BusLink, node: KnownNode, header: MessageHeader): boolean {
    const { view, store, log, nowMs } = this.dependencies.context;
    const known = view.find(header.sender);
    if (known !== undefined) {
      log.verbose(`Handshake: we already know node ${describeNode(known)}, updating the address if needed.`);
      if (known !== view.myself) {
        this.updateAddress(known, link, header);
        known.lastMeetMs = nowMs;
      }
      this.remove(node);
      return false;
    }
    view.rename(node, header.sender);
    log.debug(`Handshake with node ${describeNode(node)} completed.`);
    node.membership = 'member';
    node.lastMeetMs = nowMs;
    node.sendsMeet = false;
    node.role = (header.flags & NodeFlag.replica) === 0 ? 'master' : 'replica';
    store.save();
    return true;
  }

  /**
   * Aborts handshakes after a timeout, which excludes the time that a MEET waits for this node's disk. Returns the next deadline.
   *
   * Each side completes its own handshake. A slow node may abort a handshake that the other node has completed, and would then ignore its
   * messages forever. So this node sends MEET again to a node that has no link to it after a handshake.
   */
  runDue(nowMs: number): number {
    const { view, nodeTimeoutMs } = this.dependencies.context;
    const limitMs = Math.max(nodeTimeoutMs, MIN_HANDSHAKE_MS);
    let nextMs = Infinity;
    for (const node of [...view.nodes]) {
      if (node.membership === 'handshake') {
        const endMs = Math.max(node.createdAtMs, node.lastMeetMs) + limitMs;
        if (nowMs > endMs) this.remove(node);
        else nextMs = Math.min(nextMs, endMs + 1);
      } else if (node.lastMeetMs !== 0) nextMs = Math.min(nextMs, this.checkLinkFrom(node, nowMs, limitMs));
    }
    return nextMs;
  }

  private checkLinkFrom(node: KnownNode, nowMs: number, limitMs: number): number {
    const isMissing = this.dependencies.bus.linkFrom(node) === null;
    if (isMissing && nowMs > node.lastMeetMs + limitMs) this.meetAgain(node);
    return Math.max(node.lastMeetMs, isMissing ? 0 : nowMs) + limitMs + 1;
  }

  private meetAgain(node: KnownNode): void {
    const { context, bus, messenger } = this.dependencies;
    node.lastMeetMs = context.nowMs;
    const link = bus.linkTo(node);
    if (link?.isConnected === true) messenger.meet(link, node);
  }

  /** @param sender null: a node that has sent a MEET and is not known yet */
  handleGossip(sender: KnownNode | null, entries: readonly GossipEntry[]): void {
    const { view } = this.dependencies.context;
    for (const entry of entries) {
      const node = view.find(entry.id);
      if (node === view.myself) continue;
      if (node === undefined) this.addFromGossip(entry);
      else this.updateFromGossip(sender, node, entry);
    }
  }

  private updateFromGossip(sender: KnownNode | null, node: KnownNode, entry: GossipEntry): void {
    const { detector } = this.dependencies;
    const isDown = (entry.flags & (NodeFlag.suspected | NodeFlag.failed)) !== 0;
    if (sender?.isMaster === true) {
      if (isDown) detector.failureReported(sender, node);
      else detector.failureWithdrawn(sender, node);
    }
    if (isDown) return detector.verify(node);
    detector.pongReported(node, entry.pongReceivedSeconds * 1000);
    if (node.health === 'alive' || (entry.flags & NodeFlag.noAddress) !== 0 || entry.host === '') return;
    if (!hasAddress(node, entry) && !this.isStaleAddress(node, entry)) this.setAddress(node, entry);
  }

  private addFromGossip(entry: GossipEntry): void {
    const { context, bus, forgottenNodes } = this.dependencies;
    const { view, nowMs, log } = context;
    const isUseless = (entry.flags & (NodeFlag.noAddress | NodeFlag.handshake)) !== 0 || entry.host === '';
    if (isUseless || forgottenNodes.has(entry.id) || view.nodeCount >= MAX_NODES) return;
    const { id, host, port, busPort, secondaryPort, flags } = entry;
    const node = new KnownNode({ id, shardId: this.newId(), host, port, busPort }, nowMs);
    node.secondaryPort = secondaryPort;
    node.role = (flags & NodeFlag.replica) === 0 ? 'master' : 'replica';
    node.neverFailsOver = (flags & NodeFlag.neverFailsOver) !== 0;
    view.add(node);
    log.debug(`Node ${describeNode(node)} at ${host}:${port} learned from gossip`);
    bus.connect(node);
  }

  /** Adopts the address from which a node has sent a message on its own link. */
  updateAddress(node: KnownNode, link: BusLink, header: MessageHeader): void {
    if (link === this.dependencies.bus.linkTo(node)) return;
    const address = this.addressOf(link, header);
    if (address.host === '' || hasAddress(node, address)) return;
    if (link.direction === 'from' && this.isStaleAddress(node, address)) return;
    this.setAddress(node, address);
    this.dependencies.context.log.notice(
      `Address updated for node ${describeNode(node)}, now ${address.host}:${address.port}`,
    );
  }

  /**
   * Whether a different node has just responded at this address. Each connection attempt makes that node try an address too, so nodes with
   * outdated names would keep each other busy.
   */
  private isStaleAddress({ hasNoAddress, host, displacedAtMs }: KnownNode, address: NodeAddress): boolean {
    return (
      hasNoAddress &&
      host === address.host &&
      this.dependencies.context.nowMs < displacedAtMs + STALE_ADDRESS_MS
    );
  }

  private setAddress(node: KnownNode, address: NodeAddress): void {
    const { context, bus, role } = this.dependencies;
    node.host = address.host;
    node.port = address.port;
    node.secondaryPort = address.secondaryPort;
    node.busPort = address.busPort;
    node.hasNoAddress = false;
    bus.reconnect(node);
    if (context.view.myself.master === node) role.connectReplication();
    context.store.save();
  }

  /**
   * Clears a node's address, because a different node has responded there. A node with a host name keeps its host and ports, so that it can
   * be found again.
   */
  clearAddress(node: KnownNode): void {
    const { store, log, nowMs } = this.dependencies.context;
    log.notice(
      `Another node answers at ${node.host}:${node.port}, the address of node ${describeNode(node)}`,
    );
    this.dependencies.bus.drop(node);
    node.hasNoAddress = true;
    node.displacedAtMs = nowMs;
    store.save();
    if (nameOf(node) !== '') return;
    node.host = '';
    node.port = 0;
    node.secondaryPort = 0;
    node.busPort = 0;
  }

  /**
   * Marks a node as replaced if a new, empty node has responded under its name. The check is strict, because an outdated address may lead
   * to a node of any cluster.
   */
  onUnexpectedNode(node: KnownNode, header: MessageHeader, { hostname }: Extensions): void {
    const isNew =
      this.dependencies.context.view.find(header.sender) === undefined &&
      header.masterId === null &&
      new SlotSet(header.slots).size === 0;
    const hasSameName =
      hostname === node.hostname && (header.host === node.host || isNumericAddress(node.host));
    if (isNew && hasSameName) node.isReplaced = true;
  }

  /**
   * Learns this node's address from an incoming link, unless `cluster-announce-ip` sets it. A machine may have several addresses, so a
   * member's link changes a known address only if no member reaches this node there.
   */
  learnLocalAddress(link: BusLink, isMeeting: boolean, isFromMember: boolean): void {
    const { view, values, store, log } = this.dependencies.context;
    const { myself } = view;
    if (values['cluster-announce-ip'] !== '' || link.localAddress === myself.host) return;
    if (!isMeeting && myself.host !== '' && (!isFromMember || this.isReachedAt(myself.host))) return;
    const host = link.localAddress;
    if (host === '') return;
    myself.host = host;
    log.notice(`IP address for this node updated to ${host}`);
    store.save();
  }

  private isReachedAt(host: string): boolean {
    for (const { direction, node, localAddress } of this.dependencies.bus.links())
      if (direction === 'from' && node !== null && localAddress === host) return true;
    return false;
  }

  /** Applies the ping extensions: the sender's names and shard id, and the nodes that it has removed with CLUSTER FORGET. */
  handleExtensions(sender: KnownNode, extensions: Extensions): void {
    const { view, store } = this.dependencies.context;
    const { hostname, humanName, forgotten } = extensions;
    sender.forClients = extensions.forClients ?? null;
    if (sender.hostname !== hostname || sender.humanName !== humanName) {
      sender.hostname = hostname;
      sender.humanName = humanName;
      store.save();
    }
    for (const { id, forSeconds } of forgotten) {
      const node = view.find(id);
      if (node === undefined || node === view.myself || node === view.myself.master) continue;
      this.forget(node, Math.min(forSeconds * 1000, BLACKLIST_TTL_MS * 60));
    }
    this.setShard(sender, extensions.shardId ?? sender.master?.shardId ?? sender.shardId);
  }

  private setShard(sender: KnownNode, shardId: string): void {
    const { view, store } = this.dependencies.context;
    if (sender.shardId !== shardId) {
      sender.shardId = shardId;
      store.save();
    }
    if (view.myself.master === sender && view.myself.shardId !== shardId) {
      view.myself.shardId = shardId;
      store.saveBeforeSending();
    }
  }

  forget(node: KnownNode, forMs = BLACKLIST_TTL_MS): void {
    this.dependencies.forgottenNodes.add(node.id, forMs);
    this.remove(node);
    this.dependencies.context.store.save();
  }

  /** Removes all other nodes, and the record of forgotten ones. */
  reset(): void {
    const { view } = this.dependencies.context;
    for (const node of [...view.nodes]) if (node !== view.myself) this.remove(node);
    this.dependencies.forgottenNodes.clear();
  }

  private remove(node: KnownNode): void {
    const { context, bus, detector } = this.dependencies;
    context.view.remove(node);
    bus.forget(node);
    detector.forget(node);
  }

  private addressOf(link: BusLink, header: MessageHeader): NodeAddress {
    const { port, secondaryPort, busPort } = header;
    const host = senderHost(link, header, this.dependencies.context.view.myself.busPort);
    return { host, port, secondaryPort, busPort };
  }
}

function hasAddress(node: KnownNode, address: NodeAddress): boolean {
  return (
    !node.hasNoAddress &&
    node.host === address.host &&
    node.port === address.port &&
    node.secondaryPort === address.secondaryPort &&
    node.busPort === address.busPort
  );
}
