/**
 * The platform for topologies inside this process. Starting one of this package's programs creates an embedded
 * process, and files are in memory unless real ones are requested. `src/apps/topologies` uses it like a platform with
 * real processes.
 *
 * The calling program is outside of all faults: this platform's own connections are never cut or delayed.
 */
import type { FailoverEvent } from '../../failover/events.js';
import { launch } from '../../instance/launch/launch.js';
import type { Compose, ServiceDependencies, Service } from '../../instance/launch/server-lifecycle.js';
import {
  createMemoryDisk,
  EmbeddedLinks,
  EmbeddedProcess,
  ObserverNetwork,
} from '../../base/platform/embedded/index.js';
import type { HostProcess } from '../../base/platform/host-process.js';
import type {
  ChildExit,
  ChildOptions,
  ChildProcess,
  Disk,
  Network,
  Platform,
  Processes,
} from '../../base/platform/platform.js';
import type { FileSystem } from '../../base/platform/virtual/index.js';
import { SpawnOverride } from './spawn-override.js';

export interface EmbeddedPlatformOptions {
  /** Use real files instead of files in memory. */
  readonly hasFiles: boolean;
  readonly onLogLine: (member: string, line: string) => void;
  readonly onFailoverEvent: (member: string, event: FailoverEvent) => void;
}

interface FailoverEvents {
  on(event: 'failover', listener: (event: FailoverEvent) => void): unknown;
}

export class EmbeddedPlatform implements Platform {
  readonly clock: Platform['clock'];
  readonly timers: Platform['timers'];
  readonly random: Platform['random'];
  readonly memory: Platform['memory'];
  readonly logs: Platform['logs'];
  readonly hash: Platform['hash'];
  readonly tls: Platform['tls'];
  readonly network: Network;
  readonly disk: Disk;
  readonly processes: Processes;
  readonly links: EmbeddedLinks;
  private readonly fileSystem: FileSystem | null;

  constructor(
    private readonly base: Platform,
    private readonly options: EmbeddedPlatformOptions,
  ) {
    this.clock = base.clock;
    this.timers = base.timers;
    this.random = base.random;
    this.memory = base.memory;
    this.logs = base.logs;
    this.hash = base.hash;
    this.tls = base.tls;
    this.links = new EmbeddedLinks(base);
    this.network = new ObserverNetwork(base.network, this.links);
    const inMemory = options.hasFiles ? null : createMemoryDisk(base);
    this.fileSystem = inMemory?.fileSystem ?? null;
    this.disk = inMemory?.disk ?? base.disk;
    this.processes = new SpawnOverride(base.processes, (...request) => this.start(...request));
  }

  private start(
    program: string,
    args: readonly string[],
    options: ChildOptions,
    onExit: (error: Error | null, exit: ChildExit) => void,
  ): ChildProcess | null {
    const programName = baseName(program);
    if (programName !== 'vedette-server' && programName !== 'vedette-sentinel') return null;
    const directory = options.workingDirectory ?? this.base.processes.workingDirectory;
    const name = baseName(directory);
    const process = new EmbeddedProcess(this.base, {
      name,
      links: this.links,
      fileSystem: this.fileSystem,
      workingDirectory: directory,
      onOutput: (line, destination) => {
        if (destination === 'stderr') options.onOutput?.('stderr', line);
        else this.options.onLogLine(name, line);
      },
      onExit: (exit) => onExit(null, exit),
    });
    launch(process, hostOf(programName, args), {
      server: async () => {
        const { composeDataServer } = await import('../../instance/launch/data-server.js');
        return this.observed(name, composeDataServer, ({ cluster }) => cluster?.events);
      },
      sentinel: async () => {
        const { composeSentinelServer } = await import('../../instance/launch/sentinel-server.js');
        return this.observed(name, composeSentinelServer, ({ sentinel }) => sentinel.events);
      },
    });
    return {
      pid: process.processes.pid,
      kill: (signal) => process.signal(signal),
      write: () => undefined,
      endInput: () => undefined,
      unref: () => undefined,
    };
  }

  /** Wraps a compose function, to report the failover events of the composed service. */
  private observed<Composed extends Service>(
    name: string,
    compose: (parts: ServiceDependencies) => Composed,
    eventsOf: (service: Composed) => FailoverEvents | undefined,
  ): Compose {
    return (ingredients) => {
      const service = compose(ingredients);
      eventsOf(service)?.on('failover', (event) => this.options.onFailoverEvent(name, event));
      return service;
    };
  }
}

/** The host process as an executable sees it. An embedded process has no terminal, title or standard input of its own. */
function hostOf(programName: string, args: readonly string[]): HostProcess {
  return {
    programName,
    args: [...args],
    outputIsTerminal: false,
    daemonStarter: null,
    readStandardInput: () => Buffer.alloc(0),
    setTitle: () => undefined,
    onUnexpectedError: () => undefined,
    startInBackground: (_directory, _input, callback) =>
      callback({
        kind: 'failed',
        report: 'An embedded server cannot daemonize.\n',
        exitCode: 1,
      }),
  };
}

function baseName(path: string): string {
  return path.split(/[/\\]/).at(-1) ?? path;
}
