/** Passes this server's new slow log entries to its member, which adds them to the group's slow log. */
import * as v from 'valibot';
import { count, hex, type Shaped } from '../../base/platform/json-schemas.js';
import { OBSERVER_NAME } from '../../base/resp/well-known-names.js';
import type { Server } from '../../engine/server/server.js';
import { REACTION_TIMEOUT_MS } from './timeouts.js';

export const MAX_SLOW_COMMANDS = 128;
/** Entries are truncated more than in SLOWLOG, because all members get each one. */
const MAX_ARGS = 8;
const MAX_ARG_BYTES = 100;

/** The fields of a slow log entry. Strings are bytes, and `words` has the command's arguments. */
export const slowCommandFields = {
  id: count,
  atSeconds: count,
  microseconds: count,
  words: v.array(v.string()),
  clientAddress: v.string(),
  clientName: v.string(),
};

export const slowLogUpdateShape = v.object({
  runId: hex,
  /** The number of SLOWLOG RESET calls since the server started. */
  resets: count,
  /** The newest first. */
  entries: v.array(v.object(slowCommandFields)),
});

export type SlowLogUpdate = Shaped<typeof slowLogUpdateShape>;

export class SlowLogFeed {
  /** Changes when the slow log has changed, but not more often than the member would poll anyway. */
  revision = 0;
  private changedAtMs = -Infinity;
  private nextId = 0;

  constructor(private readonly server: Pick<Server, 'commandLogs' | 'runId' | 'steadyNowMs'>) {}

  tick(): void {
    const { commandLogs, steadyNowMs } = this.server;
    const revision = commandLogs.slow.nextId + commandLogs.slow.resets;
    if (revision === this.revision || steadyNowMs - this.changedAtMs < REACTION_TIMEOUT_MS) return;
    this.revision = revision;
    this.changedAtMs = steadyNowMs;
  }

  /**
   * The new entries as JSON, or empty if the slow log was never used.
   * @param repeatsAll include all entries, because earlier updates may not have arrived
   */
  takeUpdate(repeatsAll: boolean): string {
    if (this.revision === 0) return '';
    const { runId, commandLogs } = this.server;
    const entries = commandLogs.slow
      .latest(MAX_SLOW_COMMANDS)
      .filter(({ id, isReplayed }) => !isReplayed && (repeatsAll || id >= this.nextId))
      // Monitoring commands are left out, because on a starved machine each read of the slow log would add its own commands.
      .filter(({ clientName }) => clientName !== OBSERVER_NAME)
      .map(({ id, atSeconds, amount, args, clientAddress, clientName }) => ({
        id,
        atSeconds,
        microseconds: amount,
        words: [...args.slice(0, MAX_ARGS).map(shortened), ...(args.length > MAX_ARGS ? ['...'] : [])],
        clientAddress,
        clientName: shortened(clientName),
      }));
    this.nextId = commandLogs.slow.nextId;
    return JSON.stringify({ runId, resets: commandLogs.slow.resets, entries } satisfies SlowLogUpdate);
  }
}

function shortened(arg: string): string {
  return arg.length > MAX_ARG_BYTES ? `${arg.slice(0, MAX_ARG_BYTES)}...` : arg;
}
