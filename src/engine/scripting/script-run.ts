/**
 * One execution of a script or function. A quick script runs to its end without interruption. A script that takes longer than
 * `busy-reply-threshold` is suspended and continues in slices. Between the slices other clients get -BUSY and can kill the script.
 */
import { requestOf } from '../../base/resp/command-writer.js';
import type { ProtocolVersion } from '../../base/resp/reply-sink.js';
import type { Client } from '../server/clients/client.js';
import type { Audience } from '../server/dispatch/propagation.js';
import type { ScriptSlots } from '../server/dispatch/cluster-slot-rules.js';
import { describeOrigin } from '../server/dispatch/running-command-reporter.js';
import type { ForwardedArgument } from './forwarded-argument.js';
import { LuaError } from './lua/error.js';
import type { LuaFunction } from './lua/function.js';
import { plainText } from './lua/library/base.js';
import { LuaTable } from './lua/table.js';
import type { LuaValue } from './lua/value.js';
import { writeResult } from './result-writer.js';
import type { ScriptEngine } from './script-engine.js';
import type { ScriptFlags } from './script-flags.js';
import type { ScriptOrigin } from './cross-shard-guard.js';

/** The work between two readings of the clock. It takes about a millisecond. */
const WORK_PER_CLOCK_READ = 20_000;
/** The maximum slice of a suspended script. Other clients get their replies between two slices. */
const SLICE_MS = 10;
/** While other clients wait for the script anyway, fewer pauses let it end sooner. */
const HOLDING_SLICE_MS = 50;
/** The pause between two slices. It is not zero, so that time also passes in a simulation. */
const SLICE_PAUSE_MS = 1;
/** This much work counts as a millisecond, so that a script also becomes slow under a clock that stands still. */
const WORK_PER_MS = 100_000;

export interface ScriptRunOptions {
  readonly engine: ScriptEngine;
  readonly client: Client;
  /** The SHA-1 of a script or the name of a function, for error texts and the log. */
  readonly name: string;
  readonly kind: 'eval' | 'function';
  readonly origin: ScriptOrigin;
  readonly flags: ScriptFlags;
  /** The script may not write: because of its flags, or because EVAL_RO, EVALSHA_RO or FCALL_RO called it. */
  readonly isReadOnly: boolean;
  readonly isOutOfMemory: boolean;
  readonly forwarded: readonly ForwardedArgument[];
  /** Called when the script has ended, with a result or an error. */
  readonly onEnd: (run: ScriptRun) => void;
  readonly killCommand: 'SCRIPT KILL' | 'FUNCTION KILL';
}

export class ScriptRun implements ScriptSlots {
  hasWritten = false;
  /** In cluster mode the slot of the keys that the script has used; -1 before the first key. */
  slot = -1;
  /** The command that called the script. It is known from the first suspension on. */
  args: readonly string[] = [];
  private readonly startedMonotonicMs: number;
  private protocol: ProtocolVersion = 2;
  private work = 0;
  /** The lowest value of {@link countedBytes}. It falls when the garbage of earlier scripts is found. */
  private baseBytes = Infinity;

  constructor(readonly options: ScriptRunOptions) {
    const { platform } = options.client.server;
    this.startedMonotonicMs = platform.clock.monotonicMs();
  }

  get client(): Client {
    return this.options.client;
  }

  get allowsCrossSlotKeys(): boolean {
    return this.options.flags.allowsCrossSlotKeys;
  }

  get elapsedMs(): number {
    return this.client.server.platform.clock.monotonicMs() - this.startedMonotonicMs;
  }

  /** Runs the function until it ends or is suspended. */
  begin(target: LuaFunction, args: readonly LuaValue[]): void {
    const { engine, client } = this.options;
    // The commands that the script calls are propagated instead of the script.
    client.server.dispatcher.suppressPropagation();
    engine.scriptClient.begin(this);
    engine.machine.start(target, args);
    client.server.memory.process.requester = this;
    this.recordRequest(0);
    client.server.runningCommand.recordScript(this.options.name);
    const { thresholdMs } = client.server.suspension;
    while (!this.advance()) {
      client.server.runningCommand.check();
      const isSlow = this.elapsedMs >= thresholdMs || this.work > thresholdMs * WORK_PER_MS;
      // A script in the master's stream is never suspended, because the stream must be applied in order.
      if (isSlow && thresholdMs > 0 && client.kind !== 'master') {
        this.suspend();
        return;
      }
    }
    client.server.dispatcher.timing.endScript(this.startedMonotonicMs);
  }

  /** redis.call: returns the reply, which may be an error. */
  call(values: readonly LuaValue[], from: number, count: number, maxBytes: number): LuaValue {
    const { runningCommand, dispatcher } = this.client.server;
    runningCommand.checkAt(dispatcher.timing.lastTimeMs);
    this.recordRequest(0);
    return this.options.engine.scriptClient.call(this, values, from, count, maxBytes);
  }

  /**
   * Reports the script's memory to the stall watch, because the system may kill a process that grows, and then nobody could tell which
   * script was the reason.
   */
  recordRequest(bytes: number): void {
    const { countedBytes } = this;
    this.baseBytes = Math.min(this.baseBytes, countedBytes);
    this.client.server.runningCommand.recordScriptMemory(countedBytes - this.baseBytes + bytes);
  }

  private get countedBytes(): number {
    return this.options.engine.machine.heap.shownBytes + this.client.server.memory.process.allocatedBytes;
  }

  /** redis.acl_check_cmd: whether the user may run the command, or null for an unknown command. */
  mayCall(args: string[]): boolean | null {
    const { server, user } = this.client;
    const request = requestOf(args);
    const command = server.commands.findCalled(request);
    if (command === undefined) return null;
    return server.acl.check(user, command, request, this.options.engine.scriptClient.databaseIndex) === null;
  }

  setProtocol(version: ProtocolVersion): void {
    this.protocol = version;
    this.options.engine.scriptClient.protocol = version;
  }

  /** redis.set_repl: chooses the receivers of the writes that follow. */
  setAudience(audience: Audience): void {
    this.client.server.propagation.audience = audience;
  }

  /** Ends the script with an error in its next slice. */
  kill(): void {
    const { engine, killCommand } = this.options;
    const { machine } = engine;
    const position = machine.position();
    const where = position === null ? '' : `${position.source}:${position.line}: `;
    machine.kill(`${where}Script killed by user with ${killCommand}.`);
  }

  /** Runs the script for a while. Returns true when it has ended and its reply is written. */
  private advance(): boolean {
    const { client, engine } = this.options;
    this.work += WORK_PER_CLOCK_READ;
    try {
      if (!engine.machine.run(WORK_PER_CLOCK_READ)) {
        this.recordRequest(0);
        return false;
      }
    } catch (error) {
      this.end();
      if (!(error instanceof LuaError)) throw error;
      if (!client.closed) this.writeError(error);
      return true;
    }
    this.end();
    if (!client.closed) this.writeResult(engine.machine.results[0]);
    return true;
  }

  /** Like {@link advance}, where no dispatcher is on the stack to handle an exception. */
  private advanceSuspended(): boolean {
    const { client } = this;
    const { server, reply } = client;
    const { pendingBytes } = reply;
    reply.limit = server.memory.process;
    try {
      return this.advance();
    } catch (error) {
      server.dispatcher.handleException(client, client.command!, error, pendingBytes);
      return true;
    } finally {
      reply.limit = null;
    }
  }

  private end(): void {
    const { client, engine, forwarded, onEnd } = this.options;
    for (const argument of forwarded) argument.clear();
    client.server.propagation.audience = 'all';
    client.server.memory.process.requester = null;
    engine.scriptClient.end();
    onEnd(this);
  }

  private writeResult(result: LuaValue): void {
    const isCounted = result instanceof LuaTable && result.getString('ignore_error_stats_update') === true;
    this.client.server.dispatcher.attributeErrors(isCounted);
    const { reply } = this.client;
    // Nested tables can have an endless reply, and muted output never reaches its limit. An error must still be counted.
    if (reply.isMuted && result instanceof LuaTable && typeof result.getString('err') !== 'string') return;
    writeResult(reply, result, this.protocol);
  }

  private writeError(error: LuaError): void {
    const { client, engine, name } = this.options;
    const { value, position } = error;
    const { reply } = client;
    let text: string;
    let isCounted = false;
    if (value instanceof LuaTable) {
      const message = value.getString('err');
      text = typeof message === 'string' ? message : 'ERR unknown error';
      isCounted = value.getString('ignore_error_stats_update') === true;
    } else {
      text = `ERR ${plainText(engine.machine, value)}`;
    }
    if (position !== null) text += ` script: ${name}, on @${position.source}:${position.line}.`;
    client.server.dispatcher.attributeErrors(isCounted);
    reply.error(text);
  }

  private suspend(): void {
    this.args = this.client.request.texts();
    const { client, name, forwarded, killCommand } = this.options;
    for (const argument of forwarded) argument.keep();
    const { server } = client;
    server.log.warning(
      `Slow script detected: still in execution after ${Math.round(this.elapsedMs)} milliseconds. ` +
        `You can try killing the script using the ${killCommand} command. Script name is: ${name}.`,
    );
    if (client.connection !== null) server.log.warning(`The slow script is from ${describeOrigin(client)}.`);
    server.suspension.begin(client);
    this.continueLater();
  }

  /** The dispatcher does not time a command that has returned without its reply. */
  private recordTime(): void {
    const { dispatcher, commands } = this.client.server;
    const request = requestOf(this.args);
    dispatcher.timing.endScript(this.startedMonotonicMs);
    dispatcher.timing.time(this.client, commands.findCalled(request)!, request);
  }

  private continueLater(): void {
    this.client.server.dispatcher.timing.endSlice(this.client);
    this.client.server.suspension.recordElapsed(this.elapsedMs);
    this.client.server.platform.timers.after(SLICE_PAUSE_MS, () => this.runSlice());
  }

  private runSlice(): void {
    const { server } = this.client;
    if (server.suspension.isClosed) return;
    const { clock } = server.platform;
    server.beginTurn();
    const sliceMs = server.suspension.isRefusing ? SLICE_MS : HOLDING_SLICE_MS;
    const endMs = clock.monotonicMs() + sliceMs;
    for (let work = 0; work < sliceMs * WORK_PER_MS; work += WORK_PER_CLOCK_READ) {
      if (this.advanceSuspended()) {
        this.recordTime();
        server.suspension.end(this.client);
        server.scheduleTurnEnd();
        return;
      }
      if (clock.monotonicMs() >= endMs) break;
    }
    this.continueLater();
  }
}
