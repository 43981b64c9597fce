/**
 * The base class of all topologies of local processes: members on ports of 127.0.0.1, a directory, a password,
 * start and end.
 *
 * A topology ends the processes that it started, and no others. If this process dies before that, a {@link
 * OrphanProcessReaper} ends them.
 */
import type { HostAndPort } from '../../client/address.js';
import type { ClientPlatform } from '../../client/connection.js';
import { credentialsFromText, type Credentials } from '../../client/credentials.js';
import { delay } from '../../base/platform/delay.js';
import type { Platform } from '../../base/platform/platform.js';
import { LabError } from './errors.js';
import { MEMBER_NETWORK, RELAY_HOST, type FaultNetwork } from './fault-network.js';
import type { Access } from './imported/imported-logins.js';
import { withBlockingLines, type Sources } from './imported/config-line-diagnosis.js';
import { valueOf } from './saved-configuration.js';
import type { Member } from './member.js';
import { HeldPorts } from './ports/held-ports.js';
import { isPortFree, LAST_PORT } from './ports/port-availability.js';
import { OrphanProcessReaper } from './orphan-process-reaper.js';
import type { Engine, MemberRole } from './programs.js';
import { ReservedPorts } from './ports/reserved-ports.js';
import { TopologyTls } from './topology-tls.js';
import { defaultLimitMs } from './wait.js';

export interface TopologySettings {
  /**
   * The directory for configuration, logs and data. It is kept at the end. Default: a temporary one, which is
   * removed.
   */
  readonly directory?: string;
  /** The password of all servers, for clients and for replication. */
  readonly password?: string;
  /** The logins of members whose lines come from the user's files. It replaces `password`. */
  readonly access?: Access;
  /** The lines of the user's configuration files, so that the error of a failed start can name the lines that caused it. */
  readonly sources?: Sources;
  /**
   * Each master acknowledges a write only when enough replicas have it too, so that no failover loses it. All servers must be
   * Vedette's. A topology that an earlier run left keeps its mode if this is absent.
   */
  readonly isDurable?: boolean;
  /**
   * A master whose process has died is replaced without waiting for the timeout, and a cluster has fast elections. Members of
   * other engines than Vedette have no such settings. A topology that an earlier run left keeps its settings if this is absent.
   */
  readonly isFast?: boolean;
  /**
   * False: Vedette's members lose data where Redis does, unless they are durable or their own directives request safety. Absent: the
   * product's default applies.
   */
  readonly hasGuards?: boolean;
  /** All connections are TLS connections, with certificates made for this topology. */
  readonly hasTls?: boolean;
  /** Further lines for every server's configuration, or for each by its number. */
  readonly serverDirectives?: Directives;
  /**
   * Members run in sessions of their own, so that Ctrl-C ends this process only, which then closes the topology.
   * Without it (in tests) Ctrl-C ends the members as well.
   */
  readonly ownSessions?: boolean;
  /** The network between the members, for cutting links. The topology closes it. Default: direct connections. */
  readonly network?: FaultNetwork;
  /** Finds free ports if the first port is not given. Default: ports that are reserved until the end. */
  readonly findPorts?: FindPorts;
  /** Prevents the system from using the members' ports for outgoing connections. For ports that a user has chosen. */
  readonly holdsPorts?: boolean;
  /**
   * Time limit from the start of the first member until the topology works, also for {@link Topology.restartFresh}.
   * Default: 30000.
   */
  readonly startTimeoutMs?: number;
}

/** Both fields are text, not bytes, and are absent if no login is needed. */
export interface Login {
  readonly username?: string;
  readonly password?: string;
}

export type Directives = readonly string[] | ((index: number) => readonly string[]);

/** Finds `count` free ports. The port `companionDistance` above each of them is free as well. */
export type FindPorts = (count: number, companionDistance: number) => Promise<number[]>;

export const HOST = RELAY_HOST;
/** With this directive each write reaches a file before its reply, so the directory has the data however the run ends. */
export const PERSISTENCE_DIRECTIVES: readonly string[] = ['appendonly yes'];
/** Number of attempts with other ports, if another program takes a free port first. */
const PORT_ATTEMPTS = 3;
const PORT_RELEASE_TIMEOUT_MS = 3000;
const PORT_RELEASE_POLL_MS = 50;

export abstract class Topology {
  /** The password of the servers' default user. */
  readonly password: string | undefined;
  /** The logins with which this program reaches the members. */
  readonly logins: Readonly<Record<MemberRole, Login>>;
  /** The host in the members' announced addresses. */
  readonly host: string;
  readonly directory: string;
  /** Null without TLS. */
  readonly tls: TopologyTls | null;
  abstract readonly members: readonly Member[];
  /** Kills the members if this process dies. It also accepts other processes that must not outlive this one. */
  readonly guard: OrphanProcessReaper;
  private readonly isTemporary: boolean;
  private readonly heldPorts: HeldPorts;
  private reservedPorts: ReservedPorts | null = null;

  protected constructor(
    protected readonly platform: Platform,
    private readonly common: TopologySettings,
  ) {
    const { access, password } = common;
    this.password = access === undefined ? password : access.passwords.server;
    this.logins =
      access === undefined
        ? { server: password === undefined ? {} : { password }, sentinel: {} }
        : { server: access.control, sentinel: access.control };
    this.host = common.network?.announcedHost ?? HOST;
    this.isTemporary = common.directory === undefined;
    this.directory = platform.disk.absolutePath(common.directory ?? temporaryDirectory(platform));
    this.guard = new OrphanProcessReaper(platform.processes, this.isTemporary ? this.directory : null);
    // The guard starts before the directory is created.
    if (this.isTemporary) this.guard.open();
    this.heldPorts = new HeldPorts(platform);
    this.tls = common.hasTls === true ? new TopologyTls(platform, this.directory) : null;
  }

  /** The login at the servers and at the proxy, for a connection. */
  get serverCredentials(): Credentials {
    return credentialsFromText(this.logins.server.username, this.logins.server.password);
  }

  /** The password of the sentinels' default user. */
  get sentinelPassword(): string | undefined {
    return this.common.access?.passwords.sentinel;
  }

  /** The network between the members, if their links can be cut. */
  get network(): FaultNetwork | undefined {
    return this.common.network;
  }

  /** The address at which clients reach a member. */
  clientAddressOf(member: Member): HostAndPort {
    return member.announced;
  }

  /** The platform for connections to the members: this process's own, or the given one. */
  forClients(machine: ClientPlatform = this.platform): ClientPlatform {
    return this.tls === null ? machine : this.tls.forClients(machine);
  }

  /** @internal Ports to release when the topology is closed. */
  keepReserved(ports: ReservedPorts): void {
    this.reservedPorts = ports;
  }

  /** @internal Starts all members. Resolves when the topology works. */
  async start(): Promise<void> {
    if (this.common.holdsPorts === true) {
      const busyPorts = await this.heldPorts.hold(this.ports);
      if (busyPorts.length > 0) throw portsInUse(busyPorts);
    }
    await this.openRelays();
    await this.bringUpInTime().catch(async (error: unknown) => {
      throw await withBlockingLines(error, this.common.sources, this.members, 'start');
    });
  }

  /** Kills all members and starts them again at the same addresses, without data and in their initial roles. Relays stay open. */
  async restartFresh(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    for (const member of this.members) member.resetDirectory(this.linesToKeep(member));
    await this.bringUpInTime();
  }

  /** Ends all processes of the topology, and removes the directory if it is a temporary one. */
  async close(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    this.guard.close();
    this.common.network?.close();
    this.heldPorts.release();
    this.reservedPorts?.release();
    if (this.isTemporary) this.platform.disk.removeTreeSync(this.directory);
  }

  private bringUpInTime(): Promise<void> {
    const { clock } = this.platform;
    const endMs = clock.monotonicMs() + (this.common.startTimeoutMs ?? defaultLimitMs(this.platform));
    return this.bringUp(() => Math.max(0, endMs - clock.monotonicMs()));
  }

  protected get ports(): readonly number[] {
    return this.members.map(({ address }) => address.port);
  }

  protected abstract bringUp(remainingMs: () => number): Promise<void>;

  /** Lines to add to a member's initial configuration for a fresh start. */
  protected linesToKeep(_member: Member): readonly string[] {
    return [];
  }

  protected abstract openRelays(): Promise<void>;

  /**
   * The settings that the fault network needs in a member's configuration, keyed by directive.
   * @param announcing the directives for the announced host
   * @param savedLines the configuration from an earlier run. If that run had a fault network and this one has none, null values remove its
   * lines.
   */
  protected networkDirectives(
    name: string,
    announcing: readonly string[] = [],
    savedLines?: readonly string[],
  ): Record<string, string | null> {
    const { network } = this.common;
    const hadNetwork = valueOf(savedLines ?? [], 'bind')?.includes(MEMBER_NETWORK) === true;
    if (network === undefined && !hadNetwork) return {};
    return {
      ...(savedLines === undefined ? {} : { bind: network?.hostOfMember(name) ?? HOST }),
      'bind-source-addr': network?.sourceOfMember(name) ?? null,
      'protected-mode': network === undefined ? null : 'no',
      ...Object.fromEntries(announcing.map((directive) => [directive, network?.announcedHost ?? null])),
    };
  }

  /**
   * Opens the relays of the network for these members, if there is a network.
   * @param portsOf the ports of a member; by default that of its address
   */
  protected async relay(
    members: readonly Member[],
    portsOf = (member: Member): readonly number[] => [member.address.port],
  ): Promise<void> {
    const { network } = this.common;
    if (network === undefined) return;
    for (const member of members) {
      const ports = portsOf(member);
      const open = async (): Promise<void> => {
        for (const port of ports) await network.relay(member.name, port);
      };
      await open();
      // A relay that accepts connections for a dead member would hide its death.
      member.on('exit', () => ports.forEach((port) => network.refuse(port)));
      member.startTasks.push(open);
    }
  }

  protected locationOf(name: string, port: number, role: MemberRole = 'server') {
    return {
      name,
      role,
      ...this.logins[role],
      isPrivate: this.common.access !== undefined,
      address: { host: this.common.network?.hostOfMember(name) ?? HOST, port } satisfies HostAndPort,
      announced: { host: this.host, port } satisfies HostAndPort,
      ...(this.tls === null ? {} : { listening: this.tls.directives(port), clients: this.forClients() }),
      directory: `${this.directory}/${name}`,
      ownSession: this.common.ownSessions ?? false,
      guard: this.guard,
    };
  }
}

/**
 * Creates and starts a topology. If another program takes a port before the members listen, other ports are tried.
 * @param choosesPorts whether other ports may be used
 * @param choosePorts chooses the ports, with the given function for free ones
 */
export async function startTopology<Started extends Topology, Ports>(
  platform: Platform,
  { findPorts }: TopologySettings,
  choosesPorts: boolean,
  choosePorts: (findPorts: FindPorts) => Promise<Ports>,
  make: (ports: Ports) => Started,
): Promise<Started> {
  for (let attempt = 1; ; attempt++) {
    const reserved = new ReservedPorts(platform);
    const topology = await choosePorts(findPorts ?? ((count, distance) => reserved.reserve(count, distance)))
      .then(make)
      .catch((error: unknown) => {
        reserved.release();
        throw error;
      });
    topology.keepReserved(reserved);
    try {
      await topology.start();
      return topology;
    } catch (error) {
      await topology.close();
      if (!choosesPorts || !isPortCollision(error) || attempt === PORT_ATTEMPTS) throw error;
    }
  }
}

/** @throws LabError PORT_IN_USE with all ports that are in use; RangeError for a port above 65535, or for two members */
export async function requireFreePorts(platform: Platform, ports: readonly number[]): Promise<void> {
  const busyPorts: number[] = [];
  for (const port of ports) {
    if (port > LAST_PORT) throw new RangeError(`port ${port} does not exist: begin at a lower one`);
    if (ports.indexOf(port) !== ports.lastIndexOf(port))
      throw new RangeError(`two members would use port ${port}`);
    if (!(await isPortFree(platform, HOST, port))) busyPorts.push(port);
  }
  if (busyPorts.length > 0) throw portsInUse(busyPorts);
}

/**
 * Waits for free ports, because the processes of an earlier run that was killed may still be ending.
 * @throws LabError PORT_IN_USE
 */
export async function waitForFreePorts(platform: Platform, ports: readonly number[]): Promise<void> {
  const endMs = platform.clock.monotonicMs() + PORT_RELEASE_TIMEOUT_MS;
  for (;;) {
    try {
      return await requireFreePorts(platform, ports);
    } catch (error) {
      if (!(error instanceof LabError) || platform.clock.monotonicMs() > endMs) throw error;
      await delay(platform.timers, PORT_RELEASE_POLL_MS);
    }
  }
}

function portsInUse(busyPorts: readonly number[]): LabError {
  const which = busyPorts.length === 1 ? `Port ${busyPorts[0]} is` : `Ports ${busyPorts.join(', ')} are`;
  return new LabError('PORT_IN_USE', `${which} in use`);
}

export function linesOf(lines: Directives | undefined, index: number): readonly string[] {
  return typeof lines === 'function' ? lines(index) : (lines ?? []);
}

export function repeatEngine(engine: Engine, count: number): Engine[] {
  return Array.from({ length: count }, () => engine);
}

/** The path for a directory that does not exist yet. */
export function temporaryDirectory(platform: Pick<Platform, 'processes' | 'random'>): string {
  // The variable for the temporary directory is TMPDIR on Unix and TEMP on Windows.
  const { TMPDIR, TEMP } = platform.processes.environment;
  // On macOS TMPDIR ends with a slash.
  return `${(TMPDIR || TEMP || '/tmp').replace(/\/+$/, '')}/vedette-${platform.random.hex(12)}`;
}

export function isPortCollision(error: unknown): boolean {
  if (!(error instanceof LabError)) return false;
  return (
    error.code === 'PORT_IN_USE' ||
    (error.code === 'NOT_STARTED' && /address already in use|EADDRINUSE/i.test(error.message))
  );
}
