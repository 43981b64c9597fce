/**
 * The events of a sentinel and their texts. Each event is a log line, and most are also a pub/sub message on a channel
 * with the event's name. Names, levels and texts are Redis Sentinel's.
 *
 * A step of a failover is a {@link FailoverOccurrence}, any other event a {@link SentinelOccurrence}. Texts that Redis
 * Sentinel does not have follow a `#`, like its `#quorum`.
 */
import { describeChain } from '../failover/detection/early-failure-detection.js';
import type { Epoch } from '../failover/epoch.js';
import type { AbortReason, FailoverOccurrence, HoldReason, NamedRefusal } from '../failover/events.js';
import type { PeerReference } from '../failover/node-ids.js';
import { describeRefusal } from '../failover/replica-ranking.js';
import type { LineLevel } from '../base/log/levels.js';
import { NO_DISCLOSURE, type Disclosure } from './configuration/persistent-state.js';

/** Events that are no steps of a failover. */
export type SentinelOccurrence =
  | { readonly kind: 'monitoring'; readonly master: PeerReference; readonly quorum: number }
  | { readonly kind: 'monitoring-ended'; readonly master: PeerReference }
  | { readonly kind: 'setting-changed'; readonly master: PeerReference; readonly args: readonly string[] }
  | { readonly kind: 'master-reset'; readonly master: PeerReference }
  | { readonly kind: 'replica-found'; readonly master: PeerReference; readonly peer: PeerReference }
  | { readonly kind: 'sentinel-found'; readonly master: PeerReference; readonly peer: PeerReference }
  | {
      readonly kind: 'sentinel-moved';
      readonly master: PeerReference;
      readonly host: string;
      readonly port: number;
      readonly runId: string;
    }
  | { readonly kind: 'sentinel-replaced'; readonly master: PeerReference; readonly peer: PeerReference }
  | {
      readonly kind: 'sentinel-address-shared';
      readonly master: PeerReference;
      readonly peer: PeerReference;
      readonly count: number;
    }
  | { readonly kind: 'forgotten'; readonly master: PeerReference; readonly peer: PeerReference }
  | { readonly kind: 'rebooted'; readonly master: PeerReference; readonly peer: PeerReference }
  | {
      readonly kind: 'role-reported';
      readonly master: PeerReference;
      readonly peer: PeerReference;
      readonly role: 'master' | 'slave';
      readonly expected: boolean;
    }
  | {
      readonly kind: 'corrected';
      readonly master: PeerReference;
      readonly peer: PeerReference;
      readonly how: 'convert-to-slave' | 'fix-slave-config';
    }
  | { readonly kind: 'tilt'; readonly entered: boolean }
  | {
      readonly kind: 'script-failed';
      readonly path: string;
      readonly signal: number;
      readonly exitCode: number;
    }
  | { readonly kind: 'script-timed-out'; readonly path: string; readonly pid: number }
  | { readonly kind: 'script-started'; readonly pid: number }
  | {
      readonly kind: 'script-ended';
      readonly pid: number;
      readonly exitCode: number;
      readonly signal: number;
    };

export type Occurrence = FailoverOccurrence | SentinelOccurrence;

export interface Rendering {
  readonly level: LineLevel;
  /** The event's name; null if the event is only logged. */
  readonly channel: string | null;
  readonly payload: string;
}

const STAGE_CHANNELS = {
  selecting: '+failover-state-select-slave',
  'sending-promotion': '+failover-state-send-slaveof-noone',
  'awaiting-promotion': '+failover-state-wait-promotion',
  reconfiguring: '+failover-state-reconf-slaves',
} as const;

const RECONFIGURATION_CHANNELS = {
  sent: '+slave-reconf-sent',
  'in-progress': '+slave-reconf-inprog',
  done: '+slave-reconf-done',
  'timed-out': '-slave-reconf-sent-timeout',
  'sent-best-effort': '+slave-reconf-sent-be',
} as const;

const ABORT_CHANNELS = {
  'not-elected': '-failover-abort-not-elected',
  'no-good-replica': '-failover-abort-no-good-slave',
  'promotion-failed': '-failover-abort-slave-timeout',
} as const;

/** For a failover with ACCEPT-LOSS. */
export const ACCEPTED_LOSS = 'acknowledged writes may be lost';

/**
 * @param epoch the current epoch, for `+new-epoch`
 * @param localMs local time in milliseconds, for `delayed`
 */
export function renderEvent(event: Occurrence, epoch: bigint, localMs: number): Rendering {
  switch (event.kind) {
    case 'suspected':
      return warning('+sdown', nameOf(event));
    case 'cleared':
      return warning('-sdown', nameOf(event));
    case 'confirmed':
      return warning('+odown', `${nameOf(event)} #quorum ${event.agreeing}/${event.quorum}`);
    case 'lapsed':
      return warning('-odown', nameOf(event));
    case 'found-dead':
      return warning('+down-when-refused', nameOf(event));
    case 'chain-stopped':
      return warning('-down-when-refused', `${nameOf(event)} #${describeChain(event.failovers)}`);
    case 'master-refused':
      return warning('+empty-master', nameOf(event));
    case 'node-forgotten':
      return notice('-slave', nameOf(event));
    case 'epoch-advanced':
      return warning('+new-epoch', String(epoch));
    case 'held-back':
      return warning('-failover-refused', `${nameOf(event)} #${describeHold(event.reason)}`);
    case 'delayed':
      return line(
        `Next failover delay: I will not start a failover before ${calendarTime(localMs + event.forMs)}`,
      );
    case 'attempt-started':
      return warning('+try-failover', `${nameOf(event)}${event.acceptsLoss ? ` #${ACCEPTED_LOSS}` : ''}`);
    case 'vote-cast':
      return warning('+vote-for-leader', `${event.candidate} ${event.votedEpoch}`);
    case 'vote-received':
      return line(`${event.voter} voted for ${event.candidate} ${event.votedEpoch}`);
    case 'elected':
      return warning('+elected-leader', nameOf(event));
    case 'stage-entered': {
      const ofMaster = event.stage === 'selecting' || event.stage === 'reconfiguring';
      const payload =
        ofMaster || event.peer === null
          ? nameOf({ master: event.master })
          : fullName(event.peer, event.master);
      return { level: ofMaster ? 'warning' : 'notice', channel: STAGE_CHANNELS[event.stage], payload };
    }
    case 'replica-chosen':
      return warning('+selected-slave', nameOf(event));
    case 'choice-refused':
      return line(`${event.peer.name} must not become master, choosing again: ${event.text}`);
    case 'promoted':
      return warning('+promoted-slave', nameOf(event));
    case 'reconfiguration':
      return notice(RECONFIGURATION_CHANNELS[event.stage], nameOf(event));
    case 'ended':
      return warning(event.timedOut ? '+failover-end-for-timeout' : '+failover-end', nameOf(event));
    case 'aborted':
      return warning(ABORT_CHANNELS[event.reason.cause], `${nameOf(event)} #${describeAbort(event.reason)}`);
    case 'switched': {
      const { master, to } = event;
      return warning('+switch-master', `${master.name} ${master.host} ${master.port} ${to.host} ${to.port}`);
    }
    case 'configuration-adopted':
      return warning('+config-update-from', nameOf(event));
    case 'monitoring':
      return warning('+monitor', `${nameOf(event)} quorum ${event.quorum}`);
    case 'monitoring-ended':
      return warning('-monitor', nameOf(event));
    case 'setting-changed':
      return warning('+set', [nameOf(event), ...event.args].join(' '));
    case 'master-reset':
      return warning('+reset-master', nameOf(event));
    case 'replica-found':
      return notice('+slave', nameOf(event));
    case 'sentinel-found':
      return notice('+sentinel', nameOf(event));
    case 'sentinel-moved':
      return notice(
        '+sentinel-address-switch',
        `${nameOf(event)} ip ${event.host} port ${event.port} for ${event.runId}`,
      );
    case 'sentinel-replaced':
      return notice('+sentinel-invalid-addr', nameOf(event));
    case 'sentinel-address-shared':
      return notice(
        '+sentinel-address-update',
        `${nameOf(event)} ${event.count} additional matching instances`,
      );
    case 'forgotten':
      return notice(event.peer.role === 'sentinel' ? '-sentinel' : '-slave', nameOf(event));
    case 'rebooted':
      return notice('+reboot', nameOf(event));
    case 'role-reported':
      return {
        level: 'verbose',
        channel: event.expected ? '+role-change' : '-role-change',
        payload: `${nameOf(event)} new reported role is ${event.role}`,
      };
    case 'corrected':
      return notice(`+${event.how}`, nameOf(event));
    case 'tilt':
      return event.entered ? warning('+tilt', '#tilt mode entered') : warning('-tilt', '#tilt mode exited');
    case 'script-failed':
      return warning('-script-error', `${event.path} ${event.signal} ${event.exitCode}`);
    case 'script-timed-out':
      return warning('-script-timeout', `${event.path} ${event.pid}`);
    case 'script-started':
      return { level: 'debug', channel: '+script-child', payload: String(event.pid) };
    case 'script-ended':
      return {
        level: 'debug',
        channel: '-script-child',
        payload: `${event.pid} ${event.exitCode} ${event.signal}`,
      };
  }
}

/** The master whose notification script runs for the event; null without one. */
export function masterOf(event: Occurrence): string | null {
  return 'master' in event ? event.master.name : null;
}

type WithoutEpoch<Event> = Event extends unknown ? (Epoch extends Event[keyof Event] ? never : Event) : never;

/** The part of this sentinel's persistent state that an event's message discloses, and that must be on disk first. */
export function disclosureOf(event: Occurrence, currentEpoch: Epoch): Disclosure {
  switch (event.kind) {
    case 'epoch-advanced':
      return { epoch: currentEpoch };
    case 'vote-cast':
      return { vote: { master: event.master.name, epoch: event.votedEpoch } };
    case 'elected':
      return { vote: { master: event.master.name, epoch: event.electedEpoch } };
    case 'vote-received':
      // The voter has this vote on its disk.
      return NO_DISCLOSURE;
    case 'switched':
      // The leader of the failover has this configuration on its disk. Clients must not wait for other disks.
      return NO_DISCLOSURE;
    default:
      // A new kind of event with an epoch does not compile before it has a case of its own.
      event satisfies WithoutEpoch<Occurrence>;
      return NO_DISCLOSURE;
  }
}

export function describeHold(reason: HoldReason): string {
  switch (reason.cause) {
    case 'no-quorum': {
      const unreachable =
        reason.unreachable === 0 ? '' : `, ${reason.unreachable} known sentinels unreachable`;
      return `no quorum: ${reason.agreeing} of ${reason.quorum} needed sentinels agree that the master is down${unreachable}`;
    }
    case 'no-majority':
      return `no majority: ${reason.reachable} of ${reason.known} known sentinels reachable, ${reason.needed} needed to authorize a failover`;
    case 'no-good-replica':
      return describeRefusals(reason.refusals);
    case 'epochs-exhausted':
      return 'no epoch is left after 9223372036854775807';
    case 'own-candidacy':
      return reason.why;
  }
}

export function describeAbort(reason: AbortReason): string {
  switch (reason.cause) {
    case 'not-elected': {
      const tally = `${reason.votes} of ${reason.needed} needed votes`;
      switch (reason.why) {
        case 'split':
          return `${tally}: no candidate can win this election`;
        case 'rival':
          return `${tally}: another sentinel leads`;
        case 'timeout':
          return `${tally} in time`;
        case 'superseded':
          return 'a newer election was begun by another sentinel';
        case 'not-recorded':
          return 'this sentinel could not save its own vote on disk';
      }
      return tally;
    }
    case 'no-good-replica':
      return describeRefusals(reason.refusals);
    case 'promotion-failed':
      return reason.text;
  }
}

export function describeRefusals(refusals: readonly NamedRefusal[]): string {
  if (refusals.length === 0) return 'no replica is known';
  return refusals.map(({ replica, refusal }) => `${replica} ${describeRefusal(refusal)}`).join('; ');
}

function warning(channel: string, payload: string): Rendering {
  return { level: 'warning', channel, payload };
}

function notice(channel: string, payload: string): Rendering {
  return { level: 'notice', channel, payload };
}

function line(payload: string): Rendering {
  return { level: 'notice', channel: null, payload };
}

/** The part of a payload that names the instance. */
function nameOf({ master, peer }: { readonly master: PeerReference; readonly peer?: PeerReference }): string {
  return peer === undefined ? oneName(master) : fullName(peer, master);
}

function fullName(peer: PeerReference, master: PeerReference): string {
  if (peer.role === 'master') return oneName(peer);
  return `${oneName(peer)} @ ${master.name} ${master.host} ${master.port}`;
}

function oneName({ role, name, host, port }: PeerReference): string {
  return `${role === 'replica' ? 'slave' : role} ${name} ${host} ${port}`;
}

/** A local time in the format of C's ctime, without the line end. */
function calendarTime(localMs: number): string {
  const [weekday, day, month, year, time] = new Date(localMs).toUTCString().split(' ');
  return `${weekday.slice(0, 3)} ${month} ${day.replace(/^0/, ' ')} ${time} ${year}`;
}
