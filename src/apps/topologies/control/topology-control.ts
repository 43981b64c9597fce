/**
 * Controls a running topology: faults, waits and the reset. The library, `vedette control` with its HTTP interface, the keyboard shortcuts,
 * the dashboard's buttons and `vedette compare` all use it.
 *
 * It reaches the members at addresses that no link fault affects, and queries only running members.
 */
import { EventEmitter } from 'eventemitter3';
import { ReplyError } from '../../../client/reply.js';
import { CLIENTS, type Party } from '../../../base/platform/embedded/index.js';
import { isError } from '../../../base/platform/is-error.js';
import type { Platform } from '../../../base/platform/platform.js';
import { LabError } from '../errors.js';
import type { Member } from '../member.js';
import type { Topology } from '../topology.js';
import { defaultLimitMs, waitUntil } from '../wait.js';
import type { LinkFaults } from './link-faults.js';
import type { Roles } from './roles.js';
import type { Fault, Timeline } from './timeline.js';

export interface ControlComponents {
  readonly topology: Topology;
  readonly roles: Roles;
  readonly timeline: Timeline;
  /** The faults of the links, or the reason why this topology has none. */
  readonly links: LinkFaults | string;
  /** Resolves when the observer of the timeline has reported all steps so far. */
  readonly catchUp?: () => Promise<void>;
  /** The default limit of the waits that include a failover. */
  readonly failoverLimitMs?: number;
}

interface ControlEvents {
  fault: [fault: Fault];
  reset: [];
}

export class TopologyControl extends EventEmitter<ControlEvents> {
  readonly topology: Topology;
  readonly roles: Roles;
  readonly timeline: Timeline;
  private resetting: Promise<void> | null = null;

  constructor(
    private readonly platform: Platform,
    private readonly components: ControlComponents,
  ) {
    super();
    this.topology = components.topology;
    this.roles = components.roles;
    this.timeline = components.timeline;
  }

  get runningReset(): Promise<void> | null {
    return this.resetting;
  }

  get hasLinks(): boolean {
    return typeof this.components.links !== 'string';
  }

  /** @throws LabError NOT_SUPPORTED where links cannot be cut */
  get links(): LinkFaults {
    const { links } = this.components;
    if (typeof links === 'string') throw new LabError('NOT_SUPPORTED', links);
    return links;
  }

  /** @throws LabError UNKNOWN_MEMBER */
  memberNamed(name: string): Member {
    const member = this.topology.members.find((each) => each.name === name);
    if (member === undefined) throw new LabError('UNKNOWN_MEMBER', `There is no member ${name}`);
    return member;
  }

  /** Returns the master of a key, and records it as the baseline for the next failover. @throws LabError NOT_READY */
  async master(key = ''): Promise<Member> {
    await this.roles.recordMasters();
    return this.roles.master(key);
  }

  async kill(member: Member): Promise<void> {
    this.record({ fault: 'kill', member: member.name });
    await member.kill();
  }

  /** @throws LabError WRONG_STATE, NOT_SUPPORTED */
  pause(member: Member): void {
    member.pause();
    this.record({ fault: 'pause', member: member.name });
  }

  /** @throws LabError WRONG_STATE */
  resume(member: Member): void {
    member.resume();
    this.record({ fault: 'resume', member: member.name });
  }

  async restart(member: Member): Promise<void> {
    this.record({ fault: 'restart', member: member.name });
    await member.restart();
  }

  /** Resumes a member that is paused, and starts one that is down. */
  async revive(member: Member): Promise<void> {
    if (member.state === 'paused') this.resume(member);
    else if (member.state === 'down') await this.restart(member);
  }

  /** @param right default: all members that are not on the left */
  partition(left: readonly Party[], right?: readonly Party[]): void {
    const names = this.topology.members.map(({ name }) => name);
    const others = right ?? names.filter((name) => !left.includes(name));
    this.links.partition(left, others);
    this.record({ fault: 'partition', left, right: others });
  }

  slow(party: Party, delayMs: number): void {
    this.links.slow(party, delayMs);
    this.record({ fault: 'slow', member: party, delayMs });
  }

  dropReplies(party: Party): void {
    this.links.dropReplies(party);
    this.record({ fault: 'drop-replies', member: party });
  }

  /** Ends the faults of all links. */
  heal(): void {
    this.links.heal();
    this.record({ fault: 'heal' });
  }

  /** Ends the link faults that were applied to one party. */
  reconnect(party: Party): void {
    this.links.healParty(party);
    this.record({ fault: 'reconnect', member: party });
  }

  /** The name of a member, or `clients`. @throws LabError UNKNOWN_MEMBER */
  partyNamed(name: string): Party {
    return name === CLIENTS ? name : this.memberNamed(name).name;
  }

  /** Replaces the master of a key as an operator does. Resolves with the new master. @throws LabError NOT_READY, WRONG_STATE */
  async switchover(key: string, limitMs = defaultLimitMs(this.platform)): Promise<Member> {
    const { clock } = this.platform;
    const endMs = clock.monotonicMs() + limitMs;
    await this.requestSwitchover(await this.master(key), key, limitMs);
    return this.waitForFailover(Math.max(0, endMs - clock.monotonicMs()));
  }

  /** The first half of {@link switchover}. It resolves when the request is accepted. */
  async requestSwitchover(master: Member, key = '', limitMs?: number): Promise<void> {
    // The request is refused until the sentinels know a good replica, and while an earlier failover ends.
    await this.wait(limitMs, () =>
      this.roles.requestSwitchover(master, key).then(
        () => null,
        (error: unknown) => {
          if (error instanceof ReplyError) return `the switchover is refused: ${error.message}`;
          throw error;
        },
      ),
    );
    this.record({ fault: 'switchover', member: master.name });
  }

  /** Resolves with the successor of the last reported master, even if the failover preceded the call. @throws LabError NOT_READY */
  async waitForFailover(limitMs = this.components.failoverLimitMs): Promise<Member> {
    let successor: Member | null = null;
    await this.wait(limitMs, async () => {
      const found = await this.roles.successor();
      if (typeof found === 'string') return found;
      successor = found;
      return null;
    });
    await this.roles.recordMasters();
    return successor!;
  }

  /** @throws LabError NOT_READY after `limitMs`, with the missing condition */
  async settled(limitMs = this.components.failoverLimitMs): Promise<void> {
    await this.wait(limitMs, () => this.roles.convergenceProblem());
    await this.roles.recordMasters();
  }

  /** Restores the initial state: no faults, all members running in their initial roles, no data, an empty timeline. */
  reset(): Promise<void> {
    return (this.resetting ??= this.restoreInitialState().finally(() => (this.resetting = null)));
  }

  private async restoreInitialState(): Promise<void> {
    const { topology } = this;
    if (!(await this.emptyInPlace())) {
      // Links stay cut until all members have ended, so that no held data reaches the new ones.
      await Promise.all(topology.members.map((member) => member.kill()));
      if (this.hasLinks) this.links.heal();
      await topology.restartFresh();
    }
    const { catchUp } = this.components;
    // The observer's first query may still have reached the members that were exiting.
    if (catchUp !== undefined) await this.wait(undefined, () => catchUp().then(() => null));
    await this.roles.recordMasters();
    this.timeline.clear();
    this.emit('reset');
  }

  /** Deletes the data without restarting the members. Returns false if there has been a fault or a failover. */
  private async emptyInPlace(): Promise<boolean> {
    const isUp = this.topology.members.every(({ state }) => state === 'running');
    if (!isUp || this.timeline.isDisturbed) return false;
    try {
      if ((await this.roles.initialRolesProblem()) !== null) return false;
      await this.roles.flush();
      await this.settled();
      return true;
    } catch (error) {
      // A command was refused, or a member does not reply. The members are then restarted.
      if (isError(error)) return false;
      throw error;
    }
  }

  /** Waits for a condition. The check is restarted when a member is paused meanwhile, because it may be waiting for that member's reply. */
  private wait(limitMs: number | undefined, condition: () => Promise<string | null>): Promise<void> {
    return waitUntil(this.platform, limitMs ?? defaultLimitMs(this.platform), async () => {
      let onFault = (_fault: Fault): void => undefined;
      const paused = new Promise<string>((resolve) => {
        onFault = (fault) => {
          if (fault.fault === 'pause') resolve(`${fault.member} is paused`);
        };
      });
      this.on('fault', onFault);
      try {
        return await Promise.race([condition(), paused]);
      } finally {
        this.off('fault', onFault);
      }
    });
  }

  private record(fault: Fault): void {
    this.timeline.fault(fault);
    this.emit('fault', fault);
  }
}
