/**
 * The scripts and functions of a server, and the checks before they run. The engines are created when the first
 * script arrives, so a server without scripts uses no memory for them.
 */
import { blockCounts } from '../../data/keyspace/store/block-allocator.js';
import { requestOf } from '../../base/resp/command-writer.js';
import type { Client } from '../server/clients/client.js';
import { GateRank } from '../server/dispatch/command-gates.js';
import type { ScriptMemory } from '../server/function-libraries.js';
import type { Server } from '../server/server.js';
import { ScriptCommandFlags } from './script-command-flags.js';
import type { ForwardedArgument } from './forwarded-argument.js';
import { FunctionStore } from './functions/store.js';
import type { LuaFunction } from './lua/function.js';
import { Heap } from './lua/heap.js';
import type { Roots } from './lua/machine.js';
import type { LuaTable } from './lua/table.js';
import type { LuaValue } from './lua/value.js';
import {
  API_NAMES,
  redisLibrary,
  setRedisVersion,
  type ScriptLogLevel,
  type EngineHost,
} from './redis-api.js';
import { ScriptCache } from './script-cache.js';
import { ScriptClient } from './script-client.js';
import { ScriptEngine } from './script-engine.js';
import type { ScriptFlags } from './script-flags.js';
import { ScriptRun } from './script-run.js';
import type { ScriptOrigin } from './cross-shard-guard.js';

const BUSY_SCRIPT = 'BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.';
const BUSY_FUNCTION =
  'BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.';
const UNKILLABLE =
  'UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.';
const UNKILLABLE_STREAM =
  'UNKILLABLE The busy script was sent by a master instance in the context of replication and cannot be killed.';

export interface Invocation {
  readonly client: Client;
  readonly engine: ScriptEngine;
  readonly name: string;
  readonly kind: 'eval' | 'function';
  readonly flags: ScriptFlags;
  readonly isReadOnly: boolean;
  readonly origin: ScriptOrigin;
  readonly target: LuaFunction;
  readonly args: readonly LuaValue[];
  readonly forwarded: readonly ForwardedArgument[];
}

/** Stands for the writes of a script in the checks before it begins. */
const ANY_WRITE = requestOf(['set', '', '']);

export class Scripting implements EngineHost {
  running: ScriptRun | null = null;
  readonly cache: ScriptCache;
  readonly functions: FunctionStore;
  readonly declaredFlags = new ScriptCommandFlags();
  redisVersion: string;
  private allowsDeniedCommands = false;
  private hasRunSinceCron = false;
  private readonly onRunEnd = (): void => {
    this.running = null;
    this.hasRunSinceCron = true;
  };

  constructor(readonly server: Server) {
    this.redisVersion = server.config.values['reported-redis-version'];
    this.cache = new ScriptCache(server, this);
    this.functions = new FunctionStore(this);
    server.portTable.install('scripting', {
      functions: this.functions,
      memory: () => this.memory(),
      bytes: () => this.cache.bytes + this.functions.bytes,
    });
    server.memory.pressure.releasable.push(this.cache);
    server.debugSubcommands.set('set-disable-deny-scripts', ({ reply }, request) => {
      this.allowsDeniedCommands = request.text(2) === '1';
      reply.ok();
    });
    server.config.follow(['reported-redis-version'], () => this.updateRedisVersion());
    server.cronTasks.push(() => this.dropLastValues());
  }

  /** The arguments and the result of the last script may be large, and would otherwise stay until the next script. */
  private dropLastValues(): void {
    if (!this.hasRunSinceCron || this.running !== null) return;
    this.hasRunSinceCron = false;
    for (const { createdEngine: engine } of [this.cache, this.functions])
      blockCounts.garbageBytes += engine?.dropLastValues() ?? 0;
  }

  private updateRedisVersion(): void {
    const version = this.server.config.values['reported-redis-version'];
    if (version === this.redisVersion) return;
    this.redisVersion = version;
    for (const { createdEngine: engine } of [this.cache, this.functions])
      if (engine !== null) setRedisVersion(engine.machine.globals.getString('redis') as LuaTable, version);
  }

  /** Creates an engine with the table `redis`. The caller adds its own globals and then makes them read-only. */
  createEngine(roots: Roots): ScriptEngine {
    const { server } = this;
    const { processes, random } = server.platform;
    processes.optimizeEarly?.('scripts');
    const heap = new Heap(() => server.memory.process.scriptLimitBytes);
    const engine = new ScriptEngine(
      heap,
      roots,
      new ScriptClient(server, () => this.allowsDeniedCommands, heap),
      () => processes.cpuSeconds().user,
      random.integer(0x7fffffff),
    );
    const api = redisLibrary(engine, this);
    for (const name of API_NAMES) engine.setGlobal(name, api);
    return engine;
  }

  /** Checks the flags of a script and runs it. The reply is written when the script ends, which may be later. */
  run(invocation: Invocation): void {
    const { client, flags, isReadOnly, engine, name, kind, origin, target, args, forwarded } = invocation;
    const isOutOfMemory = this.isOutOfMemory(client);
    const refusal = this.refusal(client, flags, isReadOnly, isOutOfMemory);
    if (refusal !== null) return client.reply.error(refusal);
    const killCommand = kind === 'eval' ? 'SCRIPT KILL' : 'FUNCTION KILL';
    this.server.suspension.busyText = kind === 'eval' ? BUSY_SCRIPT : BUSY_FUNCTION;
    this.running = new ScriptRun({
      engine,
      client,
      name,
      kind,
      origin,
      flags,
      isReadOnly: isReadOnly || flags.forbidsWrites,
      isOutOfMemory,
      forwarded,
      killCommand,
      onEnd: this.onRunEnd,
    });
    this.running.begin(target, args);
  }

  /** SCRIPT KILL, FUNCTION KILL. */
  kill(client: Client, kind: 'eval' | 'function'): void {
    const { running, server } = this;
    const { reply } = client;
    if (running === null) reply.error('NOTBUSY No scripts in execution right now.');
    else if (running.client.isTrusted) reply.error(UNKILLABLE_STREAM);
    else if (running.hasWritten) reply.error(UNKILLABLE);
    else if (running.options.kind !== kind) reply.error(server.suspension.busyText);
    else {
      running.kill();
      reply.ok();
    }
  }

  sha1Hex(bytes: string): string {
    return this.server.platform.hash.sha1(bytes).toString('hex');
  }

  log(level: ScriptLogLevel, message: string): void {
    this.server.log[level](message);
  }

  /** The error that refuses a script because of its flags, or null. Without flags each command is checked instead. */
  private refusal(
    client: Client,
    flags: ScriptFlags,
    isReadOnly: boolean,
    isOutOfMemory: boolean,
  ): string | null {
    const { server } = this;
    if (flags.isUndeclared) return this.staleRefusal(client);
    if (flags.forbidsCluster && server.mode === 'cluster') {
      return "ERR Can not run script on cluster, 'no-cluster' flag is set.";
    }
    if (!flags.allowsStale && this.staleRefusal(client) !== null) {
      return "MASTERDOWN Link with MASTER is down, replica-serve-stale-data is set to 'no' and 'allow-stale' flag is not set on the script.";
    }
    if (!flags.forbidsWrites) {
      const refused = this.writeRefusal(client, isReadOnly);
      if (refused !== null) return refused;
    }
    if (isOutOfMemory && !flags.allowsOutOfMemory) {
      return "OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'";
    }
    return null;
  }

  private writeRefusal(client: Client, isReadOnly: boolean): string | null {
    const refused =
      this.gateRefusal(client, GateRank.Misconfiguration) ??
      this.gateRefusal(client, GateRank.ReadOnlyReplica);
    if (refused !== null) return refused;
    if (isReadOnly) return 'ERR Can not execute a script with write flag using *_ro command.';
    return this.gateRefusal(client, GateRank.NotEnoughReplicas);
  }

  private staleRefusal(client: Client): string | null {
    return this.gateRefusal(client, GateRank.StaleReplica);
  }

  /** The error with which a gate would refuse a write of the client, or null. */
  private gateRefusal(client: Client, rank: GateRank): string | null {
    const { gates, commands } = this.server;
    if (client.isTrusted || !gates.has(rank)) return null;
    const write = commands.findRequested(ANY_WRITE);
    return write === undefined ? null : gates.refusalOfRank(rank, client, write, ANY_WRITE, true);
  }

  private isOutOfMemory(client: Client): boolean {
    return this.gateRefusal(client, GateRank.OutOfMemory) !== null;
  }

  private memory(): ScriptMemory {
    const { cache, functions } = this;
    return {
      cachedScripts: cache.size,
      cachedScriptBytes: cache.bytes,
      functions: functions.functionCount,
      libraries: functions.libraryCount,
      functionBytes: functions.bytes,
      scriptMachineBytes: cache.machineBytes,
      functionMachineBytes: functions.machineBytes,
    };
  }
}
