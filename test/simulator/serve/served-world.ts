/** Members of `vedette serve` on virtual machines. Each machine runs the member's process, and the components that it starts. */
import { ClientConnection } from '../../../src/client/connection.js';
import type { DataService } from '../../../src/instance/launch/data-server.js';
import { createLogger, type LogLevel } from '../../../src/base/log/logger.js';
import { isError } from '../../../src/base/platform/is-error.js';
import type { VirtualProcess, VirtualWorld, WorldOptions } from '../../../src/base/platform/virtual/index.js';
import { watchMembersFile } from '../../../src/member/addresses/members-file.js';
import { SidecarProxy } from '../../../src/member/sidecar-proxy.js';
import { Member } from '../../../src/member/member.js';
import type { DataEvidence } from '../../../src/member/model/dataset-identity.js';
import { ServeError } from '../../../src/member/model/errors.js';
import { shardName } from '../../../src/member/model/shard-layout.js';
import {
  addressOf,
  checkedList,
  parseMemberName,
  shardPorts,
} from '../../../src/member/model/member-list.js';
import type {
  AccessSettings,
  SidecarSettings,
  Machine,
  MemberSettings,
  ComponentKind,
  RunningProcess,
} from '../../../src/member/model/settings.js';
import { passwordLogin } from '../../../src/member/model/internal-users.js';
import { queryMember, type AdminCommand } from '../../../src/member/peers/protocol.js';
import { DEFAULT_BUSY_TIMEOUT_MS } from '../../../src/member/timeouts.js';
import { noteTextsOf } from '../../../src/member/model/status-report.js';
import type { ClockPlan } from '../plan/plan.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { SimulatedWorld } from '../world/simulated-world.js';

export const DIRECTORY = '/data';
export const PASSWORD = 'secret';
export const MEMBERS_PATH = '/etc/vedette-members';
const CONFIG_PATH = '/etc/vedette.conf';
/** The time from the spawn of a component to its first instruction. */
const COMPONENT_START_MS = 120;
const POLL_INTERVAL_MS = 20;
const QUOTA_PERIOD_MS = 100;
const ADMIN_COMMAND_TIMEOUT_MS = 30_000;

/** The command line of a member. Machines are named by their host names. */
export interface ServedOptions {
  readonly members: readonly string[];
  readonly witnesses?: readonly string[];
  readonly isCluster?: boolean;
  /** `--shards` */
  readonly shardCount?: number;
  /** The member follows the file {@link MEMBERS_PATH}, which has `members` at its start. */
  readonly hasMembersFile?: boolean;
  /** The machine's name in the list, if it is not its host name. */
  readonly self?: string;
  /** Whether `--bind` names the machine's address. Otherwise the member listens on all. */
  readonly bindsOwnAddress?: boolean;
  readonly isOpenToClients?: boolean;
  readonly isDiscoveryOpen?: boolean;
  readonly externalReplicaLogin?: MemberSettings['externalReplicaLogin'];
  readonly refusesWhenCutOff?: boolean;
  readonly isEphemeral?: boolean;
  readonly markerFile?: string;
  /** What the member's backup location shows. */
  readonly backupEvidence?: DataEvidence;
  /** `--maxmemory` */
  readonly maxMemoryBytes?: number;
  /** The machine's memory, from which a member with `--shards` derives its budget. */
  readonly totalMemoryBytes?: number;
  readonly bufferBytes?: MemberSettings['bufferBytes'];
  readonly zone?: string;
  readonly shardLabel?: string;
  readonly clock?: ClockPlan;
  readonly downAfterMs?: number;
  /** The member behaves as without `--down-after`. */
  readonly watchesMachines?: boolean;
  /** By default as for the flag: 30 s with `watchesMachines`, and none without. */
  readonly busyTimeoutMs?: number;
  readonly directives?: readonly string[];
}

/** One machine, and the latest process of its member. */
export interface ServedMachine {
  options: ServedOptions;
  /** The lines of the password file. */
  passwords: readonly string[];
  process: VirtualProcess;
  member: Member | null;
  /** The reason why the member has exited by itself. */
  failure: ServeError | null;
}

interface AdminCommandRequest {
  readonly adminCommand: AdminCommand;
  readonly subject?: string;
  readonly password?: string;
  readonly timeoutMs: number;
}

export class ServedWorld {
  readonly virtualWorld: VirtualWorld;
  /** The servers and sentinels. A server has the name of its machine. */
  readonly components: SimulatedWorld;
  /** Called for each component's process as soon as it exists. */
  onSpawn: (kind: ComponentKind, process: VirtualProcess) => void = () => undefined;
  readonly machines = new Map<string, ServedMachine>();
  /** By the name of a component's process: notifies its member of the exit. */
  private readonly exitListeners = new Map<string, (how: string) => void>();
  /** By the name of the process. */
  private readonly latestComponents = new Map<string, SimulatedMember>();

  constructor(
    options: WorldOptions = {},
    private readonly logLevel: LogLevel = 'nothing',
  ) {
    this.components = new SimulatedWorld(options);
    // The member sees the end of the process, and starts another one.
    this.components.onStartFailure = () => undefined;
    this.virtualWorld = this.components.virtualWorld;
    const { onExit } = this.virtualWorld;
    this.virtualWorld.onExit = (process, code) => {
      onExit?.(process, code);
      this.exitListeners.get(process.name)?.(`status ${code}`);
    };
  }

  get nowMs(): number {
    return this.virtualWorld.nowMs;
  }

  /** Starts a member unless one runs. Without options it gets those of its last start. */
  start(host: string, given?: ServedOptions, passwords?: readonly string[]): void {
    if (this.isRunning(host)) return;
    const former = this.machines.get(host);
    const options = given ?? this.machine(host).options;
    const process = this.virtualWorld.createProcess(host, options.clock);
    const machine: ServedMachine = {
      options,
      passwords: passwords ?? former?.passwords ?? [PASSWORD],
      process,
      member: null,
      failure: null,
    };
    this.machines.set(host, machine);
    const end = (failure: ServeError | null): void => {
      machine.failure = failure;
      process.exit(failure === null ? 0 : 1);
    };
    try {
      const member = new Member(this.surroundingsOf(host, process), this.settingsOf(host, machine), end);
      machine.member = member;
      this.components.proxyOwners.set(host, member);
      process.processes.onSignal('SIGTERM', () => member.stop());
      if (options.backupEvidence !== undefined) member.setBackupEvidence(options.backupEvidence);
      member.start();
    } catch (error) {
      if (!(error instanceof ServeError)) throw error;
      end(error);
    }
  }

  /** Starts a sidecar proxy without a member. */
  startSidecarProxy(
    host: string,
    options: ServedOptions,
    settings: Partial<SidecarSettings> = {},
  ): SidecarProxy {
    const process = this.virtualWorld.createProcess(host);
    const access = { ...accessOf(options, () => [PASSWORD]), ...settings };
    const front = new SidecarProxy(this.surroundingsOf(host, process), access, parseMemberName(host), () =>
      process.exit(0),
    );
    this.components.proxyOwners.set(host, front);
    front.start();
    return front;
  }

  machine(host: string): ServedMachine {
    const machine = this.machines.get(host);
    if (machine === undefined) throw new Error(`no member was started on ${host}`);
    return machine;
  }

  isRunning(host: string): boolean {
    return this.machines.get(host)?.process.isAlive === true;
  }

  isReady(host: string): boolean {
    return this.isRunning(host) && this.machine(host).member?.isReady === true;
  }

  /** The running server of a machine. @param shard its number, with `--shards` */
  serverOf(host: string, shard?: number): DataService | null {
    return this.latestComponents.get(processName(host, 'server', shard))?.dataService ?? null;
  }

  /** The machines whose servers are masters that may write. */
  get masters(): string[] {
    return this.mastersOf();
  }

  mastersOf(shard?: number): string[] {
    return [...this.machines.keys()].filter(
      (host) => this.serverOf(host, shard)?.replication.group.isLeading === true,
    );
  }

  conditionsOf(host: string): readonly string[] {
    const report = this.isRunning(host) ? this.machine(host).member?.report : undefined;
    return report === undefined ? [] : noteTextsOf(report);
  }

  terminate(host: string): void {
    this.machine(host).process.signal('SIGTERM');
  }

  /** Sends SIGKILL to the member, whose components exit with it. */
  kill(host: string): void {
    this.announceEnd(host, 'kill');
    for (const process of [...this.virtualWorld.host(host).processes]) process.kill();
  }

  killComponent(host: string, kind: ComponentKind, shard?: number): void {
    const name = processName(host, kind, shard);
    const process = this.virtualWorld.process(name);
    if (process?.isAlive !== true) return;
    const part = this.latestComponents.get(name);
    if (part?.isRunning === true) for (const listener of this.components.onKill) listener(part, 'kill');
    process.kill();
    this.exitListeners.get(name)?.('SIGKILL');
  }

  /** Freezes all processes of a machine until the returned function is called. */
  freeze(host: string): () => void {
    const processes = [...this.virtualWorld.host(host).processes];
    for (const process of processes) process.pause();
    return () => processes.forEach((process) => process.resume());
  }

  /** Advances time while these machines run for only a fifth of it, as under a container's CPU quota. */
  starve(hosts: () => readonly string[], forMs: number): void {
    for (const endMs = this.nowMs + forMs; this.nowMs < endMs; this.advance(0.2 * QUOTA_PERIOD_MS)) {
      const resumptions = hosts().map((host) => this.freeze(host));
      this.advance(0.8 * QUOTA_PERIOD_MS);
      for (const resume of resumptions) resume();
    }
  }

  losePower(host: string, torn = true): void {
    this.announceEnd(host, 'power-loss');
    this.virtualWorld.host(host).powerLoss({ torn });
  }

  loseDisk(host: string): void {
    this.announceEnd(host, 'replacement');
    this.virtualWorld.host(host).powerLoss();
    const { disk } = this.virtualWorld.host(host);
    if (disk.status(DIRECTORY) !== null) disk.removeTree(DIRECTORY);
    disk.syncDirectory('/');
  }

  /** Sends an admin command. Returns the refusal, or null. */
  adminCommand(host: string, adminCommand: AdminCommand, subject?: string, password?: string): string | null {
    const process = this.virtualWorld.createProcess('operator/order', { host: 'operator' });
    let outcome: string | null | undefined;
    this.sendAdminCommand(
      process,
      host,
      { adminCommand, subject, password, timeoutMs: ADMIN_COMMAND_TIMEOUT_MS },
      (refusal) => (outcome = refusal),
    );
    this.virtualWorld.runUntil(() => outcome !== undefined, 2 * ADMIN_COMMAND_TIMEOUT_MS);
    process.exit(0);
    return outcome ?? null;
  }

  /** As {@link adminCommand}, without advancing time. */
  sendAdminCommand(
    process: VirtualProcess,
    host: string,
    { adminCommand, subject, password, timeoutMs }: AdminCommandRequest,
    done: (refusal: string | null) => void,
  ): void {
    const { hash } = process;
    const { options, passwords } = this.machine(host);
    const connection = new ClientConnection(process, {
      address: addressOf(parseMemberName(options.self ?? host), 'peers'),
    });
    const login = passwordLogin(hash, [password ?? passwords[0]]);
    queryMember(
      connection,
      { groupToken: null, ...login, wantsSecret: false, sender: null, order: adminCommand, subject },
      timeoutMs,
      (response) => {
        connection.close();
        done(isError(response) ? response.message : null);
      },
    );
  }

  advance(ms: number): void {
    this.virtualWorld.advance(ms);
  }

  /** Lets time pass until the condition holds. @throws Error if it does not hold in time */
  until(condition: () => boolean, limitMs: number): void {
    this.components.untilHolds(condition, limitMs, () => {
      const conditions = [...this.machines.keys()].map(
        (host) => `${host}: ${this.conditionsOf(host).join(' ')}`,
      );
      return [condition.toString(), ...conditions].join('\n');
    });
  }

  /** As {@link until}, for a caller to which both outcomes mean something. The linter demands that it uses the result. */
  holdsWithin(condition: () => boolean, limitMs: number): boolean {
    const endMs = this.nowMs + limitMs;
    while (!condition()) {
      if (this.nowMs > endMs) return false;
      this.advance(POLL_INTERVAL_MS);
    }
    return true;
  }

  private announceEnd(host: string, how: 'kill' | 'power-loss' | 'replacement'): void {
    for (const part of this.components.members) {
      if (part.isRunning && part.host.name === host)
        this.components.onKill.forEach((listener) => listener(part, how));
    }
  }

  private componentOf(
    host: string,
    kind: ComponentKind,
    configPath: string,
    shard?: number,
  ): SimulatedMember {
    const { self = host, isCluster = false } = this.machine(host).options;
    const definition = {
      name: kind === 'server' && shard === undefined ? host : processName(host, kind, shard),
      host,
      kind,
      port:
        shard !== undefined
          ? shardPorts(parseMemberName(self), shard)[0]
          : addressOf(parseMemberName(self), isCluster ? 'clients' : kind).port,
      lines: [],
      logLevel: this.logLevel,
      part: { processName: processName(host, kind, shard), configPath },
    };
    return (
      this.components.members.find(({ name }) => name === definition.name) ??
      this.components.register(definition)
    );
  }

  private settingsOf(host: string, machine: ServedMachine): MemberSettings {
    const { options, process } = machine;
    const { directives = [] } = options;
    process.host.disk.put(CONFIG_PATH, `${directives.join('\n')}\n`);
    const valueOf = (name: string): string | undefined =>
      directives.find((line) => line.startsWith(`${name} `))?.slice(name.length + 1);
    const logName = valueOf('appendfilename') ?? 'appendonly.aof';
    return {
      ...accessOf(options, () => machine.passwords),
      ...(options.bindsOwnAddress === true ? { bindHost: process.host.address } : {}),
      currentList: options.hasMembersFile === true ? this.membersFileOf(host, machine) : undefined,
      self: parseMemberName(options.self ?? host),
      machineAddresses: [process.host.address],
      directory: DIRECTORY,
      markerFile: options.markerFile,
      isOpenToClients: options.isOpenToClients,
      isDiscoveryOpen: options.isDiscoveryOpen,
      externalReplicaLogin: options.externalReplicaLogin,
      refusesWhenCutOff: options.refusesWhenCutOff,
      zone: options.zone ?? '',
      shardLabel: options.shardLabel ?? '',
      downAfterMs: options.downAfterMs ?? 1000,
      watchesMachines: options.watchesMachines,
      busyTimeoutMs:
        options.busyTimeoutMs ?? (options.watchesMachines === true ? DEFAULT_BUSY_TIMEOUT_MS : undefined),
      totalMemoryBytes: options.totalMemoryBytes,
      memoryBudgetBytes: options.maxMemoryBytes ?? 2 ** 30,
      bufferBytes: options.bufferBytes,
      hasMaxmemoryFlag: options.maxMemoryBytes !== undefined,
      tlsFiles: null,
      config: {
        path: CONFIG_PATH,
        snapshotFile: 'dump.rdb',
        legacyAofFile: logName,
        manifestFile: `${valueOf('appenddirname') ?? 'appendonlydir'}/${logName}.manifest`,
      },
      logLevel: this.logLevel,
      logFormat: 'redis',
    };
  }

  private membersFileOf(host: string, { options, process }: ServedMachine): MemberSettings['currentList'] {
    process.host.disk.put(MEMBERS_PATH, options.members.join());
    const log = this.surroundingsOf(host, process).logOf('member');
    return watchMembersFile(
      process.disk,
      log,
      MEMBERS_PATH,
      parseMemberName(options.self ?? host),
      accessOf(options, () => []).list,
    );
  }

  private surroundingsOf(host: string, process: VirtualProcess): Machine {
    const log = createLogger({
      platform: process,
      level: this.logLevel,
      file: '',
      role: 'P',
      format: 'redis',
    });
    return {
      platform: process,
      network: process.network,
      logOf: () => log,
      startProcess: (kind, path, onExit, shard) =>
        this.startComponent(host, kind, path, onExit, shard?.number),
    };
  }

  private startComponent(
    host: string,
    kind: ComponentKind,
    path: string,
    onExit: (how: string) => void,
    shard?: number,
  ): RunningProcess {
    const machine = this.machine(host);
    const name = processName(host, kind, shard);
    const process = this.virtualWorld.createProcess(name, { ...machine.options.clock, host });
    const part = this.componentOf(host, kind, path, shard);
    this.latestComponents.set(name, part);
    const notify = (how: string): void => {
      this.exitListeners.delete(name);
      machine.process.post(() => onExit(how));
    };
    this.exitListeners.set(name, notify);
    let isListening = false;
    process.post(() => {
      isListening = true;
      try {
        part.startIn(process);
      } catch (error) {
        if (!(error instanceof Error)) throw error;
        this.components.onStartFailure(part, error.message);
      }
    }, COMPONENT_START_MS);
    this.onSpawn(kind, process);
    return {
      kill: (signal) => {
        if (signal === 'SIGTERM' && isListening) process.signal(signal);
        else if (process.isAlive) this.killComponent(host, kind, shard);
      },
    };
  }
}

export function processName(host: string, kind: ComponentKind, shard?: number): string {
  return `${host}/${shard === undefined ? kind : shardName({ number: shard })}`;
}

function accessOf(options: ServedOptions, passwords: () => readonly string[]): AccessSettings {
  const namesOf = (hosts: readonly string[] = []) => hosts.map((host) => parseMemberName(host));
  const list = checkedList(
    namesOf(options.members),
    namesOf(options.witnesses),
    options.isCluster === true,
    options.shardCount,
  );
  return { list, bindHost: '0.0.0.0', passwords, listenTls: null, isEphemeral: options.isEphemeral };
}
