/**
 * Logs events of the group: members that disappear and return, and how long clients have waited for a master. It warns only when an
 * operator should act.
 */
import type { Logger } from '../base/log/logger.js';
import type { Clock } from '../base/platform/platform.js';
import type { GroupView } from './decisions/group-view.js';
import type { MemberName } from './model/member-list.js';
import { LOG_DELAY_MS, WARNING_DELAY_MS } from './times.js';

interface Fellow {
  /** The peer's state in its last response. */
  last: 'unheard' | 'running' | 'stopping';
  silentSinceMs: number | null;
  logged: 'nothing' | 'notice' | 'warning';
}

export class GroupLog {
  private readonly fellows = new Map<MemberName, Fellow>();
  private pausedMs = 0;

  constructor(
    private readonly clock: Clock,
    private readonly log: Logger,
  ) {}

  /** @param pausedMs the total time that the clients of this member's proxy have waited for masters */
  reconcile(groupView: GroupView, pausedMs: number): void {
    const { own, list } = groupView;
    for (const name of list.names) if (name !== own.name) this.followMember(name, groupView);
    if (pausedMs > this.pausedMs)
      this.log.notice(`Commands at this member have waited ${pausedMs - this.pausedMs} ms for a master.`);
    this.pausedMs = pausedMs;
  }

  private followMember(name: MemberName, { contacts }: GroupView): void {
    const contact = contacts.get(name);
    if (contact === undefined || contact.kind === 'untried') return;
    const fellow = this.fellows.get(name) ?? { last: 'unheard', silentSinceMs: null, logged: 'nothing' };
    this.fellows.set(name, fellow);
    if (contact.kind === 'answered') {
      if (fellow.logged !== 'nothing')
        this.log.notice(`${name} is ${fellow.last === 'unheard' ? 'up' : 'back'}.`);
      const last = contact.report.phase === 'stopping' ? 'stopping' : 'running';
      return void this.fellows.set(name, { last, silentSinceMs: null, logged: 'nothing' });
    }
    const nowMs = this.clock.monotonicMs();
    const silentMs = nowMs - (fellow.silentSinceMs ??= nowMs);
    // A member with an unsupported release is reported as a condition instead.
    if (silentMs < LOG_DELAY_MS || fellow.logged === 'warning' || contact.kind === 'old-release') return;
    const isExpected = fellow.last !== 'running' && contact.kind === 'absent';
    if (!isExpected || silentMs >= WARNING_DELAY_MS) {
      const step =
        contact.kind === 'absent'
          ? 'Start it again, or check its machine and the network.'
          : 'See its log for details.';
      this.log.warning(`${name} is missing: ${contact.reason}. ${step}`);
      fellow.logged = 'warning';
    } else if (fellow.logged === 'nothing') {
      this.log.notice(
        fellow.last === 'stopping' ? `${name} has stopped.` : `Waiting for ${name}: ${contact.reason}.`,
      );
      fellow.logged = 'notice';
    }
  }
}
