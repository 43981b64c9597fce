/**
 * Decides whether a replica applies its master's writes while it cannot write to its own disk. It would acknowledge writes that a restart
 * loses, so the process exits. With `replica-ignore-disk-write-errors` it applies them and logs a warning.
 */
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import { GateRank } from '../../engine/server/dispatch/command-gates.js';
import type { Server } from '../../engine/server/server.js';

type ServerParts = Pick<Server, 'commands' | 'config' | 'exitAtDiskError' | 'gates' | 'log' | 'steadyNowMs'>;

const WARNING_INTERVAL_MS = 10_000;

export class DiskErrorWritePolicy {
  private lastWarningMs = -Infinity;

  constructor(private readonly server: ServerParts) {}

  get isDiskWritable(): boolean {
    return !this.server.gates.has(GateRank.Misconfiguration);
  }

  /** Called before each command of the stream. Returns false when the process is ending. */
  mayApply(client: Client, request: Request): boolean {
    if (this.isDiskWritable) return true;
    const { gates, commands, config, log, steadyNowMs } = this.server;
    const command = commands.findCalled(request);
    // A message, such as the hello of a sentinel, changes nothing that the disk must keep.
    const writes = command?.isWrite === true;
    if (
      command === undefined ||
      !gates.refuses(GateRank.Misconfiguration, client, command, request, writes)
    ) {
      return true;
    }
    if (writes && !config.values['replica-ignore-disk-write-errors']) {
      log.warning('Replica was unable to write command to disk.');
      this.server.exitAtDiskError();
      return false;
    }
    if (steadyNowMs - this.lastWarningMs >= WARNING_INTERVAL_MS) {
      this.lastWarningMs = steadyNowMs;
      log.warning('Replica is applying a command even though it is unable to write to disk.');
    }
    return true;
  }
}
