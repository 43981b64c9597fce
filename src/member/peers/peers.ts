/** Asks the other members for their reports when either side has changed, and for a sign of life between the changes. */
import type { ClientPlatform } from '../../client/connection.js';
import { reasonOf } from '../../client/errors.js';
import { KeptConnection } from '../../client/kept-connection.js';
import { ReplyError } from '../../client/reply.js';
import { OLD_RELEASE } from '../../base/config/version.js';
import { isError } from '../../base/platform/is-error.js';
import type { Platform, Timer } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import type { Contact, Contacts, News } from '../model/contact.js';
import { addressOf, type MemberName } from '../model/member-list.js';
import type { Report } from '../model/report.js';
import { HEARTBEAT_MS, NEWS_MS, PEER_TIMEOUT_MS, RECONNECT_MS, ROUND_MS, URGENT_LOOK_MS } from '../times.js';
import { askMember, type PeerAnswer, type PeerRequest } from './protocol.js';

export interface PeersOwner {
  /** A member also asks its own name, to find a clone. While this run answers there, it asks less often. */
  readonly ownRunId?: string;
  request(receiver: MemberName): PeerRequest;
  /** Sees each answer of the right member first, and returns the one to keep. */
  take?(answer: PeerAnswer): PeerAnswer;
  /** Not called for an answer without news. */
  onChange(): void;
}

type PeersPlatform = ClientPlatform & Pick<Platform, 'clock'>;

export class Peers {
  private readonly links = new Map<MemberName, PeerLink>();
  private round = 0;

  constructor(
    private readonly platform: PeersPlatform,
    private readonly owner: PeersOwner,
  ) {}

  get contacts(): Contacts {
    return new Map([...this.links].map(([name, { contact }]) => [name, contact]));
  }

  /** The reports of the members that answer. */
  get reports(): Report[] {
    return [...this.links.values()].flatMap(({ contact }) =>
      contact.kind === 'answered' ? [contact.report] : [],
    );
  }

  /** The run that answers under this name; empty if none does. */
  runOf(name: MemberName): string {
    return runOf(this.links.get(name)?.contact);
  }

  /** The monotonic time of the last answer; null unless this member answers. */
  answeredAtMs(name: MemberName): number | null {
    const link = this.links.get(name);
    return link?.contact.kind === 'answered' ? link.answeredAtMs : null;
  }

  /** The time that the last answer took; null unless this member answers. */
  roundTripMs(name: MemberName): number | null {
    const link = this.links.get(name);
    return link?.contact.kind === 'answered' ? link.roundTripMs : null;
  }

  /** Asks exactly these members from now on. */
  watch(names: Iterable<MemberName>): void {
    const wanted = new Set(names);
    for (const [name, link] of this.links) {
      if (wanted.has(name)) continue;
      link.close();
      this.links.delete(name);
    }
    for (const name of wanted) {
      if (!this.links.has(name))
        this.links.set(name, new PeerLink(this.platform, name, this.owner, () => this.round));
    }
  }

  /** Each request tells the others that this member's report has changed. */
  askAll(): void {
    for (const link of this.links.values()) link.ask();
  }

  /** Asks all members again. A contact with the returned round or a later one tells of the time after this call. */
  beginRound(): number {
    this.round++;
    this.askAll();
    return this.round;
  }

  /** Asks all members again, and calls back when each has answered or failed, or has had a moment for that. */
  afterRound(callback: () => void): void {
    const round = this.beginRound();
    const look = (looksLeft: number): void => {
      if (looksLeft === 0 || [...this.links.values()].every(({ contact }) => contact.round >= round))
        callback();
      else this.platform.timers.after(URGENT_LOOK_MS, () => look(looksLeft - 1));
    };
    look(ROUND_MS / URGENT_LOOK_MS);
  }

  ask(name: MemberName): void {
    this.links.get(name)?.ask();
  }

  onVisit({ name, stamp }: NonNullable<PeerRequest['sender']>): void {
    const link = this.links.get(name);
    if (link !== undefined && link.seenStamp !== stamp) {
      link.seenStamp = stamp;
      link.ask();
    }
  }
}

function runOf(contact: Contact | undefined): string {
  return contact?.kind === 'answered' ? contact.report.runId : '';
}

/** Apart from the reports, which their stamps stand for. */
function isSameNews(a: Contact, b: Contact): boolean {
  if (a.round !== b.round || a.kind !== b.kind) return false;
  if (a.kind !== 'answered' || b.kind !== 'answered') return true;
  return a.secret === b.secret && a.grantsTurn === b.grantsTurn && b.keyring === undefined;
}

/** Has one request at a time, so an older report never replaces a newer one. */
class PeerLink {
  contact: Contact = { kind: 'untried', round: 0 };
  seenStamp = '';
  answeredAtMs: number | null = null;
  roundTripMs = 0;
  private askedAtMs = 0;
  private answeredStamp = '';
  private readonly connection: KeptConnection;
  private state: 'idle' | 'asking' | 'asking-again' | 'closed' = 'idle';
  private timer: Timer;

  constructor(
    private readonly platform: PeersPlatform,
    private readonly name: MemberName,
    private readonly owner: PeersOwner,
    private readonly round: () => number,
  ) {
    this.connection = new KeptConnection(platform, addressOf(name, 'peers'), {}, PEER_TIMEOUT_MS);
    this.timer = platform.timers.after(0, () => this.ask());
  }

  ask(): void {
    if (this.state === 'asking') this.state = 'asking-again';
    if (this.state !== 'idle') return;
    this.state = 'asking';
    this.timer.cancel();
    const round = this.round();
    this.askedAtMs = this.platform.clock.monotonicMs();
    askMember(
      this.connection.open(),
      this.owner.request(this.name),
      PEER_TIMEOUT_MS,
      (answer) => this.take(answer, round),
      this.contact.kind === 'answered' ? this.contact.report : undefined,
    );
  }

  close(): void {
    this.state = 'closed';
    this.timer.cancel();
    this.connection.close();
  }

  private take(answer: PeerAnswer | Error, round: number): void {
    if (this.state === 'closed') return;
    this.roundTripMs = this.platform.clock.monotonicMs() - this.askedAtMs;
    const { contact: before, answeredStamp } = this;
    // A new connection looks the name up again.
    if (isError(answer) || answer.report.name !== this.name) this.connection.close();
    if (!isError(answer)) this.seenStamp = this.answeredStamp = answer.stamp;
    const contact = (this.contact = { round, ...this.newsIn(answer) });
    if (contact.kind === 'answered') this.answeredAtMs = this.platform.clock.monotonicMs();
    const isNewRun = contact.kind === 'answered' && runOf(contact) !== runOf(before);
    const heartbeatMs = runOf(contact) === this.owner.ownRunId ? NEWS_MS : HEARTBEAT_MS;
    const delayMs =
      this.state === 'asking-again' || isNewRun ? 0 : contact.kind === 'absent' ? RECONNECT_MS : heartbeatMs;
    this.state = 'idle';
    this.timer = this.platform.timers.after(delayMs, () => this.ask());
    if (this.answeredStamp !== answeredStamp || !isSameNews(before, contact)) this.owner.onChange();
  }

  private newsIn(answer: PeerAnswer | Error): News {
    if (!isError(answer)) {
      const { report } = answer;
      // A name may be outdated, or a second name of a listed machine.
      if (report.name !== this.name)
        return { kind: 'absent', reason: `it leads to the member ${report.name}`, found: report };
      if (report.hasObserverUser !== true && this.owner.request(this.name).sender !== null)
        return { kind: 'old-release', reason: `it ${OLD_RELEASE}` };
      const { report: kept, secret, keyring, grantsTurn } = this.owner.take?.(answer) ?? answer;
      return { kind: 'answered', report: kept, secret, keyring, grantsTurn };
    }
    const code = answer instanceof ReplyError ? answer.code : '';
    if (code === 'WRONGPASS') return { kind: 'wrong-password', reason: 'it has another password' };
    if (code === 'REMOVED') return { kind: 'removed', reason: answer.message.replace(/^\w+ /, '') };
    if (code === 'OTHERGROUP') return { kind: 'other-group', reason: 'it belongs to another group' };
    return { kind: 'absent', reason: isSystemError(answer) ? systemErrorText(answer) : reasonOf(answer) };
  }
}
