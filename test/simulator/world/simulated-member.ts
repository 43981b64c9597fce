/**
 * One server or sentinel of a simulated world: its configuration file, and its current process.
 *
 * It composes the product's code as the executables do, starting from the configuration file on the virtual disk.
 */
import type { DataService } from '../../../src/instance/launch/data-server.js';
import type { SentinelService } from '../../../src/instance/launch/sentinel-server.js';
import type { LogLevel } from '../../../src/base/log/logger.js';
import { pushAll } from '../../../src/base/platform/arrays.js';
import type {
  ProcessOptions,
  VirtualHost,
  VirtualProcess,
  VirtualWorld,
} from '../../../src/base/platform/virtual/index.js';
import { startSimulatedService, type MemberKind, type MemberService } from './simulated-service.js';

export interface MemberDefinition {
  /** Name of the member, its process and its host. */
  readonly name: string;
  /** The name of a host that it shares with other members. */
  readonly host?: string;
  readonly kind: MemberKind;
  readonly port: number;
  /** The configuration file at the first start. Later starts read the file as the process left it. */
  readonly lines: readonly string[];
  /** Only for a component of `vedette serve`, whose member writes the file and creates the process. */
  readonly part?: { readonly processName: string; readonly configPath: string };
  /** The log level; `verbose` when absent. It does not influence a run. */
  readonly logLevel?: LogLevel;
  /** The clocks of the process. */
  readonly clock?: Pick<ProcessOptions, 'wallClockOffsetMs' | 'clockRate'>;
}

/** Gets the result of each start. */
export interface StartObserver {
  /** The process is composed and has not run yet. */
  composed(member: SimulatedMember, service: MemberService): void;
  /** The process has loaded its data and serves clients. */
  started(member: SimulatedMember): void;
  /** The process cannot serve and has ended. */
  failed(member: SimulatedMember, problem: string): void;
}

/** For servers that are no members of a world. */
export const UNOBSERVED: StartObserver = {
  composed: () => undefined,
  started: () => undefined,
  failed: (member, problem) => {
    throw new Error(`${member.name}: ${problem}`);
  },
};

export class SimulatedMember {
  /** Whether the latest process has completed a graceful shutdown. */
  hasShutDown = false;
  private current: { readonly process: VirtualProcess; readonly service: MemberService } | null = null;
  private hasFile: boolean;
  /** The configuration of an empty machine. */
  private readonly firstLines: string[];

  constructor(
    readonly virtualWorld: VirtualWorld,
    readonly definition: MemberDefinition,
    private readonly observer: StartObserver,
  ) {
    this.firstLines = [...definition.lines];
    this.hasFile = definition.part !== undefined;
  }

  get name(): string {
    return this.definition.name;
  }

  get kind(): MemberKind {
    return this.definition.kind;
  }

  get host(): VirtualHost {
    return this.virtualWorld.host(this.definition.host ?? this.name);
  }

  /** Numeric address of its host. */
  get address(): string {
    return this.host.address;
  }

  get port(): number {
    return this.definition.port;
  }

  /** Path of the configuration file on the virtual disk. */
  get configPath(): string {
    const own = `/${this.name}/${this.kind === 'sentinel' ? 'sentinel' : 'redis'}.conf`;
    return this.definition.part?.configPath ?? own;
  }

  /** True from the start of a process to its end, also while it is paused. */
  get isRunning(): boolean {
    return this.current?.process.isAlive === true;
  }

  get isPaused(): boolean {
    return this.isRunning && this.process.isPaused;
  }

  /** The latest process, alive or ended. */
  get process(): VirtualProcess {
    const process = this.virtualWorld.process(this.definition.part?.processName ?? this.name);
    if (process === null) throw new Error(`${this.name} was never started`);
    return process;
  }

  /** The service of the running process; null: no process runs. */
  get service(): MemberService | null {
    return this.isRunning ? this.current!.service : null;
  }

  /** The service, if it is a data server. */
  get dataService(): DataService | null {
    const { service } = this;
    return service !== null && 'replication' in service ? service : null;
  }

  /** The service, if it is a sentinel. */
  get sentinelService(): SentinelService | null {
    const { service } = this;
    return service !== null && 'sentinel' in service ? service : null;
  }

  /**
   * Starts a process on the data that the disk holds. Does nothing when one runs.
   * @throws the error that prevented the start; the process has ended then
   */
  start(): void {
    if (this.isRunning) return;
    const process = this.virtualWorld.createProcess(this.name, {
      ...this.definition.clock,
      host: this.host.name,
    });
    this.startIn(process);
  }

  /** As {@link start}, in a process that exists. */
  startIn(process: VirtualProcess): void {
    try {
      this.compose(process);
    } catch (error) {
      process.exit(1);
      throw error;
    }
  }

  private compose(process: VirtualProcess): void {
    const { definition } = this;
    if (!this.hasFile) this.appendConfiguration([]);
    startSimulatedService(
      process,
      { kind: this.kind, path: this.configPath, level: definition.logLevel ?? 'verbose' },
      {
        onComposed: (service) => {
          this.current = { process, service };
          this.hasShutDown = false;
          this.observer.composed(this, service);
        },
        onReady: () => this.observer.started(this),
        onShutdown: () => (this.hasShutDown = true),
        onFailure: (problem) => {
          process.exit(1);
          this.observer.failed(this, problem);
        },
      },
    );
  }

  /** Adds lines to the configuration file, for the next start and for machines that replace this one. */
  appendConfiguration(lines: readonly string[]): void {
    const former = this.hasFile ? [this.fileText(this.configPath) ?? ''] : this.firstLines;
    this.host.disk.put(this.configPath, `${[...former, ...lines].join('\n')}\n`);
    pushAll(this.firstLines, lines);
    this.hasFile = true;
  }

  /** The content of a file on the host's disk; null: no such file. */
  fileText(path: string): string | null {
    return this.host.disk.text(path);
  }

  /** The content that the file would have after a power failure now; null: no such file. */
  durableText(path: string): string | null {
    return this.host.disk.durableText(path);
  }

  /** Kills the process immediately, as SIGKILL does. Written data stay on the disk. */
  kill(): void {
    this.process.kill();
  }

  /**
   * The machine is lost. The next process starts on an empty disk, with the first configuration.
   * @param keepsIdentity a cluster node keeps its nodes.conf, so that it needs no operator to join again
   */
  replaceMachine(keepsIdentity = true): void {
    this.losePower(false);
    const { disk } = this.host;
    const nodesPath = `/${this.name}/nodes.conf`;
    const identity = keepsIdentity ? disk.durableText(nodesPath) : null;
    for (const name of disk.list('/')) disk.removeTree(`/${name}`);
    if (identity !== null) disk.put(nodesPath, identity);
    this.hasFile = false;
  }

  /** The machine loses power. Data that were not synced are lost; with `torn` a part of them survives. */
  losePower(torn: boolean): void {
    this.host.powerLoss({ torn });
  }
}
