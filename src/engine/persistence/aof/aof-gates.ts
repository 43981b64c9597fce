/** The errors that clients get while the AOF cannot be written, or while its fsync hangs. */
import { GateRank, needsDisk, type Gate } from '../../server/dispatch/command-gates.js';
import type { Server } from '../../server/server.js';

/** Under `appendfsync always` PING waits anyway, except during a shutdown's last fsync. */
const STALLED: Gate = {
  rank: GateRank.StalledFsync,
  refusal: (_client, command) =>
    command.name === 'ping' ? 'MISCONF An fsync of the AOF file does not end' : null,
};

export class AofGates {
  private problem: string | null = null;
  private readonly misconfigured: Gate = {
    rank: GateRank.Misconfiguration,
    refusal: (_client, command, _request, writes) =>
      this.problem !== null && needsDisk(command, writes)
        ? `MISCONF Errors writing to the AOF file: ${this.problem}`
        : null,
  };

  constructor(
    private readonly server: Pick<Server, 'gates' | 'persistenceStatus' | 'fsyncStall' | 'heldReplies'>,
  ) {
    const { gates, fsyncStall, heldReplies } = server;
    fsyncStall.listeners.push(() => {
      if (fsyncStall.isStalled && !heldReplies.awaitsAof) gates.add(STALLED);
      else gates.remove(STALLED);
    });
  }

  get refusesWrites(): boolean {
    return this.problem !== null;
  }

  /** Refuses writes with this reason, or accepts them again. */
  setProblem(problem: string | null): void {
    const { gates, persistenceStatus } = this.server;
    this.problem = problem;
    persistenceStatus.aofLastWriteOk = problem === null;
    if (problem === null) gates.remove(this.misconfigured);
    else gates.add(this.misconfigured);
  }
}
