/**
 * `--proxy-only`: a proxy for a group whose member it is not. Its ports are open from the start, and commands wait until a member
 * has given it its login. It keeps only the members' addresses on disk.
 */
import type { Credentials } from '../client/credentials.js';
import type { Timer } from '../base/platform/platform.js';
import type { Proxy } from '../proxy/proxy.js';
import { Passwords } from './access/passwords.js';
import { KnownAddresses } from './addresses/known-addresses.js';
import type { Contact } from './model/contact.js';
import type { ServeError } from './model/errors.js';
import { firstKeyring, isLater, type Keyring } from './model/keyring.js';
import type { MemberName } from './model/member-list.js';
import { waiting, waitingFor, type Note } from './model/note-kinds.js';
import type { Report } from './model/report.js';
import type { FrontSettings, ProxyMachine } from './model/settings.js';
import { Users } from './model/users.js';
import { Notes } from './notes.js';
import { createGroupProxy, failuresTo, tellStalls } from './components/proxy.js';
import { waitsOf } from './peers/heard-waits.js';
import { Peers } from './peers/peers.js';
import { LOOK_MS } from './times.js';

/** No connection uses it, because the proxy asks no server before it has a keyring. */
const NO_KEYRING = { secret: '', other: null };

/** @param refusal why a member has turned this proxy away, if none has accepted it */
type FirstAnswersCallback = (refusal: string | null) => void;

export class Front {
  /** A proxy stays ready through an outage, because its clients are better off waiting than being refused. */
  isReady = false;
  isListening = false;
  /** It is replaced when all members have been set up anew. */
  proxy: Proxy;
  private users: Users;
  private keyring: Keyring | null = null;
  private readonly passwords: Passwords;
  private readonly notes: Notes;
  private readonly peers: Peers;
  private readonly addresses: KnownAddresses | null;
  private timer: Timer | null = null;
  private onFirstAnswers: FirstAnswersCallback | null = null;
  private hasFailedToSave = false;
  private isStopping = false;

  /** @param self gives the port for clients */
  constructor(
    private readonly machine: ProxyMachine,
    private readonly settings: FrontSettings,
    private readonly self: MemberName,
    private readonly onEnd: (error: ServeError | null) => void,
  ) {
    const { platform, network } = machine;
    const { addressDirectory } = settings;
    this.addresses =
      addressDirectory === undefined
        ? null
        : new KnownAddresses(platform, addressDirectory, null, (error) => this.onSaveFailure(error));
    this.passwords = new Passwords(platform, settings, null);
    this.notes = new Notes(platform.clock, machine.logOf('member'));
    const runId = platform.random.hex(16);
    const request = { groupToken: null, wantsSecret: true, sender: null, order: null };
    this.peers = new Peers(
      { clock: platform.clock, timers: platform.timers, network },
      {
        request: () => ({
          ...request,
          passwordTokens: this.passwords.ownTokens,
          waits: waitsOf(runId, this.proxy),
        }),
        onChange: () => this.reconcile(),
      },
    );
    this.users = this.createUsers();
    this.proxy = createGroupProxy(machine, settings, self, this.users, 'front');
  }

  get observerLogin(): Credentials | null {
    return this.keyring && this.users.loginOf('observer');
  }

  get otherReports(): Report[] {
    return this.peers.reports;
  }

  get acceptedPasswordHashes(): readonly string[] {
    return this.passwords.ownHashes;
  }

  /** @param onFirstAnswers called when the ports are open, and the proxy has its login or has tried each member */
  start(onFirstAnswers: FirstAnswersCallback | null = null): void {
    this.onFirstAnswers = onFirstAnswers;
    this.peers.watch(this.settings.list.names);
    this.timer = this.machine.platform.timers.every(LOOK_MS, () => this.reconcile());
    this.listen();
  }

  stop(error: ServeError | null = null): void {
    if (this.isStopping) return;
    this.isStopping = true;
    this.isReady = false;
    this.timer?.cancel();
    this.peers.watch([]);
    this.proxy.stop(() => this.onEnd(error));
  }

  private createUsers(): Users {
    return new Users(this.machine.platform.hash, () => this.keyring ?? NO_KEYRING);
  }

  private onSaveFailure({ message }: Error): void {
    if (!this.hasFailedToSave)
      this.machine.logOf('member').warning(`The members' addresses cannot be saved: ${message}`);
    this.hasFailedToSave = true;
  }

  private listen(): void {
    const fail = failuresTo((error) => this.stop(error));
    this.proxy.listen((error) => {
      if (error !== null) return fail(error);
      this.isListening = true;
      this.reconcile();
    });
  }

  private reconcile(): void {
    if (!this.isListening) return;
    const { contacts, reports } = this.peers;
    this.addresses?.follow(contacts, [...new Set(reports.flatMap(({ list }) => list.names))]);
    this.followKeyrings([...contacts.values()].flatMap((contact) => this.keyringIn(contact) ?? []));
    tellStalls(this.proxy, reports);
    this.users.notePasswords(reports.flatMap(({ passwordHashes }) => passwordHashes));
    this.isReady ||= this.proxy.isReady;
    const awaited = this.keyring === null ? [...contacts] : [];
    this.notes.replace(awaited.flatMap(([name, contact]) => this.noteOn(name, contact) ?? []));
    if (this.keyring === null)
      this.proxy.explainWait(this.notes.texts.join(' ') || 'No member has answered yet.');
    if (awaited.some(([, { kind }]) => kind === 'untried')) return;
    const refusals = awaited.flatMap(([name, contact]) => {
      const mismatch = this.mismatchWith(contact);
      return mismatch === null ? [] : [`${name}: ${mismatch}`];
    });
    this.onFirstAnswers?.(refusals.at(0) ?? null);
    this.onFirstAnswers = null;
  }

  /** The reason why this proxy's own settings do not fit a member. */
  private mismatchWith(contact: Contact): string | null {
    if (contact.kind === 'wrong-password') return contact.reason;
    const { isCluster } = this.settings.list;
    if (contact.kind !== 'answered' || contact.report.list.isCluster === isCluster) return null;
    return isCluster
      ? 'it belongs to no cluster, but this proxy has the option cluster'
      : 'it belongs to a cluster, so this proxy needs the option cluster';
  }

  private noteOn(name: MemberName, contact: Contact): Note | null {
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

  private followKeyrings(keyrings: readonly Keyring[]): void {
    this.keyring &&= keyrings.reduce((a, b) => (isLater(b, a) ? b : a), this.keyring);
    // All members may have been set up anew. Then their secret has another origin.
    const [keyring] = keyrings;
    const isNew =
      keyring !== undefined &&
      keyring.origin !== this.keyring?.origin &&
      keyrings.every(({ origin }) => origin === keyring.origin);
    if (!isNew || this.proxy.isReady) return;
    if (this.keyring !== null) this.replaceProxy();
    this.keyring = keyring;
    this.proxy.explainWait('The members have not named a master yet.');
    this.proxy.findServers();
  }

  /** The sessions and logins of the clients mean nothing to another group. The ports stay, also if the system has chosen them. */
  private replaceProxy(): void {
    const { machine, settings, proxy: former } = this;
    const proxy = { ...settings.proxy, port: former.address?.port, replicaPort: former.replicaAddress?.port };
    former.stop(() => undefined);
    this.isListening = false;
    this.users = this.createUsers();
    this.proxy = createGroupProxy(machine, { ...settings, proxy }, this.self, this.users, 'front');
    this.listen();
  }
}
