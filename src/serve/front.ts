/** `--proxy-only`: a proxy for a group whose member it is not. It gets its login from a member, and keeps nothing on disk. */
import type { Credentials } from '../client/credentials.js';
import type { Timer } from '../platform/platform.js';
import type { Proxy } from '../proxy/proxy.js';
import { Passwords } from './access/passwords.js';
import type { ServeError } from './model/errors.js';
import { firstKeyring, isLater, type Keyring } from './model/keyring.js';
import type { MemberName } from './model/member-list.js';
import { waiting, waitingFor } from './model/note-kinds.js';
import type { Report } from './model/report.js';
import type { AccessSettings, Machine } from './model/settings.js';
import { Users } from './model/users.js';
import { Notes } from './notes.js';
import { startGroupProxy, tellStalls } from './parts/proxy.js';
import { waitsOf } from './peers/heard-waits.js';
import { Peers } from './peers/peers.js';
import { LOOK_MS } from './times.js';

export class Front {
  /** A proxy stays ready through an outage, because its clients are better off waiting than being refused. */
  isReady = false;
  private readonly passwords: Passwords;
  private readonly notes: Notes;
  private readonly peers: Peers;
  private timer: Timer | null = null;
  private running: { readonly proxy: Proxy; readonly users: Users; keyring: Keyring } | null = null;
  private isStopping = false;

  /** @param self gives the port for clients */
  constructor(
    private readonly machine: Machine,
    private readonly settings: AccessSettings,
    private readonly self: MemberName,
    private readonly onEnd: (error: ServeError | null) => void,
  ) {
    const { platform, network } = machine;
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
        onChange: () => this.look(),
      },
    );
  }

  get proxy(): Proxy | null {
    return this.running?.proxy ?? null;
  }

  get observerLogin(): Credentials | null {
    return this.running?.users.loginOf('observer') ?? null;
  }

  get otherReports(): Report[] {
    return this.peers.reports;
  }

  get acceptedPasswordHashes(): readonly string[] {
    return this.passwords.ownHashes;
  }

  start(): void {
    this.peers.watch(this.settings.list.names);
    this.timer = this.machine.platform.timers.every(LOOK_MS, () => this.look());
  }

  stop(error: ServeError | null = null): void {
    if (this.isStopping) return;
    this.isStopping = true;
    this.isReady = false;
    this.timer?.cancel();
    this.peers.watch([]);
    if (this.running === null) this.onEnd(error);
    else this.running.proxy.stop(() => this.onEnd(error));
  }

  private look(): void {
    const { machine, running } = this;
    const contacts = [...this.peers.contacts];
    const { hash } = machine.platform;
    const keyrings = contacts.flatMap(([, contact]) =>
      contact.kind === 'answered' && contact.secret !== null
        ? [contact.keyring ?? firstKeyring(hash, contact.secret)]
        : [],
    );
    tellStalls(
      this.proxy,
      contacts.flatMap(([, contact]) => (contact.kind === 'answered' ? [contact.report] : [])),
    );
    running?.users.notePasswords(this.otherReports.flatMap(({ passwordHashes }) => passwordHashes));
    this.isReady ||= running?.proxy.isReady === true;
    const notes = contacts.flatMap(([name, contact]) => {
      if ('reason' in contact) return [waitingFor(name, contact)];
      const hasNoGroup = contact.kind === 'answered' && contact.report.group === null;
      return hasNoGroup ? [waiting(`Waiting for ${name}: it has no group yet.`)] : [];
    });
    this.notes.replace(running === null ? notes : []);
    if (running !== null)
      running.keyring = keyrings.reduce((a, b) => (isLater(b, a) ? b : a), running.keyring);
    // All members may have been set up anew. Then their secret has another origin.
    const [keyring] = keyrings;
    const isNew =
      keyring !== undefined &&
      keyring.origin !== running?.keyring.origin &&
      keyrings.every(({ origin }) => origin === keyring.origin);
    if (!isNew || running?.proxy.isReady === true) return;
    running?.proxy.stop(() => undefined);
    const users = new Users(hash, () => this.running?.keyring ?? keyring);
    this.running = {
      keyring,
      users,
      proxy: startGroupProxy(machine, this.settings, this.self, users, (error) => this.stop(error), 'front'),
    };
  }
}
