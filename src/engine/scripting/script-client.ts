/**
 * The client that runs the commands of scripts. It has no connection, and its replies become Lua values. It takes the
 * user, the database and the permissions from the client that called the script.
 */
import { ALL_SLOTS } from '../../base/resp/cluster-wide-script-commands.js';
import type { Request } from '../../base/resp/request.js';
import { requestOf } from '../../base/resp/command-writer.js';
import type { ProtocolVersion } from '../../base/resp/reply-sink.js';
import { Client } from '../server/clients/client.js';
import { CommandFailure } from '../server/dispatch/command-failure.js';
import type { Command } from '../server/dispatch/command.js';
import { GateRank } from '../server/dispatch/command-gates.js';
import { DOES_NOT_FIT } from '../server/memory/process-memory.js';
import type { Server } from '../server/server.js';
import { RedisCallEncoder } from './redis-call-encoder.js';
import { LuaError } from './lua/error.js';
import type { Heap } from './lua/heap.js';
import { LuaTable } from './lua/table.js';
import type { LuaValue } from './lua/value.js';
import { ReplyCollector } from './reply-collector.js';
import { CrossShardGuard, type Undoer, type ScriptOrigin } from './cross-shard-guard.js';
import type { ScriptSlots } from '../server/dispatch/cluster-slot-rules.js';
import type { Machine } from './lua/machine.js';
import type { ScriptFlags } from './script-flags.js';

const SHORT_REQUEST_BYTES = 64 * 1024;

const STALE = 'ERR Can not execute the command on a stale replica.';

/** The running script (script-run.ts), as far as it decides about the commands that it calls. */
export interface CallingScript extends ScriptSlots {
  readonly client: Client;
  readonly options: {
    readonly engine: { readonly machine: Machine };
    readonly origin: ScriptOrigin;
    readonly flags: ScriptFlags;
    readonly isReadOnly: boolean;
    readonly isOutOfMemory: boolean;
  };
  hasWritten: boolean;
}

export class ScriptClient implements Undoer {
  private readonly client: Client;
  private readonly collector: ReplyCollector;
  private readonly encoder: RedisCallEncoder;
  private run: CallingScript | null = null;
  /** Null unless the caller is a client of a cluster's proxy, and other shards have keys. */
  private guard: CrossShardGuard | null = null;
  private readonly ruleOnGate = (rank: GateRank, command: Command): string | null =>
    rulingOf(this.run!, rank, command);

  constructor(
    private readonly server: Server,
    /** Whether DEBUG SET-DISABLE-DENY-SCRIPTS allows the commands that are denied to scripts. */
    private readonly allowsDeniedCommands: () => boolean,
    heap: Heap,
  ) {
    this.encoder = new RedisCallEncoder(server.commands, server.buffers);
    this.collector = new ReplyCollector(server.chunkPool, heap);
    this.client = new Client(server, 0, null, 0, this.collector);
    this.client.isScript = true;
  }

  get databaseIndex(): number {
    return this.client.database.index;
  }

  set protocol(version: ProtocolVersion) {
    this.collector.protocol = version;
  }

  begin(run: CallingScript): void {
    const { client } = this;
    const caller = run.client;
    const rules = caller.fence === null ? null : (this.server.ports.cluster?.slotRules ?? null);
    this.run = run;
    this.guard =
      rules === null || rules.hasAllKeysOf(ALL_SLOTS)
        ? null
        : new CrossShardGuard(caller, rules, run.options.origin, this);
    client.caller = caller;
    client.tracking = caller.tracking;
    client.user = caller.user;
    client.authenticated = true;
    client.database = caller.database;
    client.isTrusted = caller.isTrusted;
    client.isReadOnlyMode = caller.isReadOnlyMode;
    client.noTouch = caller.noTouch;
    client.name = caller.name;
    this.collector.protocol = 2;
  }

  end(): void {
    this.guard?.release();
    this.run = this.guard = null;
    this.collector.clear();
    this.encoder.clear();
    this.client.transaction = null;
    this.client.caller = null;
    this.client.tracking = null;
  }

  /**
   * Runs a command of a script and returns its reply, which may be an error. The command's arguments are `count` values from `values[from]`
   * on, and its request takes at most `maxBytes`.
   */
  call(
    run: CallingScript,
    values: readonly LuaValue[],
    from: number,
    count: number,
    maxBytes: number,
  ): LuaValue {
    const { client, collector, server } = this;
    if (!this.hasRoomFor(maxBytes)) {
      server.statistics.countError(DOES_NOT_FIT);
      collector.error(DOES_NOT_FIT);
      return collector.takeValue();
    }
    const { request, named } = this.encoder.encode(
      values,
      from,
      count,
      maxBytes,
      run.options.engine.machine.callSite,
    );
    const command = named?.calledBy(request);
    const refusal = this.refusal(run, command, request);
    if (refusal !== null || command === undefined) {
      if (command !== undefined) command.rejectedCalls++;
      const text = refusal ?? 'ERR Unknown Redis command called from script';
      server.statistics.countError(text);
      run.client.replay?.recordScriptError(command ?? null, text);
      collector.error(text);
      return collector.takeValue();
    }
    if (command.isWrite) run.hasWritten = true;
    this.execute(command, request);
    if (client.blocked !== null) server.blocking.forget(client);
    run.client.lastWriteOffset = server.propagation.streamOffset;
    return collector.takeValue();
  }

  repair(args: readonly string[]): boolean {
    const command = this.server.commands.findFull(args[0].toLowerCase());
    if (command === undefined) return false;
    this.server.propagation.audience = 'all';
    this.execute(command, requestOf(args));
    const reply = this.collector.takeValue();
    return !(reply instanceof LuaTable && reply.getString('err') !== undefined);
  }

  /**
   * The error of the first check that refuses the command, in Redis's order, or null.
   * @throws LuaError if the guard ends the script
   */
  private refusal(run: CallingScript, command: Command | undefined, request: Request): string | null {
    if (command === undefined) return 'ERR Unknown Redis command called from script';
    if (!command.isCallable || !command.acceptsArgumentCount(request.count)) {
      return 'ERR Wrong number of args calling Redis command from script';
    }
    if (command.deniedInScripts && !this.allowsDeniedCommands()) {
      return 'ERR This Redis command is not allowed from script';
    }
    const { server } = this;
    const caller = run.client;
    if (!caller.user.allowsEverything && !caller.isTrusted) {
      const denial = server.acl.denialFor(caller, command, request, 'lua', this.databaseIndex);
      if (denial !== null) return denial.replace(/^NOPERM /, 'NOPERM ACL failure in script: ');
    }
    if ((command.isWrite || command.mayReplicate) && run.options.isReadOnly) {
      return 'ERR Write commands are not allowed from read-only scripts.';
    }
    if (!server.gates.isEmpty && !caller.isTrusted) {
      const writes = command.isWrite || command.mayReplicate;
      const refused = server.gates.refusalInScript(this.client, command, request, writes, this.ruleOnGate);
      if (refused !== null) return refused;
    }
    const foreign = server.ports.cluster?.slotRules.scriptRefusal(caller, command, request, run) ?? null;
    const { guard } = this;
    if (guard === null) return foreign;
    const error =
      foreign === null ? guard.admit(command, request) : guard.onForeignKeys(command, request, foreign);
    if (error === null) return foreign;
    const { machine } = run.options.engine;
    command.rejectedCalls++;
    const value = new LuaTable(machine.heap);
    value.set('err', error);
    // The proxy's mark must stay at the end of the error.
    throw new LuaError(value, guard.isPostponed ? null : machine.position(), true);
  }

  /** A script can pass one long string thousands of times, and both the stored value and the propagation copy the request. */
  private hasRoomFor(bytes: number): boolean {
    return (
      bytes <= SHORT_REQUEST_BYTES ||
      this.server.memory.process.tryAllocate(3 * bytes) ||
      this.client.isTrusted
    );
  }

  /** @throws CommandFailure if the handler has thrown */
  private execute(command: Command, request: Request): void {
    try {
      this.server.dispatcher.execute(this.client, command, request);
    } catch (cause) {
      // The exception has skipped the dispatcher's return to the state of the script's own command.
      this.server.dispatcher.suppressPropagation();
      throw new CommandFailure(command.fullName, { cause });
    }
  }
}

/** The effect of a gate on a script; see `Gates.refusalInScript`. */
function rulingOf(run: CallingScript, rank: GateRank, command: Command): 'ignore' | string | null {
  const { flags, isOutOfMemory } = run.options;
  switch (rank) {
    // The call of the script has passed these gates. The slot rules check the keys of each command.
    case GateRank.Admission:
    case GateRank.Cluster:
    case GateRank.Redirect:
    case GateRank.Loading:
    case GateRank.StalledFsync:
    case GateRank.Busy:
      return 'ignore';
    case GateRank.OutOfMemory:
      return !isOutOfMemory || run.hasWritten || flags.allowsOutOfMemory ? 'ignore' : null;
    case GateRank.Restore:
      return null;
    case GateRank.StaleReplica:
      return STALE;
    case GateRank.Withheld:
      return null;
    case GateRank.NotLeading:
    case GateRank.Misconfiguration:
    case GateRank.NotEnoughReplicas:
    case GateRank.Migration:
    case GateRank.ReadOnlyReplica:
      // A replica never refuses PUBLISH, but its gate disconnects a publisher that was looking for the master.
      if (rank === GateRank.ReadOnlyReplica && command.isPubSub) return null;
      // A script that has written continues to its end, although these conditions may have changed meanwhile.
      return command.isWrite && !run.hasWritten ? null : 'ignore';
  }
}
