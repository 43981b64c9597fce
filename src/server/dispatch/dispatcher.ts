/**
 * Executes commands: lookup, checks in Redis's order, the handler, statistics, propagation, and service of blocked
 * clients.
 *
 * This is the hot path. It creates no closure, promise or object per command.
 */
import { isError } from '../../platform/is-error.js';
import { isWord, toLowerAscii, toUpperAscii } from '../../resp/ascii.js';
import { Request } from '../../resp/request.js';
import type { BlockedState } from '../keys/blocking.js';
import type { Client } from '../clients/client.js';
import { CommandTiming } from './command-timing.js';
import type { Command } from './command.js';
import { refusalTellsOfData, tellsOfData } from '../clients/plain-replies.js';
import type { Server } from '../server.js';
import { Transaction } from './transaction.js';

/** Commands that act on a transaction instead of being queued in it. */
const NOT_QUEUED = new Set(['exec', 'discard', 'multi', 'watch', 'quit', 'reset']);

/** Commands that a subscribed RESP2 client may send. */
const ALLOWED_IN_PUBSUB = new Set([
  'ping',
  'subscribe',
  'ssubscribe',
  'unsubscribe',
  'sunsubscribe',
  'psubscribe',
  'punsubscribe',
  'quit',
  'reset',
]);

const UNKNOWN_ARGUMENTS_LENGTH = 128;

export class Dispatcher {
  /** Nesting of executions: EXEC and scripts run commands inside a command. */
  private depth = 0;
  /** True once the running command has replaced its propagated form; see {@link propagateAs}. */
  private replaced = false;
  /** The client's error count up to which errors belong to commands inside the running one. */
  private accountedErrors = -1;
  private isErrorCounted = false;

  readonly timing: CommandTiming;
  /** Arguments that exist as strings, for commands that read requests. */
  private readonly givenRequest = new Request();

  constructor(private readonly server: Server) {
    this.timing = new CommandTiming(server);
  }

  /** True while a command is being executed. The execution unit is then open. */
  get isExecuting(): boolean {
    return this.depth > 0;
  }

  /** True inside EXEC or a script. A command that would block replies at once there. */
  get deniesBlocking(): boolean {
    return this.depth > 1;
  }

  /** Keeps the execution unit open after the running command returns, because the command is suspended. */
  keepUnitOpen(): void {
    this.depth++;
  }

  /** Ends the unit of a suspended command, unless the command has been suspended again. */
  endSuspended(client: Client): void {
    this.depth--;
    if (client.tracking !== null) this.server.tracking.commandEnded(client, client.command);
    client.replyWritten();
    this.endUnitOf(client, false);
    this.server.blocking.serveReadyKeys();
  }

  /**
   * Called before the running command replies, if it executed other commands for another client. An error reply is
   * its own error. `areCounted`: the server has already counted that error, because it came from one of those
   * commands.
   */
  attributeErrors(areCounted: boolean): void {
    this.isErrorCounted = areCounted;
    this.accountedErrors = -1;
  }

  /** Refuses, queues, postpones or executes one command of a client. */
  process(client: Client, args: string[]): void {
    client.scheduleFlush();
    if (client.replyMode === 'on') {
      this.processCommand(client, args);
      return;
    }
    client.muteCommand();
    this.processCommand(client, args);
    client.commandEnded();
  }

  /** Replies with an error to a command whose encoding exceeds a limit. */
  refuse(client: Client, args: string[], text: string): void {
    client.scheduleFlush();
    if (client.replyMode !== 'on') client.muteCommand();
    const command = this.lookup(client, args);
    if (command !== null) this.reject(client, command, text);
    client.commandEnded();
  }

  /**
   * Whether only the commands themselves have to look at the arguments of this client's next commands. That is so for
   * most clients: there is no transaction, no rule and no observer. {@link processRequest} may then be used.
   */
  mayProcessRequests(client: Client): boolean {
    const { server } = this;
    return (
      client.authenticated &&
      client.user.allowsEverything &&
      client.kind !== 'replica' &&
      (client.replyMode === 'on' || client.replyMode === 'off') &&
      client.transaction === null &&
      client.subscriptions === null &&
      client.tracking === null &&
      !client.noTouch &&
      !server.pause.isActive &&
      server.keyHolds.isIdle &&
      server.monitors.size === 0
    );
  }

  /**
   * Executes a command that reads its arguments as bytes. Returns false, and does nothing, if {@link process} must be
   * used: for other commands, for those with a wrong number of arguments, and for those that a gate may refuse.
   */
  processRequest(client: Client, request: Request): boolean {
    const { server } = this;
    const { keyspace, propagation } = server;
    const command = this.lookupRequest(client, request);
    if (command === undefined || command.requestHandler === null) return false;
    if (!command.acceptsArgumentCount(request.count)) return false;
    if (!server.gates.isEmpty && !client.isTrusted && !server.gates.admit(client, command, request))
      return false;
    if (server.heldReplies.sparesPlainReplies) {
      if (!command.tellsOfData) return false;
      client.usesData = true;
    }
    client.scheduleFlush();
    this.timing.begin(command);
    const errorsBefore = client.reply.errorCount;
    const dirtyBefore = keyspace.dirty;
    client.command = command;
    client.request = request;
    this.replaced = false;
    this.depth++;
    try {
      command.requestHandler(client, request);
    } catch (error) {
      this.reportUnexpectedError(client, command, error);
    } finally {
      this.depth--;
    }
    this.count(client, command, errorsBefore);
    this.timing.addToRun(client, command);
    if (propagation.isActive) {
      const isPropagated = keyspace.dirty !== dirtyBefore && !this.replaced;
      if (isPropagated && propagation.isEmpty) {
        propagation.sendRequest(client.database.index, request);
        this.notePositions(client);
      } else {
        if (isPropagated) propagation.add(client.database.index, request.texts());
        this.endUnitOf(client, false);
      }
    }
    server.blocking.serveReadyKeys();
    return true;
  }

  private processCommand(client: Client, args: string[]): void {
    const { server } = this;
    const command = this.lookup(client, args);
    if (command === null) return;
    if (!this.mayRun(client, command, args)) return;
    if (server.pause.holds(client, command, args)) {
      server.pause.postpone(client, args);
      return;
    }
    if (!server.keyHolds.isIdle && server.keyHolds.postpones(client, command, args)) return;
    if (client.transaction !== null && !NOT_QUEUED.has(command.name)) {
      client.transaction.add(command, args);
      const before = client.reply.pendingBytes;
      client.reply.simple('QUEUED');
      client.plainReplyBytes += client.reply.pendingBytes - before;
      return;
    }
    if (command.findLongArgument !== null && server.longArguments.postpones(client, command, args)) return;
    client.isReplying = true;
    if (server.heldReplies.sparesPlainReplies) this.executeForGroup(client, command, args);
    else this.execute(client, command, args);
    client.replyWritten();
    this.endUnitOf(client, command.touchesArbitraryKeys);
    server.blocking.serveReadyKeys();
  }

  /**
   * Executes the command of a blocked client again because one of its keys became ready. If the command blocks
   * again, the client keeps its place in the queue.
   */
  executeAgain(client: Client, state: BlockedState): void {
    const { command, args } = state;
    if (command === null) return;
    const { reply, user } = client;
    const { acl, blocking } = this.server;
    if (!user.allowsEverything) {
      // The rules may have changed while the client waited.
      const denial = acl.denialFor(client, command, args);
      if (denial !== null) {
        this.reject(client, command, denial);
        blocking.forget(client);
        return;
      }
    }
    const errorsBefore = reply.errorCount;
    blocking.staysBlocked = false;
    client.isReplying = true;
    this.timing.endRun();
    this.call(client, command, args);
    client.replyWritten();
    if (blocking.staysBlocked) return;
    this.count(client, command, errorsBefore);
    this.timing.time(client, command, args);
    blocking.forget(client);
    this.endUnitOf(client, false);
  }

  /**
   * Runs a command that has passed its checks: handler, statistics, propagation of its changes. It is called for
   * plain commands and for those inside EXEC. The caller ends the execution unit.
   */
  execute(client: Client, command: Command, args: string[]): void {
    const { server } = this;
    this.timing.begin(command);
    const errorsBefore = client.reply.errorCount;
    this.call(client, command, args);
    // A blocking command is counted once, when its reply has been written.
    if (client.blocked === null) {
      this.count(client, command, errorsBefore);
      if (command.isTimedInRuns && this.depth === 0) this.timing.addToRun(client, command);
      else this.timing.time(client, command, args);
    }
    // MONITOR gets the command after its execution, because only the handler knows which arguments are secret. So
    // the commands of a transaction appear before EXEC.
    if (server.monitors.size > 0 && !command.skipsMonitor) {
      server.monitorFeed(client, client.withoutSecrets(args));
    }
    client.secretArguments = null;
  }

  /** In a durable group: counts the reply as plain if it tells nothing of the dataset. */
  private executeForGroup(client: Client, command: Command, args: string[]): void {
    const isPlain = !tellsOfData(client, command, args);
    const before = client.reply.pendingBytes;
    this.execute(client, command, args);
    if (isPlain) client.plainReplyBytes += client.reply.pendingBytes - before;
    else client.usesData = true;
  }

  /** Counts a command whose wait ended without another execution. */
  countUnblocked(client: Client, state: BlockedState): void {
    const { command, errorsBefore } = state;
    if (command !== null) this.count(client, command, errorsBefore);
  }

  /** Runs the handler and propagates its changes. */
  private call(client: Client, command: Command, args: string[]): void {
    const { server } = this;
    const { keyspace, propagation } = server;
    const dirtyBefore = keyspace.dirty;
    const outerReplaced = this.replaced;
    this.replaced = false;
    client.command = command;
    client.args = args;

    this.depth++;
    try {
      if (client.noTouch || client.tracking !== null) this.runTracked(client, command, args);
      else this.run(client, command, args);
    } catch (error) {
      this.reportUnexpectedError(client, command, error);
    } finally {
      this.depth--;
    }

    if (keyspace.dirty !== dirtyBefore && !this.replaced && propagation.isActive && client.propagates) {
      if (command.isWrite || command.mayReplicate) propagation.add(client.database.index, client.args);
    }
    this.replaced = outerReplaced;
  }

  private run(client: Client, command: Command, args: string[]): void {
    if (command.requestHandler === null) {
      command.handler!(client, args);
      return;
    }
    command.requestHandler(client, this.givenRequest.take(args));
    this.givenRequest.release();
  }

  /**
   * Handles an exception of a command handler: a bug, or a reply larger than V8's limit. Part of a reply may have
   * been written, so the client is disconnected. All other clients are served as before. In a replication stream or
   * a file that is being loaded the exception is thrown on, because the dataset would differ from its source.
   */
  private reportUnexpectedError(client: Client, command: Command, error: unknown): void {
    if (client.isTrusted) throw error;
    const { log } = this.server;
    const story = isError(error) ? (error.stack ?? String(error)) : String(error);
    log.warning(
      `=== REDIS BUG REPORT START: '${command.fullName}' failed, its client is disconnected; please report it ===`,
    );
    for (const line of story.split('\n')) log.warning(line);
    log.warning('=== REDIS BUG REPORT END ===');
    client.close();
  }

  /**
   * Runs a handler for CLIENT NO-TOUCH (reads do not change access times) or CLIENT TRACKING (read keys are
   * recorded).
   */
  private runTracked(client: Client, command: Command, args: string[]): void {
    const { keyspace, tracking } = this.server;
    const isTracking = client.tracking !== null;
    keyspace.marksAccess = !client.noTouch || command.name === 'touch';
    // Keys that a script reads are recorded for the client that called the script.
    const reader = client.caller ?? client;
    if (isTracking) tracking.begin(reader);
    try {
      this.run(client, command, args);
    } finally {
      keyspace.marksAccess = true;
      if (isTracking) tracking.end(reader, command, args, this.depth === 1);
    }
  }

  /** Adds a finished command to the statistics. */
  private count(client: Client, command: Command, errorsBefore: number): void {
    const { statistics } = this.server;
    command.calls++;
    statistics.totalCommandsProcessed++;
    client.totalCommands++;
    const { errorCount } = client.reply;
    // Errors of commands inside EXEC do not count as errors of EXEC.
    if (errorCount !== errorsBefore && errorCount !== this.accountedErrors) {
      command.failedCalls++;
      if (!this.isErrorCounted) statistics.countError(client.reply.lastError);
      this.isErrorCounted = false;
      this.accountedErrors = errorCount;
      client.replay?.noteError(command, client.reply.lastError);
      client.caller?.replay?.noteScriptError(command, client.reply.lastError);
    }
    if (this.depth === 0) this.accountedErrors = -1;
  }

  /**
   * Replaces the propagated form of the running command. Each call adds a command. Without a call, a command that
   * changed the dataset is propagated as the client sent it.
   */
  propagateAs(client: Client, args: readonly string[]): void {
    this.replaced = true;
    if (client.propagates) this.server.propagation.add(client.database.index, args);
  }

  /** The running command propagates nothing, even if it changed the dataset. */
  suppressPropagation(): void {
    this.replaced = true;
  }

  /**
   * Propagates an execution unit, then serves clients that are blocked on keys which became ready.
   * @param separate the commands are no transaction (see {@link Propagation.endUnit})
   */
  endUnit(separate = false): void {
    if (this.depth > 0) return;
    this.server.propagation.endUnit(separate);
    this.server.blocking.serveReadyKeys();
  }

  /** Propagates the unit and records in the client the positions of its last write. */
  private endUnitOf(client: Client, separate: boolean): void {
    const { server } = this;
    if (this.depth > 0 || server.propagation.isEmpty) return;
    if (client.replay !== null && client.replay.failure !== null) server.propagation.discardUnit();
    server.propagation.endUnit(separate);
    this.notePositions(client);
  }

  private notePositions(client: Client): void {
    client.lastWriteOffset = this.server.replicationOffset;
    client.lastLogPosition = this.server.logPosition;
  }

  /** Finds the command, or writes an error reply. */
  private lookup(client: Client, args: string[]): Command | null {
    const name = args[0];
    const found = name === client.lastName ? client.lastFound : this.server.commands.find(name);
    if (found === undefined) {
      if (isWord(name, 'post') || isWord(name, 'host:')) {
        this.server.clients.crossProtocolRequest(client);
        return null;
      }
      this.reject(client, null, unknownCommandText(args));
      return null;
    }
    client.lastName = name;
    client.lastFound = found;
    if (found.subcommands === null || args.length === 1) return this.checkArity(client, found, args);
    const sub = found.subcommands.get(toLowerAscii(args[1]));
    if (sub !== undefined) return this.checkArity(client, sub, args);
    const shown = args[1].slice(0, UNKNOWN_ARGUMENTS_LENGTH);
    this.reject(client, null, `ERR unknown subcommand '${shown}'. Try ${toUpperAscii(found.name)} HELP.`);
    return null;
  }

  /** The command of a request, if its name is that of the client's last command or in the table. */
  private lookupRequest(client: Client, request: Request): Command | undefined {
    if (!request.is(0, client.lastName)) {
      client.lastName = request.text(0);
      client.lastFound = this.server.commands.find(client.lastName);
    }
    return client.lastFound;
  }

  private checkArity(client: Client, command: Command, args: string[]): Command | null {
    if (command.isCallable && command.acceptsArgumentCount(args.length)) return command;
    this.reject(client, command, `ERR wrong number of arguments for '${command.fullName}' command`);
    return null;
  }

  /** The checks before execution, in the order in which their errors take precedence. */
  private mayRun(client: Client, command: Command, args: string[]): boolean {
    const { server } = this;
    if (!client.authenticated && !command.needsNoAuth && !server.acl.defaultUser.isOpen) {
      return this.reject(client, command, 'NOAUTH Authentication required.');
    }
    if (client.transaction !== null && command.deniedInMulti) {
      return this.reject(client, command, 'ERR Command not allowed inside a transaction');
    }
    if (!client.user.allowsEverything && !client.isTrusted) {
      // ACL LOG shows the client with the command that was denied.
      client.command = command;
      const denial = server.acl.denialFor(client, command, args);
      if (denial !== null) return this.reject(client, command, denial);
    }
    if (!server.gates.isEmpty && !client.isTrusted) {
      const judged = command.effectiveCommand(args);
      const writes =
        judged.isWrite ||
        judged.mayReplicate ||
        (command.name === 'exec' && client.transaction !== null && client.transaction.hasWrites);
      const refusal = server.gates.refusal(client, judged, args, writes);
      if (refusal !== null) return this.reject(client, command, refusal);
    }
    if (client.kind === 'replica' && (command.isWrite || command.isReadOnly || command.mayReplicate)) {
      return this.reject(client, command, "ERR Replica can't interact with the keyspace");
    }
    if (
      client.subscriptions !== null &&
      client.reply.protocol === 2 &&
      !ALLOWED_IN_PUBSUB.has(command.name)
    ) {
      return this.reject(
        client,
        command,
        `ERR Can't execute '${command.fullName}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
      );
    }
    return true;
  }

  /**
   * Writes an error for a command that is not executed. It always returns false, so that callers can return its
   * result.
   */
  private reject(client: Client, command: Command | null, text: string): false {
    const { statistics } = this.server;
    if (command !== null) {
      command.rejectedCalls++;
      client.command = command;
    }
    statistics.countError(text);
    client.replay?.noteError(command, text);
    const { reply, transaction } = client;
    const before = reply.pendingBytes;
    if (transaction !== null && command?.name === 'exec') {
      this.server.discardTransaction(client);
      reply.error(`EXECABORT Transaction discarded because of: ${text.replace(/^ERR /, '')}`);
    } else {
      if (transaction !== null) transaction.failed = true;
      reply.error(text);
    }
    if (!refusalTellsOfData(text)) client.plainReplyBytes += reply.pendingBytes - before;
    return false;
  }
}

/** Redis's text for an unknown command: the name and the arguments, each cut so that the whole stays short. */
export function unknownCommandText(args: readonly string[]): string {
  let shown = '';
  for (let i = 1; i < args.length && shown.length < UNKNOWN_ARGUMENTS_LENGTH; i++) {
    shown += `'${args[i].slice(0, UNKNOWN_ARGUMENTS_LENGTH - shown.length)}' `;
  }
  return `ERR unknown command '${args[0].slice(0, UNKNOWN_ARGUMENTS_LENGTH)}', with args beginning with: ${shown}`;
}

/** A new transaction for MULTI. */
export function beginTransaction(client: Client): void {
  client.transaction = new Transaction();
}
