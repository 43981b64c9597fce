/** The group in the terms of Sentinel: instances with their flags, and an event for each change. It only shows, and decides nothing. */
import { formatAddress, type HostAndPort } from '../../client/address.js';
import { toEpoch } from '../../failover/epoch.js';
import type { PeerReference } from '../../failover/identity.js';
import type { Clock } from '../../platform/platform.js';
import type { MasterSettings } from '../../sentinel/configuration/master-settings.js';
import type { SentinelEventPublisher } from '../../sentinel/event-publisher.js';
import type { Outlook } from '../decisions/outlook.js';
import { addressOf, dataMembers, type MemberName } from '../model/member-list.js';
import type { Announcement, ServerView } from '../model/report.js';
import type { PartKind } from '../model/settings.js';
import { MASTER_NAME } from '../parts/configuration.js';

export interface ShownInstance {
  readonly address: HostAndPort;
  readonly kind: PartKind;
  id: string;
  /** The last view of a server, which stays while it is away. */
  view: ServerView | null;
  roleSinceMs: number;
  /** The time of the last answer. */
  heardAtMs: number;
  silentSinceMs: number | null;
  downSinceMs: number | null;
  unlinkedSinceMs: number | null;
}

/** The server of a member, or its port for Sentinel clients. */
export interface Instance extends ShownInstance {
  readonly name: MemberName;
}

interface ShownGroupParts {
  readonly clock: Clock;
  readonly settings: MasterSettings;
  readonly events: SentinelEventPublisher;
  readonly outside: { readonly shown: readonly ShownInstance[] };
  readonly answeredAtMs: (name: MemberName) => number | null;
  readonly idOf: (name: MemberName) => string;
}

export class ShownGroup {
  readonly servers = new Map<MemberName, Instance>();
  readonly sentinels = new Map<MemberName, Instance>();
  master: Instance;
  /** Since when most members have lost the master. */
  confirmedSinceMs: number | null = null;

  constructor(
    private readonly parts: ShownGroupParts,
    public outlook: Outlook,
    public announcement: Announcement,
  ) {
    this.master = this.instanceOf(announcement.master, 'server');
  }

  get settings(): MasterSettings {
    return this.parts.settings;
  }

  get replicas(): Instance[] {
    return [...this.servers.values()].filter((each) => each !== this.master);
  }

  /** These also include the replicas that belong to no member. */
  get allReplicas(): ShownInstance[] {
    return [...this.replicas, ...this.parts.outside.shown];
  }

  get reference(): PeerReference {
    return this.referenceOf(this.master);
  }

  ageOf(sinceMs: number | null): number {
    return sinceMs === null ? 0 : Math.round(this.nowMs - sinceMs);
  }

  referenceOf(instance: ShownInstance): PeerReference {
    const { address } = instance;
    if (instance === this.master) return { role: 'master', name: MASTER_NAME, ...address };
    if (instance.kind === 'sentinel') return { role: 'sentinel', name: instance.id, ...address };
    return { role: 'replica', name: formatAddress(address), ...address };
  }

  /** @param promisedTerm the latest term for which the member's own server has voted */
  update(outlook: Outlook, announcement: Announcement, promisedTerm: number): void {
    const { own, list, others } = (this.outlook = outlook);
    const former = this.announcement;
    this.announcement = announcement;
    if (announcement.epoch !== former.epoch) this.parts.events.publishFailover({ kind: 'epoch-advanced' });
    if (announcement.master !== former.master) this.switchMaster();
    const copies = others.filter(({ server }) => server !== null).map(({ name }) => name);
    this.keepOnly('server', [announcement.master, ...dataMembers(list), ...copies]);
    this.keepOnly(
      'sentinel',
      [...list.names, ...others.map(({ name }) => name)].filter((name) => name !== own.name),
    );
    for (const server of this.servers.values()) this.updateServer(server);
    for (const sentinel of this.sentinels.values()) {
      const view = outlook.reportOf(sentinel.name)?.sentinel ?? null;
      if (view !== null) sentinel.id = this.parts.idOf(sentinel.name);
      this.judge(sentinel, view !== null);
    }
    this.noteAnswers();
    const agreeing =
      1 + others.filter(({ sentinel }) => sentinel?.servers.includes(announcement.master) === false).length;
    // A candidate asks for promises only when enough voters have lost the master.
    if (agreeing >= this.settings.quorum || promisedTerm > (announcement.term ?? Infinity)) this.confirm();
  }

  /** An answer without news causes no update, so a description calls this too. */
  noteAnswers(): void {
    for (const instance of [...this.servers.values(), ...this.sentinels.values()])
      if (instance.silentSinceMs === null)
        instance.heardAtMs = this.parts.answeredAtMs(instance.name) ?? this.nowMs;
  }

  private get nowMs(): number {
    return this.parts.clock.monotonicMs();
  }

  private instanceOf(name: MemberName, kind: PartKind): Instance {
    const instances = kind === 'server' ? this.servers : this.sentinels;
    const instance = instances.get(name) ?? {
      name,
      kind,
      address: addressOf(name, kind),
      id: kind === 'server' ? '' : this.parts.idOf(name),
      view: null,
      roleSinceMs: this.nowMs,
      heardAtMs: this.nowMs,
      silentSinceMs: null,
      downSinceMs: null,
      unlinkedSinceMs: null,
    };
    instances.set(name, instance);
    return instance;
  }

  private keepOnly(kind: PartKind, names: readonly MemberName[]): void {
    const { events } = this.parts;
    const instances = kind === 'server' ? this.servers : this.sentinels;
    const found = kind === 'server' ? 'replica-found' : 'sentinel-found';
    for (const name of names)
      if (!instances.has(name)) events.publish({ kind: found, ...this.about(this.instanceOf(name, kind)) });
    for (const [name, instance] of instances) {
      if (names.includes(name)) continue;
      instances.delete(name);
      events.publish({ kind: 'forgotten', ...this.about(instance) });
    }
  }

  private about(instance: Instance): { master: PeerReference; peer: PeerReference } {
    return { master: this.reference, peer: this.referenceOf(instance) };
  }

  private updateServer(instance: Instance): void {
    const { outlook, parts } = this;
    const view = outlook.reportOf(instance.name)?.server ?? null;
    if (view !== null) this.takeView(instance, view);
    const own = outlook.own.server;
    const loss = own?.master === instance.name ? own.lostMaster : undefined;
    if (loss === undefined) {
      const isFollowed = outlook.all.some(({ server }) => server?.master === instance.name && server.counts);
      // The report of a dead master may outlast the election of its successor.
      const isOutdated =
        instance.downSinceMs !== null &&
        view?.isLeading === true &&
        own !== view &&
        (instance !== this.master || (own !== null && own.master !== instance.name));
      return this.judge(instance, (view !== null || isFollowed) && !isOutdated);
    }
    if (instance.downSinceMs !== null) return;
    const limitMs = Math.min(
      this.settings.downAfterMs,
      (own?.isMasterMachineSilent && outlook.own.silenceLimitMs) || Infinity,
    );
    if (loss === 'silent') instance.silentSinceMs = this.nowMs - limitMs;
    else if (instance === this.master)
      parts.events.publishFailover({ kind: 'found-dead', master: this.reference });
    instance.silentSinceMs ??= this.nowMs;
    this.suspect(instance);
  }

  private takeView(instance: Instance, view: ServerView): void {
    const { events } = this.parts;
    const { view: former, id } = instance;
    const isMaster = view.master === null;
    instance.view = view;
    instance.id = view.runId ?? '';
    instance.unlinkedSinceMs = isMaster || isLinkUp(view) ? null : (instance.unlinkedSinceMs ?? this.nowMs);
    if (id !== '' && id !== instance.id) events.publish({ kind: 'rebooted', ...this.about(instance) });
    if (former === null || (former.master === null) === isMaster) return;
    instance.roleSinceMs = this.nowMs;
    const expected = isMaster === (instance === this.master);
    events.publish({
      kind: 'role-reported',
      role: isMaster ? 'master' : 'slave',
      expected,
      ...this.about(instance),
    });
  }

  private judge(instance: Instance, answers: boolean): void {
    const { events } = this.parts;
    instance.silentSinceMs = answers ? null : (instance.silentSinceMs ?? this.nowMs);
    if (instance.downSinceMs === null) {
      if (this.ageOf(instance.silentSinceMs) >= this.settings.downAfterMs) this.suspect(instance);
    } else if (answers) {
      instance.downSinceMs = null;
      events.publishFailover({ kind: 'cleared', ...this.about(instance) });
      if (instance !== this.master || this.confirmedSinceMs === null) return;
      this.confirmedSinceMs = null;
      events.publishFailover({ kind: 'lapsed', master: this.reference });
    }
  }

  private suspect(instance: Instance): void {
    instance.downSinceMs = this.nowMs;
    const silentMs = this.ageOf(instance.silentSinceMs);
    this.parts.events.publishFailover({ kind: 'suspected', silentMs, ...this.about(instance) });
  }

  private confirm(): void {
    if (this.master.downSinceMs === null || this.confirmedSinceMs !== null) return;
    const { quorum } = this.settings;
    this.confirmedSinceMs = this.nowMs;
    this.parts.events.publishFailover({
      kind: 'confirmed',
      master: this.reference,
      agreeing: quorum,
      quorum,
    });
  }

  /** The winner's member tells the steps that the leading sentinel would. */
  private switchMaster(): void {
    const { events } = this.parts;
    const successor = this.instanceOf(this.announcement.master, 'server');
    const { master, peer } = this.about(successor);
    const epoch = toEpoch(this.announcement.epoch);
    if (successor.name === this.outlook.own.name) {
      this.confirm();
      events.publishFailover({ kind: 'attempt-started', master });
      events.publishFailover({ kind: 'elected', master, electedEpoch: epoch, forced: false });
      events.publishFailover({ kind: 'replica-chosen', master, peer });
      events.publishFailover({ kind: 'promoted', master, peer });
      events.publishFailover({ kind: 'ended', master, timedOut: false });
    } else {
      events.publishFailover({
        kind: 'configuration-adopted',
        ...this.about(this.instanceOf(successor.name, 'sentinel')),
      });
    }
    events.publishFailover({ kind: 'switched', master, to: peer, configEpoch: epoch });
    const former = this.master;
    this.master = successor;
    this.confirmedSinceMs = successor.downSinceMs = successor.silentSinceMs = null;
    for (const replica of this.replicas) events.publish({ kind: 'replica-found', ...this.about(replica) });
    if (former.downSinceMs !== null) this.suspect(former);
  }
}

/** Members of 0.3.0 tell only whether their copy counts. */
export function isLinkUp(view: ServerView): boolean {
  return view.isLinkUp ?? view.counts;
}
