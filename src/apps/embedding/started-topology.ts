/**
 * The functions of all started topologies: faults, the timeline, reset and stop. Functions for sentinels, clusters
 * and single servers are in files of their own.
 */
import type { Roles } from '../topologies/control/roles.js';
import type { TimelineEntry } from '../topologies/control/timeline.js';
import type { TopologyControl } from '../topologies/control/topology-control.js';
import type { Member } from '../topologies/member.js';
import type { Topology } from '../topologies/topology.js';
import type { TlsCertificates } from '../topologies/topology-tls.js';
import type { ClientAccess } from './client-access.js';
import type { TopologyEnvironment } from './topology-environment.js';
import { TopologyMember } from './topology-member.js';

/** A member, its name, or `clients` for all processes that are not members. */
export type Side = TopologyMember | string;

export abstract class StartedTopology {
  /** All members: servers before sentinels, initial masters before initial replicas. */
  readonly members: readonly TopologyMember[];
  /**
   * The client's certificates for TLS, in PEM form; null without TLS. {@link MasterDiscovery} and most clients take it as
   * their option `tls`.
   */
  readonly tls: Readonly<TlsCertificates> | null;
  /** @internal */
  protected readonly access: ClientAccess;
  /** @internal */
  protected readonly control: TopologyControl;
  private isStopped = false;

  /** @internal */
  protected constructor(
    private readonly environment: TopologyEnvironment,
    private readonly topology: Topology,
    roles: Roles,
  ) {
    this.control = environment.controlOf(topology, roles);
    this.tls = topology.tls?.certificates ?? null;
    this.access = { password: topology.password, tls: this.tls };
    this.members = topology.members.map((member) => new TopologyMember(member, this.control, this.access));
  }

  /**
   * The paths of files with the content of {@link tls}, for programs that read files; null without TLS. The files are
   * removed by {@link stop}, except those in `dir`.
   */
  tlsFiles(): Readonly<TlsCertificates> | null {
    return this.topology.tls === null ? null : this.environment.filesOnDisk(this.topology.tls);
  }

  /**
   * Cuts all links between two sides, in both directions, until {@link heal}. Open connections stay open. Data that
   * is sent meanwhile is delivered in order after the links are healed, and new connections are established then.
   * Several partitions can exist at the same time.
   * @param left members, their names, or `clients`
   * @param right default: all members that are not on the left; clients reach both sides then
   */
  partition(left: readonly Side[], right?: readonly Side[]): void {
    const partiesOf = (sides: readonly Side[]): string[] => sides.map((side) => this.partyOf(side));
    this.control.partition(partiesOf(left), right && partiesOf(right));
  }

  /** Ends all partitions, delays and losses of replies. Paused and killed members stay so. */
  heal(): void {
    this.control.heal();
  }

  /**
   * Delays all data to and from a member until {@link heal}, so a round trip takes twice the delay longer.
   * @param delayMs delay in each direction; 0 ends the delay
   */
  slow(member: Side, delayMs: number): void {
    this.control.slow(this.partyOf(member), delayMs);
  }

  /**
   * Drops all replies of a member until {@link heal}. The member still receives and executes requests. A connection
   * that lost data is reset afterwards, because its stream is incomplete.
   */
  dropReplies(member: Side): void {
    this.control.dropReplies(this.partyOf(member));
  }

  /**
   * All events since the start or the last {@link reset}, in order: faults, and the steps of failovers that members
   * reported.
   */
  timeline(): readonly TimelineEntry[] {
    return this.control.timeline.soFar;
  }

  /**
   * Resolves when all running members agree about the roles and see each other as healthy, and all running replicas
   * have the data of their masters.
   * @throws {LabError} NOT_READY after `limitMs`, with the missing condition
   */
  async settled(limitMs?: number): Promise<void> {
    await this.control.settled(limitMs);
  }

  /**
   * Restores the initial state for the next test: no faults, all members running in their initial roles, no data,
   * an empty timeline. If there was no fault and no failover, the members keep running and only the data is
   * deleted. Otherwise they are restarted at the same addresses, and their connections are closed.
   */
  async reset(): Promise<void> {
    await this.control.reset();
  }

  /** Stops all members. No process, socket, timer or file of the topology remains. */
  async stop(): Promise<void> {
    if (this.isStopped) return;
    this.isStopped = true;
    await this.topology.close();
    await this.environment.close();
  }

  /** For `JSON.stringify`. */
  toJSON(): Pick<StartedTopology, 'members'> {
    return { members: this.members };
  }

  /** {@link stop}, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  protected handleOf(member: Member): TopologyMember {
    return this.members[this.topology.members.indexOf(member)]!;
  }

  private partyOf(side: Side): string {
    return this.control.partyNamed(typeof side === 'string' ? side : side.name);
  }
}
