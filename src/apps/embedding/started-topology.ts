/**
 * The functions of all started topologies: faults, the timeline, reset and stop. Functions for sentinels, clusters
 * and single servers are in files of their own.
 */
import { isError } from '../../base/platform/is-error.js';
import { LabError } from '../topologies/errors.js';
import type { Member } from '../topologies/member.js';
import type { Topology } from '../topologies/topology.js';
import { defaultLimitMs, waitUntil } from '../topologies/wait.js';
import { CLIENTS } from '../../base/platform/embedded/index.js';
import type { TlsCertificates } from '../topologies/topology-tls.js';
import type { ClientAccess } from './client-access.js';
import type { TopologyEnvironment } from './topology-environment.js';
import type { TimelineEntry } from './timeline.js';
import { TopologyMember } from './topology-member.js';

/** A member, its name, or `clients` for all programs that are no members. */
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
  private isStopped = false;

  /** @internal */
  protected constructor(
    private readonly environment: TopologyEnvironment,
    private readonly topology: Topology,
  ) {
    this.tls = topology.tls?.certificates ?? null;
    this.access = { password: topology.password, tls: this.tls };
    this.members = topology.members.map(
      (member) => new TopologyMember(member, environment.timeline, this.access),
    );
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
    const onLeft = left.map((side) => this.partyOf(side));
    const others = this.members.map(({ name }) => name).filter((name) => !onLeft.includes(name));
    const onRight = right?.map((side) => this.partyOf(side)) ?? others;
    this.environment.faults().partition(onLeft, onRight);
    this.environment.timeline.fault({ fault: 'partition', left: onLeft, right: onRight });
  }

  /** Ends all partitions, delays and losses of replies. Paused and killed members stay so. */
  heal(): void {
    this.environment.faults().heal();
    this.environment.timeline.fault({ fault: 'heal' });
  }

  /**
   * Delays all data to and from a member until {@link heal}, so a round trip takes twice the delay longer.
   * @param delayMs delay in each direction; 0 ends the delay
   */
  slow(member: Side, delayMs: number): void {
    const party = this.partyOf(member);
    this.environment.faults().slow(party, delayMs);
    this.environment.timeline.fault({ fault: 'slow', member: party, delayMs });
  }

  /**
   * Drops all replies of a member until {@link heal}. The member still receives and executes requests. A connection
   * that lost data is reset afterwards, because its stream is incomplete.
   */
  dropReplies(member: Side): void {
    const party = this.partyOf(member);
    this.environment.faults().dropReplies(party);
    this.environment.timeline.fault({ fault: 'drop-replies', member: party });
  }

  /**
   * All events since the start or the last {@link reset}, in order: faults, and the steps of failovers that members
   * reported.
   */
  timeline(): readonly TimelineEntry[] {
    return this.environment.timeline.soFar;
  }

  /**
   * Resolves when all running members agree about the roles and see each other as healthy, and all running replicas
   * have the data of their masters.
   * @throws {LabError} NOT_READY after `limitMs`, with the missing condition
   */
  async settled(limitMs?: number): Promise<void> {
    await this.wait(limitMs, () => this.unsettled());
    await this.noteMasters();
  }

  /**
   * Restores the initial state for the next test: no faults, all members running in their initial roles, no data,
   * an empty timeline. If there was no fault and no failover, the members keep running and only the data is
   * deleted. Otherwise they are restarted at the same addresses, and their connections are closed.
   */
  async reset(): Promise<void> {
    const { environment, topology } = this;
    if (!(await this.emptyInPlace())) {
      // Links stay cut until all members have ended, so that no held data reaches the new ones.
      await Promise.all(topology.members.map((member) => member.kill()));
      environment.healQuietly();
      await topology.startAnew();
    }
    environment.clearTimeline();
    await this.noteMasters();
  }

  /** Ends all members. No process, socket, timer or file of the topology remains. */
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

  /** The first condition of {@link settled} that is not met, as text, or null. */
  protected abstract unsettled(): Promise<string | null>;

  /** The first difference from the initial state, as text, or null. */
  protected abstract notAsAtFirst(): Promise<string | null>;

  /** Records the present masters, to recognise the next failover. */
  protected abstract noteMasters(): Promise<void>;

  /** The initial masters. */
  protected abstract readonly firstMasters: readonly Member[];

  protected wait(limitMs: number | undefined, condition: () => Promise<string | null>): Promise<void> {
    const { platform } = this.environment;
    return waitUntil(platform, limitMs ?? defaultLimitMs(platform), condition);
  }

  /** The public object for a member. */
  protected handleOf(member: Member): TopologyMember {
    return this.members[this.topology.members.indexOf(member)]!;
  }

  /** Deletes the data of a topology without faults and failovers. False if there was one. */
  private async emptyInPlace(): Promise<boolean> {
    const isUp = this.members.every(({ state }) => state === 'running');
    if (!isUp || this.environment.timeline.isDisturbed) return false;
    try {
      if ((await this.notAsAtFirst()) !== null) return false;
      for (const master of this.firstMasters) {
        await Promise.all([
          master.call('FLUSHALL'),
          master.call('FUNCTION', 'FLUSH'),
          master.call('SCRIPT', 'FLUSH'),
        ]);
      }
      await this.settled();
      return true;
    } catch (error) {
      // A command was refused, or a member does not reply. The members are then restarted.
      if (isError(error)) return false;
      throw error;
    }
  }

  private partyOf(side: Side): string {
    const name = typeof side === 'string' ? side : side.name;
    if (name === CLIENTS || this.members.some((member) => member.name === name)) return name;
    throw new LabError('UNKNOWN_MEMBER', `There is no member ${name}`);
  }
}
