/**
 * The network between virtual hosts, with the faults that tests and the simulator apply.
 *
 * The sides of a fault are named by process or host. A process has a host of its own name unless another is given.
 */
import type { Address } from '../../platform.js';
import type { Duration } from '../duration.js';
import type { VirtualHost } from '../host.js';
import type { SeededRandom } from '../seeded-random.js';
import type { VirtualWorld, WorldOptions } from '../world.js';
import type { ConnectionEnd } from './connection-end.js';
import type { Handshake } from './handshake.js';
import { LossyLinks, type Impairment } from './lossy-links.js';
import { LinkFaults, toSet, type Names } from './link-faults.js';
import type { VirtualListener } from './listener.js';
import { NameService } from './name-service.js';
import { isNamed } from './fault-endpoint.js';
import type { Pipe } from './pipe.js';
import { AddressTranslation } from './address-translation.js';

const DEFAULT_LATENCY_MS = 0.5;
const DEFAULT_LOOPBACK_LATENCY_MS = 0.05;
const DEFAULT_SOCKET_BUFFER_BYTES = 256 * 1024;
/** The maximum that a Node socket reads in one call. */
const MAX_CHUNK_BYTES = 64 * 1024;
/** Linux's limits with its default settings (tcp_syn_retries 6, tcp_retries2 15). */
const CONNECT_TIMEOUT_MS = 127_000;
const RETRANSMISSION_LIMIT_MS = 924_600;

const ANY_ADDRESSES: ReadonlySet<string> = new Set(['0.0.0.0', '::']);
const LOOPBACK_ADDRESSES: ReadonlySet<string> = new Set(['127.0.0.1', '::1']);

export class VirtualNetwork {
  /** The bytes that a kernel accepts in one direction of a connection before the receiver has read them. */
  socketBufferBytes: number;
  /** Whether input is delivered in random pieces instead of in one piece. */
  splitChunks = false;
  connectTimeoutMs = CONNECT_TIMEOUT_MS;
  /** The time after which unacknowledged data breaks its connection. */
  retransmissionLimitMs = RETRANSMISSION_LIMIT_MS;
  /** The names of hosts resolve by default. */
  readonly names = new NameService();
  readonly sharedAddresses = new AddressTranslation();

  /** The following members are for the parts of the network. */
  readonly links: LinkFaults;
  readonly impairments: LossyLinks;
  readonly heldPipes = new Set<Pipe>();
  readonly heldHandshakes = new Set<Handshake>();
  private readonly random: SeededRandom;
  private readonly connections = new Set<ConnectionEnd>();
  private readonly listeners = new Set<VirtualListener>();
  private readonly hostsByAddress = new Map<string, VirtualHost>();

  constructor(
    readonly world: VirtualWorld,
    options: WorldOptions,
  ) {
    this.random = world.randomFor('network');
    this.socketBufferBytes = options.socketBufferBytes ?? DEFAULT_SOCKET_BUFFER_BYTES;
    this.impairments = new LossyLinks(world.randomFor('packet loss'));
    this.links = new LinkFaults(
      world.randomFor('latency'),
      options.latency ?? DEFAULT_LATENCY_MS,
      options.loopbackLatency ?? DEFAULT_LOOPBACK_LATENCY_MS,
    );
  }

  /**
   * Separates two sides, or one side from all others. Messages and connection attempts between them are held, and
   * delivered in order when the partition is healed.
   * @returns a function that heals this partition
   */
  partition(left: Names, right: Names | null = null): () => void {
    return this.separate(left, right, false);
  }

  /** As {@link partition}, but only for messages from `from` to `to`. */
  partitionOneWay(from: Names, to: Names): () => void {
    return this.separate(from, to, true);
  }

  /**
   * A firewall resets the connections between two sides, and refuses new ones from `from` to `to`.
   * @returns a function that removes the firewall
   */
  reject(from: Names, to: Names): () => void {
    const rejection = { left: toSet(from), right: toSet(to), oneWay: true };
    this.links.rejections.add(rejection);
    this.cut(from, to);
    return () => void this.links.rejections.delete(rejection);
  }

  /** @returns a function that ends these impairments */
  impair(impairments: readonly Impairment[]): () => void {
    for (const each of impairments) this.impairments.active.add(each);
    return () => {
      for (const each of impairments) this.impairments.active.delete(each);
      this.releaseHeld();
    };
  }

  /** Heals all partitions. */
  heal(): void {
    this.links.removeAllPartitions();
    this.releaseHeld();
  }

  /** Resets all connections between two sides, or all of one side, either at both ends or only at the left one. */
  cut(left: Names, right: Names | null = null, isOneSided = false): void {
    const onLeft = toSet(left);
    const onRight = right === null ? null : toSet(right);
    for (const connection of [...this.connections]) {
      const { party, peerParty } = connection;
      if (peerParty === null || !isNamed(party, onLeft)) continue;
      if (onRight === null || isNamed(peerParty, onRight)) connection.cut(isOneSided);
    }
  }

  /** A firewall forgets the current connections between two sides, and drops their packets forever. New connections work. */
  drop(left: Names, right: Names): void {
    const [onLeft, onRight] = [toSet(left), toSet(right)];
    for (const connection of this.connections) {
      const { party, peerParty } = connection;
      if (peerParty === null) continue;
      const isForward = isNamed(party, onLeft) && isNamed(peerParty, onRight);
      if (isForward || (isNamed(party, onRight) && isNamed(peerParty, onLeft))) connection.isDropped = true;
    }
  }

  /** Sets the one-way latency between two sides, in both directions. Null restores the default. */
  setLatency(left: Names, right: Names, latency: Duration | null): void {
    this.links.setLatency(left, right, latency);
  }

  connectionCount(left: Names, right: Names): number {
    const onLeft = toSet(left);
    const onRight = toSet(right);
    let count = 0;
    for (const { party, peerParty, isInitiator } of this.connections) {
      if (!isInitiator || peerParty === null) continue;
      const forward = isNamed(party, onLeft) && isNamed(peerParty, onRight);
      if (forward || (isNamed(party, onRight) && isNamed(peerParty, onLeft))) count++;
    }
    return count;
  }

  // The following methods are for the parts of the network.

  addHost(host: VirtualHost): void {
    this.hostsByAddress.set(host.address, host);
    this.names.set(host.name, host.address);
  }

  addConnection(connection: ConnectionEnd): void {
    this.connections.add(connection);
  }

  removeConnection(connection: ConnectionEnd): void {
    this.connections.delete(connection);
  }

  addListener(listener: VirtualListener): void {
    this.listeners.add(listener);
  }

  removeListener(listener: VirtualListener): void {
    this.listeners.delete(listener);
  }

  /** The host that an address belongs to, as seen from another host. */
  hostAt(address: string, from: VirtualHost): VirtualHost | null {
    return LOOPBACK_ADDRESSES.has(address) ? from : (this.hostsByAddress.get(address) ?? null);
  }

  listenerAt(host: VirtualHost, target: Address): VirtualListener | null {
    for (const listener of this.listeners) {
      if (listener.owner.host === host && accepts(listener.address, target)) return listener;
    }
    return null;
  }

  isTaken(host: VirtualHost, address: Address): boolean {
    for (const listener of this.listeners) {
      if (listener.owner.host !== host) continue;
      if (accepts(listener.address, address) || accepts(address, listener.address)) return true;
    }
    return false;
  }

  releaseHeld(): void {
    for (const pipe of [...this.heldPipes]) pipe.release();
    for (const handshake of [...this.heldHandshakes]) handshake.release();
  }

  /** Draws the size of the next read. */
  drawChunkBytes(arrivedBytes: number): number {
    const maxBytes = Math.min(arrivedBytes, MAX_CHUNK_BYTES);
    return this.splitChunks ? 1 + this.random.integer(maxBytes) : maxBytes;
  }

  private separate(left: Names, right: Names | null, oneWay: boolean): () => void {
    const partition = this.links.addPartition(left, right, oneWay);
    return () => {
      this.links.removePartition(partition);
      this.releaseHeld();
    };
  }
}

/** Whether a socket that is bound to one address accepts connections to another one on the same host. */
function accepts(bound: Address, target: Address): boolean {
  if ('path' in bound || 'path' in target) {
    return 'path' in bound && 'path' in target && bound.path === target.path;
  }
  if (bound.port !== target.port) return false;
  if (bound.host === target.host) return true;
  return ANY_ADDRESSES.has(bound.host) && isIpv6(bound.host) === isIpv6(target.host);
}

function isIpv6(address: string): boolean {
  return address.includes(':');
}
