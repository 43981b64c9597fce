/** Presents the group in Sentinel's terms: instances with their flags, and an event for each change. It makes no decisions. */
import { formatAddress, sameAddress, type HostAndPort } from '../../client/address.js';
import { toEpoch } from '../../failover/epoch.js';
import { toNodeId, type PeerReference } from '../../failover/node-ids.js';
import type { Clock, Timer, Timers } from '../../base/platform/platform.js';
import type { MasterSettings } from '../../sentinel/configuration/master-settings.js';
import type { SentinelEventPublisher } from '../../sentinel/event-publisher.js';
import type { GroupView } from '../decisions/group-view.js';
import { addressOf, dataMembers, type MemberName } from '../model/member-list.js';
import type { Announcement, ServerView } from '../model/status-report.js';
import type { ComponentKind } from '../model/settings.js';
import { MASTER_NAME } from '../../base/resp/well-known-names.js';
import type { ShardView } from '../decisions/shard-view.js';
import type { ExternalReplica } from './external-replica.js';
import type { ExternalReplicas } from './external-replicas.js';
import { FailoverEvents } from './failover-events.js';

/**
 * The maximum delay of `+switch-master`. The leader among sentinels publishes it after `+failover-end`, but a slow replica must not keep
 * subscribers waiting for longer.
 */
const MAX_SWITCH_DELAY_MS = 100;

/** The latest vote of the member's server or witness. */
export interface Vote {
  readonly term: number;
  readonly candidate: MemberName | null;
}

export interface SentinelInstance {
  readonly address: HostAndPort;
  readonly kind: ComponentKind;
  id: string;
  /** The last view of a server. It is kept while the server is unreachable. */
  view: ServerView | null;
  roleSinceMs: number;
  /** The time of the instance's last response. */
  heardAtMs: number;
  silentSinceMs: number | null;
  downSinceMs: number | null;
  unlinkedSinceMs: number | null;
}

/** The server of a member, or its port for Sentinel clients. */
export interface MemberInstance extends SentinelInstance {
  readonly name: MemberName;
}

interface SentinelModelDependencies {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly refusesWhenCutOff: boolean;
  readonly settings: MasterSettings;
  readonly events: SentinelEventPublisher;
  readonly external: ExternalReplicas;
  readonly lastResponseAtMs: (name: MemberName) => number | null;
  readonly idOf: (name: MemberName) => string;
}

export class SentinelModel {
  readonly servers = new Map<MemberName, MemberInstance>();
  readonly sentinels = new Map<MemberName, MemberInstance>();
  master: MemberInstance;
  /** Since when the master has been objectively down (`o_down`), because a majority has lost it. */
  objectivelyDownSinceMs: number | null = null;
  /** The epoch of the latest election, which may have no winner yet. */
  currentEpoch: number;
  private readonly external = new Map<ExternalReplica, SentinelInstance>();
  private votedTerm = 0;
  private hasKnownMaster = false;
  private failover: FailoverEvents | null = null;
  private pendingSwitch: { readonly publish: () => void; readonly timer: Timer } | null = null;

  constructor(
    private readonly dependencies: SentinelModelDependencies,
    public groupView: GroupView,
    public announcement: Announcement,
  ) {
    this.master = this.instanceOf(announcement.master, 'server');
    this.currentEpoch = announcement.epoch;
  }

  get settings(): MasterSettings {
    return this.dependencies.settings;
  }

  get shard(): ShardView {
    return this.groupView.shards[0];
  }

  get replicas(): MemberInstance[] {
    return [...this.servers.values()].filter((each) => each !== this.master);
  }

  /** The members' replicas, plus the replicas that belong to no member. */
  get allReplicas(): SentinelInstance[] {
    return [...this.replicas, ...this.external.values()];
  }

  get reference(): PeerReference {
    return this.referenceOf(this.master);
  }

  /**
   * With `--refuse-when-cut-off`: whether this member knows no working master, while the members that it cannot reach may have elected one.
   */
  get isCutOff(): boolean {
    const { groupView, shard } = this;
    if (!this.dependencies.refusesWhenCutOff || groupView.hasMajority || groupView.list.names.length <= 2)
      return false;
    const { name } = this.master;
    return groupView.reportOf(name) === undefined
      ? groupView.hasProbedAll && shard.isDown
      : !shard.isInSync(name);
  }

  ageOf(sinceMs: number | null): number {
    return sinceMs === null ? 0 : Math.round(this.nowMs - sinceMs);
  }

  referenceOf(instance: SentinelInstance): PeerReference {
    const { address } = instance;
    if (instance === this.master) return { role: 'master', name: MASTER_NAME, ...address };
    if (instance.kind === 'sentinel') return { role: 'sentinel', name: instance.id, ...address };
    return { role: 'replica', name: formatAddress(address), ...address };
  }

  update(groupView: GroupView, announcement: Announcement, vote: Vote): void {
    const { localMember, list, others } = (this.groupView = groupView);
    const former = this.announcement;
    this.announcement = announcement;
    if (announcement.master !== former.master) this.publishVote(vote, former);
    this.advanceEpoch(announcement.epoch);
    if (announcement.master !== former.master) this.switchMaster();
    const dataServers = others.map(({ name }) => name).filter((name) => this.shard.viewOf(name) !== null);
    this.keepOnly('server', [announcement.master, ...dataMembers(list), ...dataServers]);
    this.keepOnly(
      'sentinel',
      [...list.names, ...others.map(({ name }) => name)].filter((name) => name !== localMember.name),
    );
    for (const server of this.servers.values()) this.updateServer(server);
    this.forgetWaitForFirstMaster();
    for (const sentinel of this.sentinels.values()) {
      const view = groupView.reportOf(sentinel.name)?.sentinel ?? null;
      if (view !== null) sentinel.id = this.dependencies.idOf(sentinel.name);
      this.updateReachability(sentinel, view !== null);
    }
    this.refreshResponseTimes();
    const agreeing =
      1 + others.filter(({ sentinel }) => sentinel?.servers.includes(announcement.master) === false).length;
    // A vote in a later term also implies `o_down`, because a candidate requests promises only when enough voters have lost the master.
    if (agreeing >= this.settings.quorum || vote.term > (announcement.term ?? Infinity))
      this.markObjectivelyDown();
    this.publishVote(vote, announcement);
    this.updateExternal();
    this.updateFailover();
  }

  onRepointed(replica: ExternalReplica): void {
    const instance = this.external.get(replica);
    if (instance === undefined) return;
    if (this.failover !== null) this.failover.advance(this.referenceOf(instance), 'sent');
    else
      this.dependencies.events.publish({
        kind: 'corrected',
        how: 'fix-slave-config',
        ...this.eventSubject(instance),
      });
  }

  /** Publishes a delayed `+switch-master` now. */
  publishSwitch(): void {
    const { pendingSwitch } = this;
    this.pendingSwitch = null;
    pendingSwitch?.timer.cancel();
    pendingSwitch?.publish();
  }

  /** Also called before each description, because an unchanged response triggers no update. */
  refreshResponseTimes(): void {
    for (const instance of [...this.servers.values(), ...this.sentinels.values()])
      if (instance.silentSinceMs === null)
        instance.heardAtMs = this.dependencies.lastResponseAtMs(instance.name) ?? this.nowMs;
    for (const [{ heardAtMs }, instance] of this.external) instance.heardAtMs = heardAtMs;
  }

  private get nowMs(): number {
    return this.dependencies.clock.monotonicMs();
  }

  private instanceOf(name: MemberName, kind: ComponentKind): MemberInstance {
    const instances = kind === 'server' ? this.servers : this.sentinels;
    return instances.getOrInsertComputed(name, () => ({
      name,
      ...this.newInstance(addressOf(name, kind), kind, kind === 'server' ? '' : this.dependencies.idOf(name)),
    }));
  }

  private newInstance(address: HostAndPort, kind: ComponentKind, id: string): SentinelInstance {
    return {
      kind,
      address,
      id,
      view: null,
      roleSinceMs: this.nowMs,
      heardAtMs: this.nowMs,
      silentSinceMs: null,
      downSinceMs: null,
      unlinkedSinceMs: null,
    };
  }

  private keepOnly(kind: ComponentKind, names: readonly MemberName[]): void {
    const { events } = this.dependencies;
    const instances = kind === 'server' ? this.servers : this.sentinels;
    const found = kind === 'server' ? 'replica-found' : 'sentinel-found';
    for (const name of names)
      if (!instances.has(name))
        events.publish({ kind: found, ...this.eventSubject(this.instanceOf(name, kind)) });
    for (const [name, instance] of instances) {
      if (names.includes(name)) continue;
      instances.delete(name);
      events.publish({ kind: 'forgotten', ...this.eventSubject(instance) });
    }
  }

  private eventSubject(instance: SentinelInstance): { master: PeerReference; peer: PeerReference } {
    return { master: this.reference, peer: this.referenceOf(instance) };
  }

  private updateServer(instance: MemberInstance): void {
    const { groupView, shard, dependencies } = this;
    const view = shard.viewOf(instance.name);
    if (view !== null) this.applyView(instance, view);
    const own = shard.viewOf(groupView.localMember.name);
    const loss = own?.master === instance.name ? own.lostMaster : undefined;
    if (loss === undefined) {
      const isFollowed = shard.servers.some(({ name }) => shard.masterFollowedBy(name) === instance.name);
      // The report of a dead master may outlast the election of its successor.
      const isOutdated =
        instance.downSinceMs !== null &&
        view?.isLeading === true &&
        own !== view &&
        (instance !== this.master || (own !== null && own.master !== instance.name));
      return this.updateReachability(instance, (view !== null || isFollowed) && !isOutdated);
    }
    if (instance.downSinceMs !== null) return;
    const limitMs = Math.min(
      this.settings.downAfterMs,
      (own?.isMasterMachineSilent && shard.serverOf(groupView.localMember.name)?.silenceLimitMs) || Infinity,
    );
    if (loss === 'silent') instance.silentSinceMs = this.nowMs - limitMs;
    else if (instance === this.master)
      dependencies.events.publishFailover({ kind: 'found-dead', master: this.reference });
    instance.silentSinceMs ??= this.nowMs;
    this.markSubjectivelyDown(instance);
  }

  /** A master that starts later than this member was suspected, but this member has not seen it fail, so that is no outage in the history. */
  private forgetWaitForFirstMaster(): void {
    if (this.hasKnownMaster || this.master.view === null || this.master.downSinceMs !== null) return;
    this.hasKnownMaster = true;
    this.dependencies.events.history.clear();
  }

  private updateExternal(): void {
    const { events, external } = this.dependencies;
    const replicas = external.all.filter(({ hasBeenProbed }) => hasBeenProbed);
    for (const [replica, instance] of this.external) {
      if (replicas.includes(replica)) continue;
      this.external.delete(replica);
      events.publish({ kind: 'forgotten', ...this.eventSubject(instance) });
    }
    for (const replica of replicas) {
      const instance = this.external.get(replica) ?? this.newInstance(replica.address, 'server', '');
      if (!this.external.has(replica))
        events.publish({ kind: 'replica-found', ...this.eventSubject(instance) });
      this.external.set(replica, instance);
      if (replica.view !== null) this.applyView(instance, replica.view);
      else instance.unlinkedSinceMs ??= this.nowMs;
      if (replica.info === null) instance.silentSinceMs ??= replica.heardAtMs;
      this.updateReachability(instance, replica.info !== null);
    }
  }

  private applyView(instance: SentinelInstance, view: ServerView): void {
    const { events } = this.dependencies;
    const { view: former, id } = instance;
    const isMaster = view.master === null;
    instance.view = view;
    instance.id = view.runId ?? '';
    instance.unlinkedSinceMs =
      isMaster || view.isLinkUp === true ? null : (instance.unlinkedSinceMs ?? this.nowMs);
    if (id !== '' && id !== instance.id) events.publish({ kind: 'rebooted', ...this.eventSubject(instance) });
    if (former === null || (former.master === null) === isMaster) return;
    instance.roleSinceMs = this.nowMs;
    const expected = isMaster === (instance === this.master);
    events.publish({
      kind: 'role-reported',
      role: isMaster ? 'master' : 'slave',
      expected,
      ...this.eventSubject(instance),
    });
  }

  private updateReachability(instance: SentinelInstance, isReachable: boolean): void {
    const { events } = this.dependencies;
    instance.silentSinceMs = isReachable ? null : (instance.silentSinceMs ?? this.nowMs);
    if (instance.downSinceMs === null) {
      if (this.ageOf(instance.silentSinceMs) >= this.settings.downAfterMs)
        this.markSubjectivelyDown(instance);
    } else if (isReachable) {
      instance.downSinceMs = null;
      events.publishFailover({ kind: 'cleared', ...this.eventSubject(instance) });
      if (instance !== this.master || this.objectivelyDownSinceMs === null) return;
      this.objectivelyDownSinceMs = null;
      events.publishFailover({ kind: 'lapsed', master: this.reference });
    }
  }

  private markSubjectivelyDown(instance: SentinelInstance): void {
    instance.downSinceMs = this.nowMs;
    const silentMs = this.ageOf(instance.silentSinceMs);
    this.dependencies.events.publishFailover({ kind: 'suspected', silentMs, ...this.eventSubject(instance) });
  }

  private markObjectivelyDown(): void {
    if (this.master.downSinceMs === null || this.objectivelyDownSinceMs !== null) return;
    const { quorum } = this.settings;
    this.objectivelyDownSinceMs = this.nowMs;
    this.dependencies.events.publishFailover({
      kind: 'confirmed',
      master: this.reference,
      agreeing: quorum,
      quorum,
    });
  }

  private advanceEpoch(epoch: number): void {
    if (epoch <= this.currentEpoch) return;
    this.currentEpoch = epoch;
    this.dependencies.events.publishFailover({ kind: 'epoch-advanced' });
  }

  /**
   * Publishes this member's vote for another member to replace the announced master. A candidate publishes its vote for itself when it
   * wins.
   */
  private publishVote(
    { term, candidate }: Vote,
    { master, epoch, term: masterTerm = Infinity }: Announcement,
  ): void {
    if (term <= masterTerm || term === this.votedTerm) return;
    if (candidate === null || candidate === master || candidate === this.groupView.localMember.name) return;
    const votedEpoch = epoch + term - masterTerm;
    this.votedTerm = term;
    this.markObjectivelyDown();
    this.advanceEpoch(votedEpoch);
    this.dependencies.events.publishFailover({
      kind: 'vote-cast',
      master: this.reference,
      candidate: toNodeId(this.dependencies.idOf(candidate)),
      votedEpoch: toEpoch(votedEpoch),
    });
  }

  private switchMaster(): void {
    const { events, timers, idOf } = this.dependencies;
    this.publishSwitch();
    this.hasKnownMaster = true;
    const former = this.master;
    const successor = this.instanceOf(this.announcement.master, 'server');
    const { master, peer } = this.eventSubject(successor);
    const epoch = toEpoch(this.announcement.epoch);
    const isWinner = successor.name === this.groupView.localMember.name;
    this.failover = isWinner ? new FailoverEvents(events, master, this.nowMs) : null;
    if (this.failover !== null) {
      this.markObjectivelyDown();
      this.failover.publishPromotion(peer, toNodeId(idOf(successor.name)), epoch);
    } else {
      events.publishFailover({
        kind: 'configuration-adopted',
        ...this.eventSubject(this.instanceOf(successor.name, 'sentinel')),
      });
    }
    // The promotion and the announcement may arrive in one report.
    if (successor.view?.master !== null)
      events.publish({ kind: 'role-reported', role: 'master', expected: false, master, peer });
    this.master = successor;
    this.objectivelyDownSinceMs = successor.downSinceMs = successor.silentSinceMs = null;
    const publish = (): void => {
      events.publishFailover({ kind: 'switched', master, to: peer, configEpoch: epoch });
      for (const replica of this.allReplicas)
        events.publish({ kind: 'replica-found', ...this.eventSubject(replica) });
      if (former.downSinceMs !== null) this.markSubjectivelyDown(former);
    };
    if (isWinner)
      this.pendingSwitch = {
        publish,
        timer: timers.after(MAX_SWITCH_DELAY_MS, () => this.publishSwitch()),
      };
    else publish();
  }

  private updateFailover(): void {
    const { failover } = this;
    if (failover === null) return;
    const replicas = this.allReplicas
      .filter(
        ({ address, silentSinceMs }) => silentSinceMs === null && !sameAddress(address, failover.master),
      )
      .map((replica) => ({
        peer: this.referenceOf(replica),
        followsWinner: replica.view?.master === this.master.name,
        isLinkUp: replica.unlinkedSinceMs === null,
      }));
    if (!failover.update(replicas, this.ageOf(failover.startedAtMs) > this.settings.failoverTimeoutMs))
      return;
    this.failover = null;
    this.publishSwitch();
  }
}
