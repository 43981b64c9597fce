/**
 * `--proxy-only`: a sidecar proxy for a group of which it is not a member. Its ports are open from the start, and commands wait until a
 * member has given it credentials. It subscribes to the routing of two members, or of all members while two are not enough. It stores only
 * the members' addresses and the id of the dataset that it serves.
 *
 * The sidecar switches to another dataset only with an operator's consent, because the members may have started without their volumes. It
 * tells them which one it has served, so that they withhold a new, empty group from their own clients too.
 */
import { maxOf } from '../base/platform/arrays.js';
import type { Credentials } from '../client/credentials.js';
import type { Timer } from '../base/platform/platform.js';
import { bytesFromText } from '../base/resp/ascii.js';
import type { Proxy } from '../proxy/proxy.js';
import type { ProxyLatencyCounts } from '../proxy/latencies.js';
import { shortId } from '../replication/dataset/identity.js';
import { Passwords } from './access/passwords.js';
import { KnownAddresses } from './addresses/known-addresses.js';
import { newestOf } from './decisions/master-announcement.js';
import { otherDatasetCondition, mayServe } from './decisions/empty-start-guard.js';
import { SidecarDatasetFile } from './directory/sidecar-dataset-file.js';
import { StatusConditionTimer } from './model/status-condition-timer.js';
import type { Contact, Contacts } from './model/peer-contact.js';
import { datasetIdOf, isWithheld } from './model/dataset-identity.js';
import type { ServeError } from './model/errors.js';
import { firstKeyring, isLater, type Keyring } from './model/keyring.js';
import { addressOf, type MemberName } from './model/member-list.js';
import { waiting, waitingFor, type MemberCondition } from './model/status-conditions.js';
import type { Report } from './model/status-report.js';
import type { Routing } from './model/proxy-routing.js';
import { ReconcileScheduler } from './model/reconcile-scheduler.js';
import type { SidecarSettings, ProxyMachine } from './model/settings.js';
import { InternalUsers, type ProxyLogins, type UserLogin } from './model/internal-users.js';
import { StatusConditionLog } from './status-condition-log.js';
import { clusterSeeds, createGroupProxy, listenErrorHandler, notifySlowServers } from './components/proxy.js';
import { latenciesOf } from './peers/proxy-latencies.js';
import { Peers } from './peers/peers.js';
import type { PeerRequest } from './peers/protocol.js';
import { FAILOVER_MARGIN_MS, HEARTBEAT_MS, ISOLATED_PROXY_MS, RESUBSCRIBE_DELAY_MS } from './timeouts.js';

/** A placeholder that no connection uses, because the proxy contacts no server before it has a keyring. */
const NO_KEYRING = { secret: '', other: null };
/** A sidecar subscribes to two members, so that one of them survives the failure that causes a failover. */
const SUBSCRIBED_MEMBERS = 2;
const NO_MASTER = 'The members have not named a master yet.';
const PASSWORD_REFUSED: MemberCondition = {
  kind: 'problem',
  text: 'The members refuse the password of this proxy.',
  detail:
    'Give it the current one. The members rotate their secret after they have retired a password, which locks this proxy out.',
};
const USER_REFUSED: MemberCondition = {
  kind: 'problem',
  text: 'The members refuse the login of this proxy.',
  detail: 'Its user is deleted or disabled, or has another password.',
};

/** @param refusal why a member has refused this proxy, if no member has accepted it */
type FirstResponsesCallback = (refusal: string | null) => void;

export class SidecarProxy {
  /** A proxy stays ready through a failover, because a load balancer would otherwise remove all proxies together. */
  isReady = false;
  isListening = false;
  /** Replaced when all members have been set up again as a new group. */
  proxy: Proxy;
  private users: InternalUsers;
  private keyring: Keyring | null = null;
  /** The id of the dataset that this sidecar serves; null until it has served one. */
  private datasetId: string | null;
  private readonly datasetFile: SidecarDatasetFile;
  /** Set while the members offer a dataset that this sidecar refuses to serve. */
  private refusal: MemberCondition | null = null;
  private readonly passwords: Passwords;
  private readonly conditions: StatusConditionLog;
  private readonly peers: Peers;
  private readonly addresses: KnownAddresses | null;
  private readonly schedule: ReconcileScheduler;
  private readonly conditionTimer: StatusConditionTimer<'too few' | 'no master'>;
  private readonly subscribers = new Set<() => void>();
  /** Streams of all members' full reports, open only while the dashboard needs them. */
  private readonly reportStreams: Peers;
  private wantsReports = false;
  /** The configured members, plus the members in their latest member lists. */
  private members: readonly MemberName[];
  private announcement: Routing['announcement'] = null;
  private slowServers: Routing['slowServers'] = [];
  private latencies: ProxyLatencyCounts | undefined;
  private reportedLatencyMs = -1;
  private readonly runId: string;
  private timer: Timer | null = null;
  private onFirstResponses: FirstResponsesCallback | null = null;
  private hasFailedToSave = false;
  private isStopping = false;

  /** @param self determines the client port */
  constructor(
    private readonly machine: ProxyMachine,
    private readonly settings: SidecarSettings,
    private readonly self: MemberName,
    private readonly onEnd: (error: ServeError | null) => void,
  ) {
    const { platform, network } = machine;
    const { directory } = settings;
    this.addresses =
      directory === undefined
        ? null
        : new KnownAddresses(platform, directory, null, (error) => this.onSaveFailure(error));
    this.datasetFile = new SidecarDatasetFile(platform.disk, directory, settings.list.names, (error) =>
      this.onSaveFailure(error),
    );
    this.datasetId = this.datasetFile.read();
    this.passwords = new Passwords(platform, settings, null);
    const schedule = (this.schedule = new ReconcileScheduler(platform, () => this.reconcile()));
    this.conditionTimer = new StatusConditionTimer(schedule);
    this.members = settings.list.names;
    this.conditions = new StatusConditionLog(schedule, machine.logOf('member'));
    this.runId = platform.random.hex(16);
    const peersPlatform = { clock: platform.clock, timers: platform.timers, network };
    const request = (wantsSecret: boolean, waits?: ProxyLatencyCounts): PeerRequest => {
      const { userLogin: user } = this;
      const login = user === undefined ? this.passwords.localLogin : { user, passwordTokens: [] };
      return { groupToken: null, sender: null, order: null, wantsSecret, waits, ...login };
    };
    const onChange = schedule.onEvent;
    this.peers = new Peers(peersPlatform, {
      topic: 'routing',
      request: (member) => ({ ...this.datasetClaimFor(member), ...request(true, this.latencies) }),
      onChange,
    });
    this.reportStreams = new Peers(peersPlatform, { request: () => request(false), onChange });
    this.users = this.createUsers();
    this.proxy = this.createProxy(settings.proxy);
  }

  get observerLogin(): Credentials | null {
    return this.keyring && this.users.loginOf('observer');
  }

  get otherReports(): Report[] {
    return this.reportStreams.reports;
  }

  /** Calls back after each reconciliation, until the returned function is called. */
  subscribe(subscriber: () => void): () => void {
    this.subscribers.add(subscriber);
    return () => void this.subscribers.delete(subscriber);
  }

  /** Keeps {@link otherReports} current until the returned function is called. */
  followReports(onFirstReports: () => void): () => void {
    this.wantsReports = true;
    this.reportStreams.watch(this.members);
    this.reportStreams.afterRound(onFirstReports);
    return () => {
      this.wantsReports = false;
      this.reportStreams.watch([]);
    };
  }

  get acceptedPasswordHashes(): readonly string[] {
    return this.passwords.localHashes;
  }

  /** @param onFirstResponses called when the ports are open, and the proxy has its credentials or has tried each member */
  start(onFirstResponses: FirstResponsesCallback | null = null): void {
    this.onFirstResponses = onFirstResponses;
    this.peers.watch(this.settings.list.names);
    this.timer = this.machine.platform.timers.every(HEARTBEAT_MS, () => this.heartbeat());
    this.listen();
  }

  stop(error: ServeError | null = null): void {
    if (this.isStopping) return;
    this.isStopping = true;
    this.isReady = false;
    this.timer?.cancel();
    this.schedule.close();
    this.peers.watch([]);
    this.reportStreams.watch([]);
    this.proxy.stop(() => this.onEnd(error));
  }

  private datasetClaimFor(member: MemberName | undefined): Pick<PeerRequest, 'expectedDataset' | 'served'> {
    const { datasetId: dataset, refusal, settings } = this;
    if (dataset === null || settings.isEphemeral === true) return {};
    return { expectedDataset: refusal === null ? undefined : dataset, served: member && { dataset, member } };
  }

  private get userLogin(): UserLogin | undefined {
    const { username } = this.settings;
    if (username === undefined) return undefined;
    return {
      username: bytesFromText(username),
      password: bytesFromText(this.settings.passwords().at(0) ?? ''),
    };
  }

  /** A sidecar that logs in as an ACL user does not renew its clients' logins, because that would grant the default user's permissions. */
  private get logins(): ProxyLogins {
    const { users } = this;
    if (this.userLogin === undefined) return users;
    return { loginOf: () => this.userLogin!, renewedLogin: (login) => login };
  }

  /**
   * With an ACL user the proxy also verifies the dataset id, because another group may have the same user. Credentials that derive from the
   * group's secret work in that group only.
   */
  private createProxy(given: SidecarSettings['proxy']): Proxy {
    const { machine, settings, self, logins } = this;
    const datasetId = (): string | null => this.keyring && datasetIdOf(machine.platform.hash, this.keyring);
    const proxy = settings.username === undefined ? given : { datasetId, ...given };
    return createGroupProxy(
      machine,
      { ...settings, proxy },
      self,
      logins,
      'front',
      this.schedule.onEvent,
      () => this.members,
    );
  }

  private createUsers(): InternalUsers {
    return new InternalUsers(this.machine.platform.hash, () => this.keyring ?? NO_KEYRING);
  }

  private onSaveFailure({ message }: Error): void {
    if (!this.hasFailedToSave)
      this.machine.logOf('member').warning(`This proxy cannot remember its group: ${message}`);
    this.hasFailedToSave = true;
  }

  private listen(): void {
    const fail = listenErrorHandler((error) => this.stop(error));
    this.proxy.listen((error) => {
      if (error !== null) return fail(error);
      this.isListening = true;
      this.schedule.onEvent();
    });
  }

  private heartbeat(): void {
    const { proxy } = this;
    if (proxy.latencies.totalMs !== this.reportedLatencyMs) {
      this.reportedLatencyMs = proxy.latencies.totalMs;
      this.latencies = latenciesOf(this.runId, proxy);
      this.peers.refresh();
    }
    this.peers.heartbeat(this.lacksMaster);
    this.reportStreams.heartbeat();
    notifySlowServers(proxy, this.slowServers);
    this.schedule.sample([this.settings.passwords(), this.lacksMaster]);
  }

  private get lacksMaster(): boolean {
    return !this.proxy.isReady || this.proxy.isSearching;
  }

  private reconcile(): void {
    if (!this.isListening) return;
    const { contacts } = this.peers;
    const isNewGroup = this.followKeyrings(this.acceptedKeyrings(contacts));
    const sources = [...contacts.values()].flatMap((contact) =>
      contact.kind === 'answered' &&
      contact.routing !== undefined &&
      this.keyring !== null &&
      this.keyringIn(contact)?.origin === this.keyring.origin
        ? [{ report: contact.report, routing: contact.routing }]
        : [],
    );
    if (sources.length > 0)
      this.members = [
        ...new Set([this.settings, ...sources.map(({ report }) => report)].flatMap(({ list }) => list.names)),
      ];
    this.rememberDataset(sources.map(({ report }) => report));
    this.followLayouts(sources.map(({ report }) => report));
    if (isNewGroup) this.proxy.findServers();
    this.addresses?.follow(contacts, this.members);
    if (this.keyring !== null) this.followRoutings(sources.map(({ routing }) => routing));
    this.updateReadiness(sources.map(({ routing }) => routing));
    this.chooseMembers(sources.filter(({ routing }) => routing.isReliable).map(({ report }) => report.name));
    this.explainWait(contacts);
    for (const subscriber of this.subscribers) subscriber();
  }

  /**
   * Stores the id of the dataset that the sidecar serves. A withheld group is skipped, because it has served nothing, and the group that it
   * may have replaced can return.
   * @param reports the reports of the current group's members
   */
  private rememberDataset(reports: readonly Report[]): void {
    const { keyring, datasetId: former, machine } = this;
    const report = reports.find(({ group, identity }) => !isWithheld(group, identity));
    if (keyring === null || report === undefined) return;
    const id = report.identity?.label.id ?? datasetIdOf(machine.platform.hash, keyring);
    if (id === former) return;
    if (former !== null)
      machine.logOf('member').notice(`Serving dataset ${shortId(id)} in place of ${shortId(former)}.`);
    this.datasetId = id;
    this.datasetFile.write(id);
  }

  private followLayouts(reports: readonly Report[]): void {
    const versionOf = ({ group }: Report): number => group?.layout?.version ?? 0;
    const newest = reports.toSorted((a, b) => versionOf(b) - versionOf(a)).at(0);
    if (newest?.list.isCluster === true && newest.group !== null)
      this.proxy.useCluster(clusterSeeds(newest.list, newest.group));
  }

  private followRoutings(routings: readonly Routing[]): void {
    const { proxy, announcement: former } = this;
    this.users.recordPasswords(routings.flatMap(({ passwordHashes }) => passwordHashes));
    this.slowServers = routings.flatMap(({ slowServers }) => slowServers);
    notifySlowServers(proxy, this.slowServers);
    const announcements = routings.flatMap(({ announcement }) => announcement ?? []);
    // The previous announcement competes only while the proxy has a master, because epochs restart when a group is restored from old files.
    const [first, ...others] = former !== null && proxy.isReady ? [former, ...announcements] : announcements;
    const newest = first === undefined ? null : newestOf(first, others);
    if (newest !== null && (newest.master !== former?.master || newest.epoch !== former.epoch)) {
      this.announcement = newest;
      proxy.setMaster(addressOf(newest.master, 'server'));
    }
    proxy.setMasterPushed(routings.some(({ isReliable }) => isReliable));
  }

  private updateReadiness(routings: readonly Routing[]): void {
    const failoversMs = routings.map(({ downAfterMs }) => downAfterMs + FAILOVER_MARGIN_MS);
    const graceMs = maxOf(failoversMs, ISOLATED_PROXY_MS);
    const serves = this.proxy.isReady;
    const isOverdue = this.conditionTimer.hasHeld('no master', !serves, graceMs);
    this.isReady = serves || (this.isReady && !isOverdue);
  }

  private chooseMembers(reliable: readonly MemberName[]): void {
    const { peers, members } = this;
    const areTooFew = reliable.length < SUBSCRIBED_MEMBERS || this.lacksMaster;
    if (this.conditionTimer.hasHeld('too few', areTooFew, reliable.length === 0 ? 0 : RESUBSCRIBE_DELAY_MS)) {
      peers.watch(members);
    } else if (!areTooFew && peers.contacts.size > SUBSCRIBED_MEMBERS) {
      const first = this.machine.platform.random.integer(reliable.length);
      peers.watch([...reliable, ...reliable].slice(first, first + SUBSCRIBED_MEMBERS));
    }
    if (this.wantsReports) this.reportStreams.watch(members);
    peers.refresh();
    this.reportStreams.refresh();
  }

  private explainWait(contacts: Contacts): void {
    const { refusal } = this;
    const awaited = this.keyring === null && refusal === null ? [...contacts] : [];
    const isRefused =
      this.keyring !== null && [...contacts.values()].some(({ kind }) => kind === 'wrong-password');
    const conditions = isRefused
      ? [this.settings.username === undefined ? PASSWORD_REFUSED : USER_REFUSED]
      : awaited.flatMap(([name, contact]) => this.conditionFor(name, contact) ?? []);
    this.conditions.replace(refusal === null ? conditions : [refusal]);
    if (this.keyring === null || refusal !== null)
      this.proxy.setWaitReason(this.conditions.texts.join(' ') || 'No member has answered yet.');
    if (awaited.some(([, { kind }]) => kind === 'untried')) return;
    const refusals = awaited.flatMap(([name, contact]) => {
      const mismatch = this.mismatchWith(contact);
      return mismatch === null ? [] : [`${name}: ${mismatch}`];
    });
    this.onFirstResponses?.(refusals.at(0) ?? null);
    this.onFirstResponses = null;
  }

  /** Why this sidecar's settings do not match a member; null if they do. */
  private mismatchWith(contact: Contact): string | null {
    if (contact.kind === 'wrong-password') return contact.reason;
    if (contact.kind !== 'answered') return null;
    const { list, proxy } = this.settings;
    if (contact.report.list.isCluster)
      return proxy?.replicaPort === undefined
        ? null
        : 'its group is sharded, and a replica port does not work with shards';
    return list.isCluster ? 'it is not part of a cluster, but this proxy is in cluster mode' : null;
  }

  private conditionFor(name: MemberName, contact: Contact): MemberCondition | null {
    if ('reason' in contact) return waitingFor(name, contact);
    if (contact.kind !== 'answered') return null;
    const reason =
      this.mismatchWith(contact) ?? (contact.report.group === null ? 'it has no group yet' : null);
    return reason === null ? null : waiting(`Waiting for ${name}: ${reason}.`);
  }

  private keyringIn(contact: Contact): Keyring | null {
    if (contact.kind !== 'answered' || contact.secret === null) return null;
    if (contact.report.group === null || this.mismatchWith(contact) !== null) return null;
    return contact.keyring ?? firstKeyring(this.machine.platform.hash, contact.secret);
  }

  /** The keyrings of the members whose dataset this sidecar may serve. */
  private acceptedKeyrings(contacts: Contacts): Keyring[] {
    const offers = [...contacts.values()].flatMap((contact) => {
      const keyring = this.keyringIn(contact);
      if (keyring === null || contact.kind !== 'answered') return [];
      return {
        keyring,
        report: contact.report,
        id: contact.report.identity?.label.id ?? datasetIdOf(this.machine.platform.hash, keyring),
      };
    });
    const { datasetId: servedDatasetId, settings } = this;
    const accepted = offers.filter(
      ({ id, report }) => settings.isEphemeral === true || mayServe(servedDatasetId, id, report),
    );
    const other = accepted.length > 0 || this.proxy.isReady ? undefined : offers.at(0);
    if (this.refusal !== null && other === undefined) this.proxy.setWaitReason(NO_MASTER);
    this.refusal =
      other === undefined || servedDatasetId === null
        ? null
        : otherDatasetCondition(other.report.name, other.id, servedDatasetId);
    return accepted.map(({ keyring }) => keyring);
  }

  /** Adopts the latest keyring. Returns true if it belongs to a new group. */
  private followKeyrings(keyrings: readonly Keyring[]): boolean {
    this.keyring &&= keyrings.reduce((a, b) => (isLater(b, a) ? b : a), this.keyring);
    // If all members have been set up again as a new group, their secret has another origin.
    const [keyring] = keyrings;
    const isNew =
      keyring !== undefined &&
      keyring.origin !== this.keyring?.origin &&
      keyrings.every(({ origin }) => origin === keyring.origin);
    if (!isNew || this.proxy.isReady) return false;
    if (this.keyring !== null) this.replaceProxy();
    this.keyring = keyring;
    this.proxy.setWaitReason(NO_MASTER);
    return true;
  }

  /**
   * Starts a new proxy, because the clients' sessions and logins are not valid in another group. It keeps the same ports, even if the
   * operating system chose them.
   */
  private replaceProxy(): void {
    const { settings, proxy: former } = this;
    const proxy = { ...settings.proxy, port: former.address?.port, replicaPort: former.replicaAddress?.port };
    former.stop(() => undefined);
    this.isListening = false;
    this.announcement = null;
    this.users = this.createUsers();
    this.proxy = this.createProxy(proxy);
    this.listen();
  }
}
