/**
 * The state that a sentinel keeps for each master, replica and other sentinel: address, link, suspicion.
 *
 * Decisions are made elsewhere: an instance passes the events of its link on to its {@link InstanceWatcher}.
 */
import type { ReplyCallback } from '../../client/command-link.js';
import type { PeerReference, PeerRole } from '../../failover/node-ids.js';
import { announcedHost, type InstanceAddress } from './address.js';
import type { InstanceLink, InstanceLinkOwner, PingResponse } from './instance-link.js';
import type { Disclosure } from '../configuration/persistent-state.js';
import type { SentinelOptions } from '../configuration/configuration.js';
import type { MonitoredMaster } from './master.js';
import type { Peer } from './peer.js';
import type { Replica } from './replica.js';

export type WatchedInstance = MonitoredMaster | Replica | Peer;

export function groupOf(instance: WatchedInstance): MonitoredMaster {
  return instance.role === 'master' ? instance : instance.master;
}

/** Receives the events of all instances. */
export interface InstanceWatcher {
  readonly options: SentinelOptions;
  /** `data-loss-guards` */
  readonly hasGuards: boolean;
  resolved(instance: WatchedInstance): void;
  linkUp(instance: WatchedInstance): void;
  linkChanged(instance: WatchedInstance): void;
  pinged(instance: WatchedInstance, response: PingResponse): void;
  helloReceived(instance: WatchedInstance, payload: string): void;
}

export abstract class Instance implements InstanceLinkOwner {
  abstract readonly role: PeerRole;
  /** The master's configured name, `host:port` of a replica, or the run id of a sentinel. */
  abstract readonly name: string;
  /** `down-after-milliseconds` of the group. */
  abstract readonly downAfterMs: number;

  address: InstanceAddress;
  /** Empty while unknown. */
  runId = '';
  link: InstanceLink;
  /** When the present suspicion (SDOWN) began; null without one. */
  suspectedSinceMs: number | null = null;
  /** When the last suspicion began, ended or not; null if there never was one. */
  lastSuspectedMs: number | null = null;
  /** When the last hello was sent to the instance; null if one is due immediately. */
  lastHelloMs: number | null = null;
  scriptKillSent = false;
  /** The error code of the instance's last unacceptable reply to PING; empty after an acceptable one. */
  pingError = '';

  /** This instance with its precise type. */
  protected abstract get self(): WatchedInstance;

  protected constructor(
    protected readonly watcher: InstanceWatcher,
    link: InstanceLink,
  ) {
    this.address = link.address;
    this.link = link;
    link.owners.add(this);
  }

  get suspected(): boolean {
    return this.suspectedSinceMs !== null;
  }

  get isDownWhenRefused(): boolean {
    return false;
  }

  get isRestartUrgent(): boolean {
    return false;
  }

  /** The host for clients and peers. */
  get host(): string {
    return announcedHost(this.address, this.watcher.options.announceHostnames);
  }

  get reference(): PeerReference {
    return { role: this.role, name: this.name, host: this.host, port: this.address.port };
  }

  send(
    name: string,
    args: readonly string[],
    discloses: Disclosure,
    callback: ReplyCallback | null,
  ): boolean {
    return this.link.send(name, args, discloses, callback);
  }

  /** The former link is closed if it has no owner left. */
  useLink(link: InstanceLink): void {
    if (link === this.link) return;
    this.releaseLink();
    this.link = link;
    link.owners.add(this);
  }

  releaseLink(): void {
    this.link.release(this);
  }

  /** When the instance becomes suspected if nothing happens; null for never. */
  suspicionDueMs(): number | null {
    return this.link.suspicion.deadlineMs(this.downAfterMs);
  }

  resolved(address: InstanceAddress): void {
    this.address = address;
    this.watcher.resolved(this.self);
  }

  linkUp(): void {
    this.watcher.linkUp(this.self);
  }

  linkChanged(): void {
    this.watcher.linkChanged(this.self);
  }

  pinged(response: PingResponse): void {
    this.watcher.pinged(this.self, response);
  }

  helloReceived(payload: string): void {
    this.watcher.helloReceived(this.self, payload);
  }
}
