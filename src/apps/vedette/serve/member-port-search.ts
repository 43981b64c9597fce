/**
 * Finds the members' port for `--proxy-only --port N` when `--members` has names without one. N is the proxy's own port, and
 * the members listen either on N too, or on the default port.
 *
 * The same hosts may run a group on each port. The one on N always wins, and that is saved, so that a proxy which
 * starts during its outage does not send writes to the other group.
 */
import { join } from 'node:path';
import type { Timer } from '../../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import { Passwords } from '../../../member/access/passwords.js';
import type { Contact } from '../../../member/model/contact.js';
import { CLIENT_PORT, type MemberList, type MemberName } from '../../../member/model/member-list.js';
import type { AccessSettings, ProxyMachine } from '../../../member/model/settings.js';
import { Peers } from '../../../member/peers/peers.js';

/** The interval between probes of port N while the proxy uses the default port. */
const RECHECK_MS = 5000;
const CONFIRMED_FILE = 'members.txt';

export class MemberPortSearch {
  private readonly peers: Peers;
  /** The names that only one of the two lists has. */
  private readonly preferredNames: readonly MemberName[];
  private readonly fallbackNames: readonly MemberName[];
  private usesFallback = false;
  private hasLoggedSearch = false;
  private timer: Timer | null = null;

  /**
   * @param access its list has port N, and is the one that the proxy starts with
   * @param fallback the same list with the default port
   */
  constructor(
    private readonly machine: ProxyMachine,
    private readonly access: AccessSettings,
    private readonly fallback: MemberList,
    private readonly directory: string,
    private readonly onList: (list: MemberList) => void,
  ) {
    const { platform, network } = machine;
    this.preferredNames = access.list.names.filter((name) => !fallback.names.includes(name));
    this.fallbackNames = fallback.names.filter((name) => !access.list.names.includes(name));
    const passwords = new Passwords(platform, access, null);
    const anonymous = { groupToken: null, sender: null, order: null, wantsSecret: false };
    this.peers = new Peers(
      { clock: platform.clock, timers: platform.timers, network },
      {
        topic: 'routing',
        request: () => ({ ...passwords.ownLogin, ...anonymous }),
        onChange: () => this.decide(),
      },
    );
  }

  start(): void {
    if (!this.isConfirmed()) this.peers.watch([...this.preferredNames, ...this.fallbackNames]);
  }

  stop(): void {
    this.timer?.cancel();
    this.peers.watch([]);
  }

  private decide(): void {
    const { contacts } = this.peers;
    const [preferred, fallback] = [this.preferredNames, this.fallbackNames].map((names) =>
      names.flatMap((name) => contacts.get(name) ?? []),
    );
    if (preferred.some(isMember)) return this.usePreferred();
    if (preferred.some(({ kind }) => kind === 'untried')) return;
    if (this.usesFallback || fallback.some(isMember)) return this.useFallback();
    if (this.hasLoggedSearch || fallback.some(({ kind }) => kind === 'untried')) return;
    this.hasLoggedSearch = true;
    this.machine
      .logOf('member')
      .notice(
        `No member answers at ${this.preferredNames.join()} or on port ${CLIENT_PORT}. Still trying both. For another port, write HOST:PORT in --members.`,
      );
  }

  private usePreferred(): void {
    this.stop();
    this.confirm();
    if (!this.usesFallback) return;
    this.machine
      .logOf('member')
      .warning(
        `Switching from port ${CLIENT_PORT} to ${this.preferredNames.join()}, where a member now answers.`,
      );
    this.onList(this.access.list);
  }

  private useFallback(): void {
    this.stop();
    this.timer = this.machine.platform.timers.after(RECHECK_MS, () => this.peers.watch(this.preferredNames));
    if (this.usesFallback) return;
    this.usesFallback = true;
    this.machine
      .logOf('member')
      .notice(
        `Using the members on port ${CLIENT_PORT}, because none answers at ${this.preferredNames.join()}. To pin the port, write HOST:PORT in --members.`,
      );
    this.onList(this.fallback);
  }

  private isConfirmed(): boolean {
    const { disk } = this.machine.platform;
    const path = join(this.directory, CONFIRMED_FILE);
    try {
      const names = disk.statusSync(path) === null ? [] : disk.readFileSync(path).toString().split('\n');
      return this.preferredNames.some((name) => names.includes(name));
    } catch (error) {
      this.reportDiskError(error);
      return false;
    }
  }

  private confirm(): void {
    const { disk } = this.machine.platform;
    try {
      disk.makeDirectorySync(this.directory);
      // Proxies for several groups may share the directory.
      disk.appendFileSync(
        join(this.directory, CONFIRMED_FILE),
        Buffer.from(`${this.preferredNames.join('\n')}\n`),
      );
    } catch (error) {
      this.reportDiskError(error);
    }
  }

  private reportDiskError(error: unknown): void {
    if (!isSystemError(error)) throw error;
    this.machine
      .logOf('member')
      .notice(
        `Cannot remember the members' port in ${this.directory}: ${systemErrorText(error)}. To pin it, write HOST:PORT in --members.`,
      );
  }
}

/** A member that rejects the proxy, or has another name, still shows that the port is right. */
function isMember(contact: Contact): boolean {
  return contact.kind === 'absent' ? contact.found !== undefined : contact.kind !== 'untried';
}
