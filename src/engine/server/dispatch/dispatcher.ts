/**
 * Executes commands: lookup, checks in Redis's order, the handler, statistics, propagation, and service of blocked
 * clients.
 *
 * This is the hot path. It creates no closure, promise or object per command.
 */
import { toUpperAscii } from '../../../base/resp/ascii.js';
import type { CommandWriter } from '../../../base/resp/command-writer.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../clients/client.js';
import { isProxyPing } from '../clients/internal-traffic.js';
import { refusalRevealsData, revealsData } from '../clients/data-independent-replies.js';
import type { BlockedState } from '../keys/blocking.js';
import type { Server } from '../server.js';
import { isFatal, memoryErrorOf, describeException } from './command-failure.js';
import { CommandTiming } from './command-timing.js';
import type { Command } from './command.js';
import { settleInterruptedWrite } from './interrupted-write.js';
import type { Pipeline } from './pipeline.js';
import { UNKNOWN_ARGUMENTS_LENGTH, unknownCommandText } from './unknown-command.js';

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

/** The memory that a command may leave on the heap beyond its arguments, for example as a consumer of a stream. */
const COMMAND_BYTES = 128;
/** With more arguments even a command that is quick for each of them may take long. */
export const QUICK_REQUEST_BYTES = 1024 * 1024;

export class Dispatcher {
  /** Nesting of executions: EXEC and scripts run commands inside a command. */
  private depth = 0;
  /** The depth at which the requests come from a pipeline. Only those stay valid until their run is timed. */
  private depthOfRuns = 0;
  /** True once the running command has replaced its propagated form; see {@link propagateAs}. */
  private replaced = false;
  /** The client's error count up to which errors belong to commands inside the running one. */
  private accountedErrors = -1;
  private isErrorCounted = false;

  readonly timing: CommandTiming;
  /** When an application has last read or written data of a durable group on this server, by the steady clock. */
  dataUsedAtMs = -Infinity;

  constructor(private readonly server: Server) {
    this.timing = new CommandTiming(server);
  }

  /** True while a command is being executed. The execution unit is then open. */
  get isExecuting(): boolean {
    return this.depth > 0;
  }

  /** True inside EXEC or a script. A command that would block replies immediately there. */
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

  /**
   * Refuses, queues, postpones or executes one command of a client.
   * @param named the entry for the command's name in the table
   */
  process(client: Client, request: Request, named = this.server.commands.findRequested(request)): void {
    const { session } = client;
    if (session !== null) {
      if (!session.beginCommand(request, named)) return;
    } else if (this.server.propagation.isShared && !(named?.isTimedInRuns === true && named.isReadOnly)) {
      this.server.propagation.endSharedUnit();
    }
    client.scheduleFlush();
    const isMuted = client.replyMode !== 'on';
    if (isMuted) client.muteCommand();
    const command = this.resolve(client, request, named);
    if (command !== null && this.mayRun(client, command, request))
      this.processAllowed(client, command, request);
    if (isMuted) client.commandEnded();
    session?.endCommand();
  }

  /**
   * Executes a transaction of a master's stream from the input, without a queue. The current command of the pipeline is MULTI. Proxies make
   * a transaction of each write, so this is most of a replica's work.
   * @param onCommand is shown each command before its execution
   * @returns false if the commands need {@link process}; nothing was consumed then
   */
  processTransaction(client: Client, pipeline: Pipeline, onCommand: (request: Request) => void): boolean {
    const { server } = this;
    const { command: multi, request } = pipeline;
    if (multi?.name !== 'multi' || request.count > 1 || client.transaction !== null) return false;
    if (server.pause.isActive || !server.keyLocks.isIdle || server.monitors.size > 0) return false;
    const count = pipeline.countUntilExec(client);
    if (count < 0) return false;
    client.scheduleFlush();
    this.timing.endRun();
    this.depth++;
    this.depthOfRuns++;
    for (let i = 0; i < count; i++) {
      pipeline.next(client);
      onCommand(pipeline.request);
      const hasFailed = client.replay !== null && client.replay.failure !== null;
      if (!hasFailed) this.execute(client, pipeline.command!, pipeline.request);
    }
    this.depth--;
    this.depthOfRuns--;
    this.timing.endRun();
    pipeline.next(client);
    this.countImplied(client, multi);
    this.countImplied(client, pipeline.command!);
    this.endUnitOf(client, false);
    if (server.blocking.hasReadyKeys) server.blocking.serveReadyKeys();
    return true;
  }

  /** Counts the MULTI or EXEC of a transaction whose commands are executed without a queue. */
  private countImplied(client: Client, command: Command): void {
    client.command = command;
    this.count(client, command, client.reply.errorCount);
  }

  /** Replies with an error to a command whose encoding exceeds a limit. */
  refuse(client: Client, request: Request, text: string): void {
    client.session?.beginCommand(request, undefined);
    client.scheduleFlush();
    if (client.replyMode !== 'on') client.muteCommand();
    const command = this.resolve(client, request, this.server.commands.findRequested(request));
    if (command !== null) this.reject(client, command, text);
    client.commandEnded();
    client.session?.endCommand();
  }

  private processAllowed(client: Client, command: Command, request: Request): void {
    const { server } = this;
    if (server.pause.isActive && server.pause.holds(client, command, request)) {
      server.pause.postpone(client, request);
      return;
    }
    const verdict = server.ports.administration.intercept(client, command, request);
    if (verdict !== false) {
      if (verdict !== true) this.reject(client, command, verdict);
      return;
    }
    if (!server.keyLocks.isIdle && server.keyLocks.postpones(client, command, request)) return;
    if (client.transaction !== null && command.isQueued) {
      client.transaction.add(command, request);
      const before = client.reply.pendingBytes;
      client.reply.simple('QUEUED');
      client.plainReplyBytes += client.reply.pendingBytes - before;
      return;
    }
    if (command.findLongArgument !== null && server.argumentParsing.postpones(client, command, request))
      return;
    client.isReplying = true;
    const mayStall =
      !command.isTimedInRuns ||
      client.suspectCommands > 0 ||
      request.end - request.start > QUICK_REQUEST_BYTES;
    const isWatched = mayStall && server.runningCommand.begin(client, command, request);
    if (server.heldReplies.sparesPlainReplies) this.executeForGroup(client, command, request);
    else this.execute(client, command, request);
    if (isWatched) server.runningCommand.end();
    client.replyWritten();
    if (!server.propagation.isEmpty) this.endUnitOf(client, command.touchesArbitraryKeys);
    if (server.blocking.hasReadyKeys) server.blocking.serveReadyKeys();
  }

  /** Called when a key of a blocked client is ready. If the command blocks again, the client keeps its place in the queue. */
  executeAgain(client: Client, state: BlockedState): void {
    const { command, request } = state;
    if (command === null) return;
    const { reply, user } = client;
    const { acl, blocking } = this.server;
    if (!user.allowsEverything) {
      // The rules may have changed while the client waited.
      const denial = acl.denialFor(client, command, request);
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
    this.call(client, command, request);
    client.replyWritten();
    if (blocking.staysBlocked) return;
    this.count(client, command, errorsBefore);
    this.timing.time(client, command, request);
    blocking.forget(client);
    this.endUnitOf(client, false);
  }

  /**
   * Runs a command that has passed its checks: handler, statistics, propagation of its changes. It is called for
   * plain commands and for those inside EXEC. The caller ends the execution unit.
   */
  execute(client: Client, command: Command, request: Request): void {
    const { server } = this;
    if (this.depth > 0 && this.refusesInUnit(client, command, request)) return;
    this.timing.begin(command);
    const { errorCount: errorsBefore, pendingBytes: bytesBefore } = client.reply;
    this.call(client, command, request);
    const replyBytes = client.reply.pendingBytes - bytesBefore;
    server.memory.process.recordAllocation(request.end - request.start + replyBytes + COMMAND_BYTES);
    if (
      client.isHidden ||
      (command.mayBeHidden && server.clients.internalTraffic.hides(client, command, request))
    )
      return this.endHidden(client, command, errorsBefore);
    if (replyBytes > server.largeReplyBytes || request.end - request.start > server.largeRequestBytes) {
      this.recordLarge(client, command, request, replyBytes);
    }
    // A blocking command is counted once, when its reply has been written.
    if (client.blocked === null) {
      this.count(client, command, errorsBefore);
      if (command.isTimedInRuns && this.depth === this.depthOfRuns) this.timing.addToRun(client, command);
      else this.timing.time(client, command, request);
    }
    // MONITOR gets the command after its execution, because only the handler knows which arguments are secret. So
    // the commands of a transaction appear before EXEC.
    if (server.monitors.size > 0 && !command.skipsMonitor) {
      server.monitorFeed(client, client.withoutSecrets(request));
    }
    client.secretArguments = null;
  }

  private endHidden(client: Client, command: Command, errorsBefore: number): void {
    this.timing.skip();
    client.totalCommands++;
    client.secretArguments = null;
    this.server.clients.applications.onHiddenCommand(client, command);
    if (client.reply.errorCount !== errorsBefore) client.replay?.recordError(command, client.reply.lastError);
  }

  private refusesInUnit(client: Client, command: Command, request: Request): boolean {
    const refusal = this.server.memory.refusalInUnit(client, command, request);
    if (refusal === null) return false;
    this.reject(client, command, refusal);
    this.accountedErrors = client.reply.errorCount;
    return true;
  }

  /** Records a command for COMMANDLOG. The commands of scripts and of files do not pass the network. */
  private recordLarge(client: Client, command: Command, request: Request, replyBytes: number): void {
    if (client.connection === null) return;
    const { commandLogs, largeRequestBytes, largeReplyBytes } = this.server;
    const requestBytes = request.end - request.start;
    if (requestBytes > largeRequestBytes)
      commandLogs['large-request'].add(client, command, request, requestBytes);
    if (replyBytes > largeReplyBytes) commandLogs['large-reply'].add(client, command, request, replyBytes);
  }

  /** In a durable group: counts the reply as plain if it reveals nothing of the dataset, or only confirmed writes. */
  private executeForGroup(client: Client, command: Command, request: Request): void {
    const isPlain = !revealsData(client, command, request);
    const before = client.reply.pendingBytes;
    this.execute(client, command, request);
    if (isPlain) client.plainReplyBytes += client.reply.pendingBytes - before;
    else client.usesData = true;
    if (isPlain || client.isTrusted || client.isHidden) return;
    this.dataUsedAtMs = this.server.steadyNowMs;
    if (command.isReadOnly && this.server.heldReplies.isConfirmedRead(client, command, request)) {
      client.plainReplyBytes += client.reply.pendingBytes - before;
      client.needsLease = true;
    }
  }

  /** Counts a command whose wait ended without another execution. */
  countUnblocked(client: Client, state: BlockedState): void {
    const { command, errorsBefore } = state;
    if (command !== null && !client.isHidden) this.count(client, command, errorsBefore);
  }

  /** Runs the handler and propagates its changes. */
  private call(client: Client, command: Command, request: Request): void {
    const { server } = this;
    const { keyspace, propagation } = server;
    const dirtyBefore = keyspace.dirty;
    const outerReplaced = this.replaced;
    this.replaced = false;
    client.command = command;
    client.request = request;
    keyspace.reuseEntries();
    const { reply } = client;
    const { pendingBytes, limit } = reply;
    reply.limit = server.memory.process;

    this.depth++;
    try {
      if (client.noTouch || client.tracking !== null || server.marksOnlyWrites)
        this.runTracked(client, command, request);
      else command.handler!(client, request);
      if (keyspace.dirty !== dirtyBefore && !this.replaced && propagation.isActive && client.propagates) {
        if (command.isWrite || command.mayReplicate) propagation.addRequest(client.database.index, request);
      }
    } catch (error) {
      if (!client.isTrusted) settleInterruptedWrite(client, command, request, error);
      this.handleException(client, command, error, pendingBytes);
    } finally {
      reply.limit = limit;
      this.depth--;
    }
    this.replaced = outerReplaced;
  }

  /**
   * Handles an exception of a command handler. A lack of memory gets an error instead of the reply. Anything else is a bug, and the client
   * is disconnected. All other clients are served as before. In a replication stream or a file that is being loaded the exception is
   * rethrown, because the dataset would differ from its source. In a script it is rethrown too, and becomes an exception of the command
   * that called the script.
   * @param replyStart the pending bytes of the client's output before the reply
   */
  handleException(client: Client, command: Command, error: unknown, replyStart: number): void {
    if (isFatal(error)) this.server.runningCommand.reportDanger();
    if (client.isTrusted || client.isScript || isFatal(error)) throw error;
    const { log } = this.server;
    const text = memoryErrorOf(error);
    if (text !== null && client.blocked?.kind !== 'keys') {
      log.warning(`'${command.fullName}' has failed: ${text}`);
      client.reply.limit = null;
      client.reply.truncate(replyStart);
      return client.reply.error(text);
    }
    log.warning(
      `=== REDIS BUG REPORT START: '${command.fullName}' failed, its client is disconnected; please report it ===`,
    );
    for (const line of describeException(error).split('\n')) log.warning(line);
    log.warning('=== REDIS BUG REPORT END ===');
    this.server.clients.dismiss(client, 'its command has failed');
  }

  /** Runs a handler under CLIENT NO-TOUCH or an LRM policy, where reads keep access times, or under CLIENT TRACKING. */
  private runTracked(client: Client, command: Command, request: Request): void {
    const { keyspace, tracking } = this.server;
    const isTracking = client.tracking !== null;
    keyspace.marksAccess = this.server.marksOnlyWrites
      ? command.isWrite
      : !client.noTouch || command.name === 'touch';
    // Keys that a script reads are recorded for the client that called the script.
    const reader = client.caller ?? client;
    if (isTracking) tracking.begin(reader);
    try {
      command.handler!(client, request);
    } finally {
      keyspace.marksAccess = true;
      if (isTracking) tracking.end(reader, command, request, this.depth === 1);
    }
  }

  private count(client: Client, command: Command, errorsBefore: number): void {
    const { statistics } = this.server;
    command.calls++;
    statistics.totalCommandsProcessed++;
    client.totalCommands++;
    const { errorCount } = client.reply;
    // Errors of commands inside EXEC do not count as errors of EXEC.
    if (errorCount !== errorsBefore && errorCount !== this.accountedErrors) {
      command.failedCalls++;
      if (!this.isErrorCounted)
        statistics.countError(client.reply.lastError, command.spec.group === 'scripting');
      this.isErrorCounted = false;
      this.accountedErrors = errorCount;
      client.replay?.recordError(command, client.reply.lastError);
      client.caller?.replay?.recordScriptError(command, client.reply.lastError);
    }
    if (this.depth === 0) this.accountedErrors = -1;
  }

  /**
   * Replaces the propagated form of the running command; see {@link Propagation.begin}. Each call adds a command. Without a
   * call, a command that changed the dataset is propagated as the client sent it.
   */
  propagateAs(client: Client, count: number): CommandWriter | null {
    this.replaced = true;
    return client.propagates ? this.server.propagation.begin(client.database.index, count) : null;
  }

  /** As {@link propagateAs}, with the arguments as strings. */
  propagateTexts(client: Client, args: readonly string[]): void {
    const writer = this.propagateAs(client, args.length);
    for (const word of args) writer?.text(word);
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

  private endUnitOf(client: Client, separate: boolean): void {
    if (this.depth > 0) return;
    const { propagation } = this.server;
    if (client.session !== null) client.session.endCommand();
    else if (!propagation.isEmpty && !propagation.isShared) this.propagateUnit(client, separate);
  }

  /** Propagates the unit and records in the client the positions of its last write. */
  propagateUnit(client: Client, separate: boolean): void {
    const { server } = this;
    if (client.replay !== null && client.replay.failure !== null) server.propagation.discardUnit();
    server.runningCommand.recordBulkBytes(server.propagation.sizeBytes);
    server.propagation.endUnit(separate);
    client.lastWriteOffset = server.propagation.streamOffset;
    client.lastAofPosition = server.aofPosition;
  }

  /** Finds the command or subcommand to call, or writes an error reply. */
  private resolve(client: Client, request: Request, named: Command | undefined): Command | null {
    const command = named?.calledBy(request);
    if (command !== undefined && command.isCallable && command.acceptsArgumentCount(request.count))
      return command;
    this.rejectUnresolved(client, request, named, command);
    return null;
  }

  private rejectUnresolved(client: Client, request: Request, named?: Command, called?: Command): void {
    if (called !== undefined) {
      this.reject(client, called, `ERR wrong number of arguments for '${called.fullName}' command`);
    } else if (named !== undefined) {
      const shown = request.text(1).slice(0, UNKNOWN_ARGUMENTS_LENGTH);
      this.reject(client, null, `ERR unknown subcommand '${shown}'. Try ${toUpperAscii(named.name)} HELP.`);
    } else if (request.isWord(0, 'post') || request.isWord(0, 'host:')) {
      this.server.clients.crossProtocolRequest(client);
    } else {
      this.reject(client, null, unknownCommandText(request));
    }
  }

  /** The checks before execution, in the order in which their errors take precedence. */
  private mayRun(client: Client, command: Command, request: Request): boolean {
    const { server } = this;
    if (client.needsAuthentication && !command.needsNoAuth) {
      return this.reject(client, command, 'NOAUTH Authentication required.', isProxyPing(command, request));
    }
    if (client.transaction !== null && command.deniedInMulti) {
      return this.reject(client, command, 'ERR Command not allowed inside a transaction');
    }
    if (!client.user.allowsEverything && !client.isTrusted) {
      // ACL LOG shows the client with the command that was denied.
      client.command = command;
      const denial = server.acl.denialFor(client, command, request);
      if (denial !== null) return this.reject(client, command, denial);
    }
    if (!server.gates.isEmpty && !client.isTrusted) {
      const judged = command.effectiveCommand(request);
      const writes =
        judged.isWrite ||
        judged.mayReplicate ||
        (command.name === 'exec' && client.transaction !== null && client.transaction.hasWrites);
      const refusal = server.gates.refusal(client, judged, request, writes);
      if (refusal !== null) return this.reject(client, command, refusal);
    }
    if (client.kind === 'replica' && (command.isWrite || command.isReadOnly || command.mayReplicate)) {
      return this.reject(client, command, "ERR Replica can't interact with the keyspace");
    }
    if (
      client.subscriptions !== null &&
      client.reply.protocol === 2 &&
      !ALLOWED_IN_PUBSUB.has(command.name) &&
      !(client.listener !== null && command.fullName === 'session|replay')
    ) {
      return this.reject(
        client,
        command,
        `ERR Can't execute '${command.fullName}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
      );
    }
    return true;
  }

  /** Writes the error for a command that is not executed. Always returns false, so that callers can return its result. */
  private reject(client: Client, command: Command | null, text: string, isHidden = client.isHidden): false {
    if (command !== null) {
      if (!isHidden) command.rejectedCalls++;
      client.command = command;
    }
    if (!isHidden) this.server.statistics.countError(text);
    client.replay?.recordError(command, text);
    const { reply, transaction } = client;
    const before = reply.pendingBytes;
    if (transaction !== null && command?.name === 'exec') {
      this.server.discardTransaction(client);
      reply.error(`EXECABORT Transaction discarded because of: ${text.replace(/^ERR /, '')}`);
    } else {
      if (transaction !== null) transaction.failed = true;
      reply.error(text);
    }
    if (!refusalRevealsData(text)) client.plainReplyBytes += reply.pendingBytes - before;
    return false;
  }
}
