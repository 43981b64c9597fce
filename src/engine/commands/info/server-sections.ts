/** INFO sections about the process and its connections: server, clients, cpu, modules, cluster. */
import { displayPort } from '../../../base/config/client-port.js';
import { supervisorOf } from '../../../base/config/process-supervisor.js';
import { VEDETTE_VERSION } from '../../../base/config/version.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import type { InfoSection, InfoWriter } from '../../server/info.js';
import type { Server } from '../../server/server.js';
import { wallMicroseconds } from '../../server/statistics/wall-clock.js';

const SECONDS_PER_DAY = 86400;
const LRU_CLOCK_MASK = 0xffffff;

export function serverSection(server: Server): InfoSection {
  return {
    name: 'server',
    title: 'Server',
    isDefault: true,
    inAll: true,
    write: (info) => write(server, info),
  };
}

function write(server: Server, info: InfoWriter): void {
  const { platform, config, statistics, shutdown } = server;
  const { processes, clock } = platform;
  const uptimeSeconds = Math.max(0, Math.floor((clock.nowMs() - statistics.startedAtMs) / 1000));
  info.field('redis_version', config.values['reported-redis-version']);
  info.field('vedette_version', VEDETTE_VERSION);
  info.field('redis_git_sha1', '00000000');
  info.field('redis_git_dirty', 0);
  info.field('redis_build_id', '0000000000000000');
  info.field('redis_mode', server.mode);
  info.field('os', bytesFromText(processes.operatingSystem));
  info.field('arch_bits', 64);
  info.field('monotonic_clock', 'hrtime');
  info.field('multiplexing_api', 'libuv');
  info.field('atomicvar_api', 'none');
  info.field('gcc_version', '0.0.0');
  info.field('process_id', processes.pid);
  info.field('process_supervised', supervisorOf(config, processes) ?? 'no');
  info.field('run_id', server.runId);
  info.field('tcp_port', displayPort(config.values));
  info.field('server_time_usec', wallMicroseconds(clock));
  info.field('uptime_in_seconds', uptimeSeconds);
  info.field('uptime_in_days', Math.floor(uptimeSeconds / SECONDS_PER_DAY));
  info.field('hz', config.values.hz);
  info.field('configured_hz', config.values.hz);
  info.field('lru_clock', Math.floor(server.keyspace.nowMs / 1000) & LRU_CLOCK_MASK);
  info.field('executable', bytesFromText(processes.executablePath));
  info.field('config_file', bytesFromText(config.filePath ?? ''));
  info.field('io_threads_active', 0);
  const { remainingMs } = shutdown;
  if (remainingMs !== null) info.field('shutdown_in_milliseconds', remainingMs);
  writeListeners(server, info);
}

function writeListeners(server: Server, info: InfoWriter): void {
  const { bind, port, unixsocket, 'tls-port': tlsPort } = server.config.values;
  const addresses = bind.map((address) => `,bind=${address}`).join('');
  let number = 0;
  if (port > 0) info.field(`listener${number++}`, `name=tcp${addresses},port=${port}`);
  if (unixsocket !== '') info.field(`listener${number}`, `name=unix,bind=${unixsocket}`);
  if (tlsPort > 0) info.field('listener2', `name=tls${addresses},port=${tlsPort}`);
}

export function clientsSection(server: Server): InfoSection {
  return {
    name: 'clients',
    title: 'Clients',
    isDefault: true,
    inAll: true,
    write: (info) => {
      const { internalTraffic } = server.clients;
      const totals = server.clients.totals.read();
      info.field(
        'connected_clients',
        server.clients.count - internalTraffic.count(() => true) - totals.replicas,
      );
      info.field('cluster_connections', server.ports.cluster?.busConnections() ?? 0);
      info.field('maxclients', server.config.values.maxclients);
      info.field('client_recent_max_input_buffer', totals.maxInputBytes);
      info.field('client_recent_max_output_buffer', totals.maxOutputBytes);
      info.field(
        'blocked_clients',
        server.blocking.blockedClients +
          server.pause.postponedCount +
          server.keyLocks.waitingCount -
          internalTraffic.count(({ blocked }) => blocked !== null),
      );
      info.field('tracking_clients', server.tracking.clientCount);
      info.field('pubsub_clients', totals.subscribers);
      info.field('watching_clients', totals.watchers);
      info.field('clients_in_timeout_table', totals.blockedWithTimeout);
      info.field('total_watched_keys', server.watching.keyCount);
      info.field('total_blocking_keys', server.blocking.waitedKeyCount);
      info.field('total_blocking_keys_on_nokey', server.blocking.waitedForDeletionCount);
      const { applications } = totals;
      if (applications === null) return;
      info.field('application_clients', applications.clients);
      info.field('application_commands', applications.commands);
    },
  };
}

export function cpuSection(server: Server): InfoSection {
  return {
    name: 'cpu',
    title: 'CPU',
    isDefault: true,
    inAll: true,
    write: (info) => {
      const { user, system } = server.platform.processes.cpuSeconds();
      info.field('used_cpu_sys', system.toFixed(6));
      info.field('used_cpu_user', user.toFixed(6));
      info.field('used_cpu_sys_children', '0.000000');
      info.field('used_cpu_user_children', '0.000000');
      info.field('used_cpu_sys_main_thread', system.toFixed(6));
      info.field('used_cpu_user_main_thread', user.toFixed(6));
    },
  };
}

/** The section is always empty, because this server cannot load modules. */
export const modulesSection: InfoSection = {
  name: 'modules',
  title: 'Modules',
  isDefault: true,
  inAll: true,
  write: () => undefined,
};

export function clusterSection(server: Server): InfoSection {
  return {
    name: 'cluster',
    title: 'Cluster',
    isDefault: true,
    inAll: true,
    write: (info) => info.field('cluster_enabled', server.mode === 'cluster'),
  };
}
