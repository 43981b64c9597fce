/** Starts a server or a sentinel in a virtual process, from its configuration file, as the executables do. */
import { loadConfig } from '../../../src/base/config/config-file.js';
import { ServerConfig } from '../../../src/base/config/server-config.js';
import { composeDataServer, type DataService } from '../../../src/instance/launch/data-server.js';
import { composeSentinelServer, type SentinelService } from '../../../src/instance/launch/sentinel-server.js';
import type { ServiceDependencies } from '../../../src/instance/launch/server-lifecycle.js';
import { shutDownOnSignals } from '../../../src/instance/launch/signals.js';
import { startService, type StartListener } from '../../../src/instance/launch/start-service.js';
import { createLogger, type LogLevel } from '../../../src/base/log/logger.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';

/** A data server (in a cluster or not), or a sentinel. */
export type MemberKind = 'server' | 'sentinel';

/** The service that runs in a member's process. */
export type MemberService = DataService | SentinelService;

/** @throws the error that prevented the start */
export function startSimulatedService(
  process: VirtualProcess,
  { kind, path, level }: { readonly kind: MemberKind; readonly path: string; readonly level: LogLevel },
  listener: StartListener<MemberService>,
): void {
  const config = new ServerConfig(process.processes, kind);
  const lines = loadConfig(config, process.disk, { path, standardInput: null, options: '' });
  const role = kind === 'sentinel' ? 'X' : 'M';
  const log = createLogger({ platform: process, level, file: '', role, format: 'redis' });
  const compose: (parts: ServiceDependencies) => MemberService =
    kind === 'server' ? composeDataServer : composeSentinelServer;
  const onComposed = (service: MemberService): void => {
    shutDownOnSignals(service.server.shutdown, config, process.processes, log);
    listener.onComposed(service);
  };
  startService(compose, { platform: process, config, log, lines }, { ...listener, onComposed });
}
