/**
 * Composes a server, starts it and shuts it down. Real processes (launch.ts) and those of the simulator start with this function, so that
 * both have the same sequence: compose, listen, load.
 */
import { withoutUserData } from '../../base/log/user-data-redaction.js';
import { Listeners, type ListenerKind } from './listeners.js';
import { addressBookOf, memberDirectoryOf } from './member-files.js';
import type { Role, Service, ServiceDependencies } from './server-lifecycle.js';

/** Callbacks for the steps of a server's start, implemented by the process that hosts it. */
export interface StartListener<Composed extends Service> {
  /** The server is composed, and nothing has started yet. */
  onComposed(service: Composed): void;
  /** The server listens. It loads its data next. */
  onListening?(): void;
  /** The server has loaded its data and accepts commands. */
  onReady(service: Composed, kinds: readonly ListenerKind[]): void;
  /** The server cannot start. The process has to exit. */
  onFailure(problem: string): void;
  onRoleChange?(role: Role): void;
  /** The server has shut down, and the process exits next. */
  onShutdown?(): void;
}

/** @throws the errors of the composer, for a configuration that one of the components refuses */
export function startService<Composed extends Service>(
  compose: (dependencies: ServiceDependencies) => Composed,
  dependencies: Omit<ServiceDependencies, 'onRoleChange' | 'exit'>,
  listener: StartListener<Composed>,
): void {
  const { platform, config, log } = dependencies;
  const onRoleChange = (role: Role): void => {
    log.role = role === 'master' ? 'M' : 'S';
    listener.onRoleChange?.(role);
  };
  config.follow(
    ['hide-user-data-from-log'],
    (values) => (log.hidesUserData = values['hide-user-data-from-log']),
  );
  if (config.filePath !== null && memberDirectoryOf(config, platform.disk) !== null)
    platform.network.useAddressBook?.(addressBookOf(platform.disk, config.filePath));
  const exit = (): void => {
    listeners.close();
    service.release?.();
    listener.onShutdown?.();
    platform.processes.exit(0);
  };
  const service = compose({ ...dependencies, onRoleChange, exit });
  const { clients, tls } = service.server;
  const listeners = new Listeners({
    network: platform.network,
    config,
    log,
    onConnection: (connection) => clients.accept(connection),
    tlsSettings: tls.forClients,
    admitsHandshake: clients.admitsHandshake,
  });
  listener.onComposed(service);
  if (!tls.start()) {
    listener.onFailure('Failed to configure TLS. Check logs for more info.');
    return;
  }
  listeners.start((listenProblem) => {
    // The port is checked before the file locks, so that a second start with the same configuration fails on its port, as in Redis.
    const conflict = listenProblem ?? service.lockFiles?.() ?? null;
    if (conflict !== null) {
      listener.onFailure(conflict);
      return;
    }
    listener.onListening?.();
    service.start((problem) => {
      if (problem === null) listener.onReady(service, listeners.kinds);
      else listener.onFailure(log.hidesUserData ? withoutUserData(problem) : problem);
    });
  });
}
