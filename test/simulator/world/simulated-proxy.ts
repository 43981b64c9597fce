/** The proxy of a simulated world, on a machine of its own, and its user at the servers. */
import type { HostAndPort } from '../../../src/client/address.js';
import { createLogger, type LogLevel } from '../../../src/base/log/logger.js';
import { Proxy } from '../../../src/proxy/proxy.js';
import type { ProxySettings } from '../../../src/proxy/settings.js';
import { PROXY } from '../plan/server-names.js';
import type { SimulatedMember } from './simulated-member.js';
import type { SimulatedWorld } from './simulated-world.js';

const PORT = 6380;
/** Longer than any outage of a run, so that no command fails because of its wait. */
const MAX_WAIT_MS = 600_000;
const USER = 'proxy';
/** The ACL permissions that the manual lists for the proxy. */
const RIGHTS = ['+role', '+info', '+script|load', '+client|unblock', '+client|list', '+cluster|nodes'];

export class SimulatedProxy {
  /** The address for clients. */
  readonly address: HostAndPort;
  /** The numbers of the passwords in the proxy's file and at the servers. */
  private password = 1;
  private accepted = [1];
  private isRotating = false;

  constructor(
    private readonly world: SimulatedWorld,
    private readonly target: Pick<ProxySettings, 'sentinels' | 'name' | 'cluster'>,
    private readonly level: LogLevel,
  ) {
    world.members.forEach((member) => this.defineUser(member));
    world.onComposed.push((member) => this.defineUser(member));
    this.address = this.start(PROXY);
  }

  /** Starts a proxy on a machine with this name. Faults that name the proxy do not hit a further one. */
  start(name: string): HostAndPort {
    const { world, target, level } = this;
    const platform = world.virtualWorld.createProcess(name);
    const log = createLogger({ platform, level, file: '', role: 'M', format: 'redis' });
    const settings = { host: '0.0.0.0', port: PORT, protectedMode: false, maxWaitMs: MAX_WAIT_MS };
    const login = { masterUsername: USER, masterPassword: () => `password-${this.password}` };
    const proxy = new Proxy(platform, { splitCommands: true, ...settings, ...login, ...target }, log);
    world.proxyOwners.set(name, { proxy });
    proxy.start((error) => {
      if (error !== null) throw error;
    });
    world.until(() => proxy.address !== null);
    return { host: world.address(name), port: PORT };
  }

  /**
   * Gives the proxy a new password. The returned function removes the old one from the servers.
   * @param isProxyFirst the servers learn the new password only when that function is called, not before the proxy
   */
  rotatePassword(isProxyFirst: boolean): (() => void) | null {
    if (this.isRotating) return null;
    this.isRotating = true;
    this.password++;
    if (!isProxyFirst) this.accept([this.password - 1, this.password]);
    return () => {
      this.isRotating = false;
      this.accept([this.password]);
    };
  }

  private accept(passwords: number[]): void {
    this.accepted = passwords;
    this.world.members.forEach((member) => this.defineUser(member));
  }

  private defineUser({ dataService }: SimulatedMember): void {
    const passwords = this.accepted.map((number) => `>password-${number}`);
    const problem =
      dataService?.server.acl.setUser(USER, ['on', 'resetpass', ...passwords, ...RIGHTS]) ?? null;
    if (problem !== null) throw new Error(problem);
  }
}
