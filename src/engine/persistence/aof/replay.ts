/**
 * Executes the commands of an append-only file with an internal client. Replies are discarded, nothing is propagated, and access rules do
 * not apply. Expired keys stay visible until the AOF deletes them.
 */
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { ReplayErrorMonitor, type ReplayError } from '../../server/dispatch/replay-error-monitor.js';
import type { Server } from '../../server/server.js';

/** The server replies to its clients after replaying commands for this long, however few bytes they have. */
const SLICE_MS = 25;

export class Replay {
  private readonly client: Client;
  private readonly replayErrors: ReplayErrorMonitor;
  private sliceEndMs = Infinity;

  constructor(private readonly server: Server) {
    this.client = server.clients.createInternal('normal');
    this.client.propagates = false;
    // An AOF lacks the writes that were not propagated (redis.set_repl, DEBUG POPULATE), so later commands may meet other data.
    this.replayErrors = new ReplayErrorMonitor(this.client, {
      mayDiffer: () => true,
      onError: (error) => this.logError(error),
    });
  }

  /** The error after which the load must not continue; null without one. */
  get failure(): ReplayError | null {
    return this.replayErrors.failure;
  }

  /** Whether MULTI has been read and EXEC has not. */
  get isInTransaction(): boolean {
    return this.client.transaction !== null;
  }

  isKnown(request: Request): boolean {
    return this.server.commands.findRequested(request) !== undefined;
  }

  /** Each file begins with database 0 selected. */
  beginFile(): void {
    this.client.database = this.server.keyspace.databases[0];
  }

  /** Whether a long script is suspended. The following commands wait for it, and the server replies to clients meanwhile. */
  get isSuspended(): boolean {
    return this.server.suspension.isActive;
  }

  afterwards(callback: () => void): void {
    this.server.suspension.afterwards(callback);
  }

  /** Whether this call of {@link within} has used up its time slice. It reads the statistics, which saves a clock reading. */
  get isSliceOver(): boolean {
    return this.server.statistics.commandMilliseconds >= this.sliceEndMs;
  }

  /** Runs several commands. The keyspace's time does not advance meanwhile. */
  within(run: () => void): void {
    const { keyspace, statistics, runningCommand } = this.server;
    const modeForClients = keyspace.expiryMode;
    this.server.beginTurn();
    keyspace.expiryMode = 'see';
    this.sliceEndMs = statistics.commandMilliseconds + SLICE_MS;
    runningCommand.setReplaying(true);
    run();
    runningCommand.setReplaying(false);
    const restore = (): void => {
      keyspace.expiryMode = modeForClients;
    };
    if (this.isSuspended) this.afterwards(restore);
    else restore();
  }

  /** Executes a command, or adds it to the transaction that is being read. */
  execute(request: Request): void {
    const { server, client } = this;
    this.replayErrors.beginCommand();
    server.dispatcher.process(client, request);
    if (this.isSuspended) this.afterwards(() => client.reply.clear());
    else client.reply.clear();
  }

  discardTransaction(): void {
    this.server.discardTransaction(this.client);
  }

  private logError({ text, commandName }: ReplayError): void {
    const { log, config, platform } = this.server;
    log.warning(
      `== CRITICAL == This AOF-loading-client is sending an error to its server: '${text}' ` +
        `after processing the command '${commandName}'`,
    );
    if (config.values['propagation-error-behavior'] === 'panic') platform.processes.exit(1);
  }
}
