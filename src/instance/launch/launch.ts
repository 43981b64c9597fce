/**
 * Starts a server or sentinel from a command line: configuration, daemonizing, log, listening, loading, signals. data-server.ts and
 * sentinel-server.ts compose the components of the server itself.
 *
 * A problem that prevents the start is written to standard error or the log, and a daemon also reports it to the process that started it.
 * The process then exits with status 1.
 */

import { displayPort } from '../../base/config/client-port.js';
import { loadConfig } from '../../base/config/config-file.js';
import type { OtherLines } from '../../base/config/config-file.js';
import { ConfigFileError, ConfigFileUnreadable } from '../../base/config/errors.js';
import { ServerConfig } from '../../base/config/server-config.js';
import { supervisorOf } from '../../base/config/process-supervisor.js';
import { REDIS_VERSION, VEDETTE_VERSION } from '../../base/config/version.js';
import { createLogger } from '../../base/log/logger.js';
import type { ServerLog } from '../../base/log/logger.js';
import type { HostProcess } from '../../base/platform/host-process.js';
import type { Platform } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import { bytesFromText, textFromBytes } from '../../base/resp/ascii.js';
import { ClusterStartError } from '../../cluster/nodes-file/open-nodes-file.js';
import { AclStartError } from '../../engine/server/acl/acl.js';
import { logoLines, usage, versionLine } from './banner.js';
import { reportFatalSignals, reportUnexpectedErrors } from './bug-report.js';
import { parseCommandLine } from './command-line.js';
import type { StartRequest } from './command-line.js';
import { LOCK_FILE, memberDirectoryOf } from './member-files.js';
import { OomScore } from './oom-score.js';
import { firstSpareDescriptor, limitClients } from './open-files-limit.js';
import { PidFile } from './pid-file.js';
import { keepTitle } from './process-title.js';
import { READY, type Compose, type Service } from './server-lifecycle.js';
import { shutDownOnSignals } from './signals.js';
import { startService, type StartListener } from './start-service.js';
import { SystemdSupervision } from './systemd-supervision.js';
import { testConfig } from './test-config.js';

/** The functions that compose the two kinds of servers. Their code is only loaded when it is needed. */
export interface Composers {
  readonly server: () => Promise<Compose>;
  readonly sentinel: () => Promise<Compose>;
}

export function launch(platform: Platform, host: HostProcess, composers: Composers): void {
  const request = parseCommandLine(host.programName, host.args);
  switch (request.kind) {
    case 'version':
      platform.logs
        .standardOutput()
        .write(versionLine(host.programName.includes('sentinel') ? 'sentinel' : 'server'));
      return;
    case 'help':
      platform.logs.standardError().write(usage(host.programName));
      platform.processes.exit(1);
      return;
    case 'unsupported':
      platform.logs.standardError().write(`${request.option} is not supported by ${host.programName}\n`);
      platform.processes.exit(1);
      return;
    case 'test-config': {
      const { start } = request;
      const input = start.readStandardInput ? host.readStandardInput().latin1Slice() : null;
      void composers[start.mode]().then((compose) =>
        testConfig(platform, start, input, compose, (status) => platform.processes.exit(status)),
      );
      return;
    }
    case 'start':
      new Launch(platform, host, composers, request).start();
  }
}

class Launch {
  private readonly config: ServerConfig;
  private readonly startDirectory: string;
  private standardInput: Buffer | null = null;
  private log: ServerLog;
  private pidFile: PidFile | null = null;
  private supervision: SystemdSupervision | null = null;

  constructor(
    private readonly platform: Platform,
    private readonly host: HostProcess,
    private readonly composers: Composers,
    private readonly request: StartRequest,
  ) {
    this.startDirectory = platform.processes.workingDirectory;
    this.config = new ServerConfig(platform.processes, request.mode);
    // This log goes to standard output, until the configuration is known.
    this.log = this.createLog();
  }

  start(): void {
    const { request, platform, host, config } = this;
    if (request.readStandardInput) this.standardInput = host.readStandardInput();
    const lines = this.readConfiguration();
    if (lines === null || !this.checkSentinelFile()) return;
    // A supervisor watches the process that it has started, so that process must not go to the background.
    const isSupervised = supervisorOf(config, platform.processes) !== null;
    if (config.values.daemonize && host.daemonStarter === null && !isSupervised) {
      this.daemonize();
      return;
    }
    this.log = this.createLog();
    if (!this.lockMemberDirectory()) return;
    config.follow(['loglevel', 'log-format', 'log-timestamp-format'], (values) => {
      this.log.level = values.loglevel;
      this.log.setFormat(values['log-format'], values['log-timestamp-format']);
    });
    reportUnexpectedErrors(host, this.log, platform.processes);
    this.logStart(lines);
    this.supervision = SystemdSupervision.begin(config, platform.processes, this.log);
    const composer = request.mode === 'sentinel' ? this.composers.sentinel : this.composers.server;
    void composer().then((compose) => this.run(compose, lines));
  }

  /** Returns null if the configuration was refused. The problem has then already been reported. */
  private readConfiguration(): OtherLines | null {
    const { request, platform } = this;
    try {
      return loadConfig(this.config, platform.disk, {
        path: request.path === null ? null : platform.disk.absolutePath(request.path),
        standardInput: this.standardInput?.latin1Slice() ?? null,
        options: request.options,
      });
    } catch (error) {
      if (error instanceof ConfigFileError) this.failAtConfiguration(error);
      else if (error instanceof ConfigFileUnreadable) this.fail(error.message);
      else throw error;
      return null;
    }
  }

  /** A sentinel needs a writable configuration file, because it keeps its state there. */
  private checkSentinelFile(): boolean {
    const { filePath } = this.config;
    if (this.request.mode !== 'sentinel') return true;
    if (filePath === null) {
      this.fail('Sentinel needs config file on disk to save state. Exiting...');
      return false;
    }
    try {
      this.platform.disk.appendFileSync(filePath, Buffer.alloc(0));
      return true;
    } catch (error) {
      this.fail(`Sentinel config file ${filePath} is not writable: ${systemErrorText(error)}. Exiting...`);
      return false;
    }
  }

  /** A manually started server must not share its directory with a member of `vedette serve`. */
  private lockMemberDirectory(): boolean {
    const { disk } = this.platform;
    const path = disk.absolutePath(LOCK_FILE);
    const isStartedManually = this.request.mode === 'server' && memberDirectoryOf(this.config, disk) === null;
    if (!isStartedManually || disk.statusSync(path) === null || this.host.lockDirectory?.(path) !== 'taken')
      return true;
    this.fail(
      `${disk.absolutePath('.')} is the data directory of a running member of vedette serve. Stop it, or give another dir.`,
    );
    return false;
  }

  /** Starts this program again as a daemon. This process exits when the daemon is running or has failed. */
  private daemonize(): void {
    const { host, platform } = this;
    host.startInBackground(this.startDirectory, this.standardInput, (outcome) => {
      if (outcome.kind === 'failed') platform.logs.standardError().write(bytesFromText(outcome.report));
      platform.processes.exit(outcome.kind === 'ready' ? 0 : outcome.exitCode);
    });
  }

  private createLog(): ServerLog {
    const { platform, config } = this;
    const { values } = config;
    return createLogger({
      platform,
      level: values.loglevel,
      // An absolute path, so that a later change of directory does not move the log.
      file: values.logfile === '' ? '' : platform.disk.absolutePath(textFromBytes(values.logfile)),
      role: config.mode === 'sentinel' ? 'X' : values.replicaof === null ? 'M' : 'S',
      format: values['log-format'],
      timestampFormat: values['log-timestamp-format'],
    });
  }

  private logStart(lines: OtherLines): void {
    const { log, request, host, platform, config } = this;
    log.notice('Vedette is starting');
    const { pid } = platform.processes;
    log.notice(
      `Vedette version=${VEDETTE_VERSION}, Redis compatibility=${REDIS_VERSION}, pid=${pid}, just started`,
    );
    if (request.isBare) {
      log.warning(
        'Warning: no config file specified, using the default config. ' +
          `In order to specify a config file use ${host.programName} /path/to/redis.conf`,
      );
    } else {
      log.notice('Configuration loaded');
    }
    for (const warning of lines.warnings) log.warning(warning);
    for (const sentence of config.ineffectiveDirectives()) log.warning(sentence);
    limitClients(config, platform.disk, log);
  }

  private run(compose: Compose, lines: OtherLines): void {
    const { platform, config, host, log, request } = this;
    const oomScore = new OomScore(config, platform.disk, log);
    const pidFile = new PidFile(config, platform, log);
    this.pidFile = pidFile;
    const listener: StartListener<Service> = {
      onComposed: ({ server, runningMode }) => {
        server.clients.admission.firstSpareDescriptor = firstSpareDescriptor(platform.disk);
        pidFile.write(host.daemonStarter !== null);
        keepTitle(host, config, runningMode);
        this.showLogo(runningMode);
        shutDownOnSignals(server.shutdown, config, platform.processes, log);
        reportFatalSignals(server, log, platform.processes);
        oomScore.follow(config.values.replicaof === null ? 'master' : 'replica');
      },
      onListening: () => {
        host.daemonStarter?.ready();
        if (request.mode === 'server') log.notice('Server initialized');
      },
      onReady: (service, kinds) => {
        if (request.mode === 'server') for (const kind of kinds) log.notice(`${READY} ${kind}`);
        this.supervision?.ready(service);
      },
      onFailure: (problem) => this.fail(problem),
      onRoleChange: (role) => oomScore.follow(role),
      onShutdown: () => pidFile.remove(),
    };
    try {
      startService(compose, { platform, config, log, lines }, listener);
    } catch (error) {
      if (error instanceof ConfigFileError) this.failAtConfiguration(error);
      else if (error instanceof AclStartError || error instanceof ClusterStartError) this.fail(error.message);
      else throw error;
    }
  }

  private fail(text: string): void {
    this.pidFile?.remove();
    for (const line of text.split('\n')) this.log.warning(bytesFromText(line));
    this.host.daemonStarter?.report(`${text}\n`);
    this.platform.processes.exit(1);
  }

  private failAtConfiguration(error: ConfigFileError): void {
    this.platform.logs.standardError().write(bytesFromText(error.report()));
    this.host.daemonStarter?.report(error.report());
    this.platform.processes.exit(1);
  }

  private showLogo(runningMode: Service['runningMode']): void {
    const { values } = this.config;
    const isInteractive = values.logfile === '' && this.host.outputIsTerminal;
    if (!isInteractive && !values['always-show-logo']) {
      this.log.notice(`Running mode=${runningMode}, port=${displayPort(values)}.`);
      return;
    }
    const { pid } = this.platform.processes;
    for (const line of logoLines({ runningMode, port: displayPort(values), pid })) this.log.notice(line);
  }
}
