/**
 * The client that runs the commands of scripts. It has no connection, and its replies become Lua values. It takes the
 * user, the database and the permissions from the client that called the script.
 */
import { Request } from '../resp/request.js';
import { CommandWriter } from '../resp/command-writer.js';
import type { ProtocolVersion } from '../resp/reply-sink.js';
import { Client } from '../server/clients/client.js';
import type { Command } from '../server/dispatch/command.js';
import { GateRank } from '../server/dispatch/gates.js';
import type { Server } from '../server/server.js';
import type { Heap } from './lua/heap.js';
import type { LuaValue } from './lua/value.js';
import { ReplyCollector } from './reply-collector.js';
import type { ScriptRun } from './script-run.js';

const STALE = 'ERR Can not execute the command on a stale replica.';

export class ScriptClient {
  private readonly client: Client;
  private readonly collector: ReplyCollector;
  private readonly writer = new CommandWriter();
  private readonly request = new Request();

  constructor(
    private readonly server: Server,
    /** Whether DEBUG SET-DISABLE-DENY-SCRIPTS allows the commands that are denied to scripts. */
    private readonly allowsDeniedCommands: () => boolean,
    heap: Heap,
  ) {
    this.collector = new ReplyCollector(server.chunkPool, heap);
    this.client = new Client(server, 0, null, 0, this.collector);
    this.client.isScript = true;
  }

  set protocol(version: ProtocolVersion) {
    this.collector.protocol = version;
  }

  /** Prepares the client for a script that begins. */
  begin(run: ScriptRun): void {
    const { client } = this;
    const caller = run.client;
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

  /** Clears the state of the script that has ended. */
  end(): void {
    this.collector.clear();
    this.writer.clear();
    this.request.clear();
    this.client.transaction = null;
    this.client.caller = null;
    this.client.tracking = null;
  }

  /** Runs a command of a script and returns its reply, which may be an error. */
  call(run: ScriptRun, words: string[]): LuaValue {
    const { client, collector, server } = this;
    const request = this.writer.clear().words(words).locate(this.request);
    const command = server.commands.findCalled(request);
    const refusal = this.refusal(run, command, request);
    if (refusal !== null || command === undefined) {
      if (command !== undefined) command.rejectedCalls++;
      const text = refusal ?? 'ERR Unknown Redis command called from script';
      server.statistics.countError(text);
      run.client.replay?.noteScriptError(command ?? null, text);
      collector.error(text);
      return collector.takeValue();
    }
    if (command.isWrite) run.hasWritten = true;
    server.dispatcher.execute(client, command, request);
    if (client.blocked !== null) server.blocking.forget(client);
    run.client.lastWriteOffset = server.replicationOffset;
    return collector.takeValue();
  }

  /** The error of the first check that refuses the command, in Redis's order, or null. */
  private refusal(run: ScriptRun, command: Command | undefined, request: Request): string | null {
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
      const denial = server.acl.denialFor(caller, command, request, 'lua');
      if (denial !== null) return denial.replace(/^NOPERM /, 'NOPERM ACL failure in script: ');
    }
    if ((command.isWrite || command.mayReplicate) && run.parts.isReadOnly) {
      return 'ERR Write commands are not allowed from read-only scripts.';
    }
    if (!server.gates.isEmpty && !caller.isTrusted) {
      const refused = this.gateRefusal(run, command, request);
      if (refused !== null) return refused;
    }
    return server.slotRules?.scriptRefusal(caller, command, request, run) ?? null;
  }

  private gateRefusal(run: ScriptRun, command: Command, request: Request): string | null {
    const { client, server } = this;
    const { flags, isOutOfMemory } = run.parts;
    const writes = command.isWrite || command.mayReplicate;
    return server.gates.refusalInScript(client, command, request, writes, (rank) => {
      switch (rank) {
        // The call of the script has passed these gates. The slot rules check the keys of each command.
        case GateRank.Cluster:
        case GateRank.Loading:
        case GateRank.Busy:
          return 'ignore';
        case GateRank.OutOfMemory:
          return flags.allowsOutOfMemory || run.hasWritten || !isOutOfMemory ? 'ignore' : null;
        case GateRank.StaleReplica:
          return STALE;
        case GateRank.NotLeading:
        case GateRank.Misconfiguration:
        case GateRank.NotEnoughReplicas:
        case GateRank.ReadOnlyReplica:
          // A script that has written goes on to its end, although these conditions may have changed meanwhile.
          return command.isWrite && !run.hasWritten ? null : 'ignore';
      }
    });
  }
}
