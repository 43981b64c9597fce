/**
 * Logs events of the group: members that disappear and return, and how long clients have waited for a master. It warns only when an
 * operator should act.
 */
import type { Logger } from '../base/log/logger.js';
import type { Clock } from '../base/platform/platform.js';
import type { GroupView } from './decisions/group-view.js';
import type { MemberName } from './model/member-list.js';
import { LOG_DELAY_MS, WARNING_DELAY_MS } from './timeouts.js';

interface PeerLogState {
  /** The peer's state in its last response. */
  lastState: 'unheard' | 'running' | 'stopping';
  silentSinceMs: number | null;
  logged: 'nothing' | 'notice' | 'warning';
}

export class GroupLogger {
  private readonly peers = new Map<MemberName, PeerLogState>();
  private pausedMs = 0;

  constructor(
    private readonly clock: Clock,
    private readonly log: Logger,
  ) {}

  /** @param pausedMs the total time that the clients of this member's proxy have waited for masters */
  reconcile(groupView: GroupView, pausedMs: number): void {
    const { localMember, list } = groupView;
    for (const name of list.names) if (name !== localMember.name) this.logMemberState(name, groupView);
    if (pausedMs > this.pausedMs)
      this.log.notice(`Commands at this member have waited ${pausedMs - this.pausedMs} ms for a master.`);
    this.pausedMs = pausedMs;
  }

  private logMemberState(name: MemberName, { contacts }: GroupView): void {
    const contact = contacts.get(name);
    if (contact === undefined || contact.kind === 'untried') return;
    const peer = this.peers.get(name) ?? { lastState: 'unheard', silentSinceMs: null, logged: 'nothing' };
    this.peers.set(name, peer);
    if (contact.kind === 'answered') {
      if (peer.logged !== 'nothing')
        this.log.notice(`${name} is ${peer.lastState === 'unheard' ? 'up' : 'back'}.`);
      const lastState = contact.report.phase === 'stopping' ? 'stopping' : 'running';
      return void this.peers.set(name, { lastState, silentSinceMs: null, logged: 'nothing' });
    }
    const nowMs = this.clock.monotonicMs();
    const silentMs = nowMs - (peer.silentSinceMs ??= nowMs);
    // A member with an unsupported release is reported as a condition instead.
    if (silentMs < LOG_DELAY_MS || peer.logged === 'warning' || contact.kind === 'old-release') return;
    const isExpected = peer.lastState !== 'running' && contact.kind === 'absent';
    if (!isExpected || silentMs >= WARNING_DELAY_MS) {
      const step =
        contact.kind === 'absent'
          ? 'Start it again, or check its machine and the network.'
          : 'See its log for details.';
      this.log.warning(`${name} is missing: ${contact.reason}. ${step}`);
      peer.logged = 'warning';
    } else if (peer.logged === 'nothing') {
      this.log.notice(
        peer.lastState === 'stopping' ? `${name} has stopped.` : `Waiting for ${name}: ${contact.reason}.`,
      );
      peer.logged = 'notice';
    }
  }
}
