/** The load metrics that a server reports to its member. */
import { describeOrigin } from '../../engine/server/dispatch/running-command-reporter.js';
import type { Server } from '../../engine/server/server.js';

type ServerParts = Pick<
  Server,
  'clients' | 'cronTimer' | 'keyspace' | 'memory' | 'platform' | 'runQueue' | 'steadyNowMs'
>;

/** CPU usage is sampled over at least this time, which spans several periods of a CPU quota. */
const MIN_CPU_SAMPLE_MS = 500;

export class LoadMetrics {
  private sampledAtMs = -Infinity;
  private cpuMs = 0;
  private usedCores = 0;

  constructor(private readonly server: ServerParts) {}

  read(): Record<string, string | number> {
    const {
      runQueue: { overload },
      keyspace,
      memory,
      clients,
    } = this.server;
    this.sampleCpu();
    return {
      idle: Number(this.server.cronTimer.isIdle),
      used_cores: this.usedCores.toFixed(3),
      key_count: keyspace.size,
      // The memory that another server would need for the same data.
      needed_bytes: memory.read() - memory.notCountedBytes - clients.memoryBytes,
      ...(overload && {
        overload_command: overload.command,
        overload_client: describeOrigin(overload.client),
        overload_since_ms: overload.sinceMs,
      }),
    };
  }

  private sampleCpu(): void {
    const { steadyNowMs, platform } = this.server;
    if (steadyNowMs - this.sampledAtMs < MIN_CPU_SAMPLE_MS) return;
    const { user, system } = platform.processes.cpuSeconds();
    const cpuMs = 1000 * (user + system);
    this.usedCores = (cpuMs - this.cpuMs) / (steadyNowMs - this.sampledAtMs);
    this.cpuMs = cpuMs;
    this.sampledAtMs = steadyNowMs;
  }
}
