/** The real environment of a member: child processes that exit with it, and one log in which each line names its component. */
import { createLogger, type Logger } from '../../../base/log/logger.js';
import type { Network, Platform } from '../../../base/platform/platform.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import { ServeError } from '../../../member/model/errors.js';
import { shardName, type ShardId } from '../../../member/model/shard-layout.js';
import type { Machine, ComponentKind, RunningProcess } from '../../../member/model/settings.js';
import { OrphanProcessReaper } from '../../topologies/orphan-process-reaper.js';
import { executablePath } from '../../topologies/programs.js';
import { platformFor } from '../tls-flags.js';
import { ComponentLogFilter, type PartName } from './component-log-filter.js';
import type { ServeFlags } from './serve-flags.js';

const NAME_WIDTH = 'sentinel'.length;
/**
 * Environment variables that child processes must not inherit. The children get their passwords as hashes, and must not notify a service
 * manager on the member's behalf. They trust only `--cacert`, and loading other CAs would double their start time.
 */
const HIDDEN_VARIABLES = {
  VEDETTE_PASSWORD: '',
  VEDETTE_SOURCE_PASSWORD: '',
  NOTIFY_SOCKET: '',
  NODE_EXTRA_CA_CERTS: '',
};

export class LocalMachine implements Machine {
  readonly network: Network;
  private readonly guard: OrphanProcessReaper;
  private readonly lines: ComponentLogFilter;

  /** @throws ServeError, TlsFileError */
  constructor(
    readonly platform: Platform,
    private readonly flags: ServeFlags,
  ) {
    const { cert, certKey, cacert, loglevel: level, logFormat: format, proxyOnly } = flags;
    this.lines = new ComponentLogFilter({ level, format, hasMember: proxyOnly !== true });
    const usesTls = [cert, certKey, cacert, flags.tls].some((value) => value !== undefined);
    // The clients of a sidecar proxy need no TLS, so the proxy needs no certificate.
    const needsCertificate = proxyOnly !== true || certKey !== undefined;
    if (usesTls && ((needsCertificate && cert === undefined) || (cacert ?? flags.tls) === undefined))
      throw new ServeError('BAD_SETTING', 'TLS needs --cert, --cert-key and --cacert');
    const tls = { ...flags, tls: true, memberCert: true } as const;
    this.network = usesTls ? platformFor(platform, tls, this.logOf('member')).network : platform.network;
    this.guard = new OrphanProcessReaper(platform.processes);
  }

  logOf(component: Exclude<PartName, ComponentKind>, shard?: string): Logger {
    const sink = { write: (line: string) => this.write(component, line, shard) };
    const logs = { standardOutput: () => sink, standardError: () => sink, file: () => sink };
    const { loglevel: level, logFormat: format } = this.flags;
    return createLogger({ platform: { ...this.platform, logs }, level, file: '', role: 'P', format });
  }

  startProcess(
    kind: ComponentKind,
    configPath: string,
    onExit: (how: string) => void,
    shard?: ShardId,
  ): RunningProcess {
    const onLine = (line: string): void => this.write(kind, `${line}\n`, shard && shardName(shard));
    return this.startProgram(`vedette-${kind}`, [configPath], HIDDEN_VARIABLES, onLine, onExit);
  }

  /** Starts an executable of this package that ends with this process. @param onLine gets bytes */
  startProgram(
    name: string,
    args: readonly string[],
    environment: Readonly<Record<string, string>>,
    onLine: (line: string) => void,
    onExit: (how: string) => void,
  ): RunningProcess {
    const unfinished = { stdout: '', stderr: '' };
    const onOutput = (source: 'stdout' | 'stderr', text: string): void => {
      const lines = `${unfinished[source]}${bytesFromText(text)}`.split('\n');
      unfinished[source] = lines.pop() ?? '';
      for (const line of lines) if (line !== '') onLine(line);
    };
    const options = { ...this.guard.options, environment, onOutput };
    const child = this.platform.processes.spawn(executablePath(name), args, options, (error, exit) => {
      if (child !== null) this.guard.ended(child.pid);
      for (const source of ['stdout', 'stderr'] as const) onOutput(source, '\n');
      onExit(error?.message ?? (exit.signal === null ? `status ${exit.code}` : exit.signal));
    });
    return { kill: (signal) => child?.kill(signal) };
  }

  close(): void {
    this.guard.close();
  }

  private write(component: PartName, written: string, shard?: string): void {
    const line = this.lines.filter(component, written, this.platform.clock.monotonicMs(), shard);
    if (line === null) return;
    const output = this.platform.logs.standardOutput();
    if (this.flags.logFormat !== 'json') output.write(`${(shard ?? component).padEnd(NAME_WIDTH)} ${line}`);
    else if (line.startsWith('{"'))
      output.write(`${JSON.stringify({ part: component, shard }).slice(0, -1)},${line.slice(1)}`);
    else
      output.write(
        `${JSON.stringify({ part: component, shard, level: 'warning', time: this.platform.clock.nowMs(), msg: line.trimEnd() })}\n`,
      );
  }
}
