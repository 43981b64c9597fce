/**
 * A server accepts clients, executes their commands on a keyspace and writes the replies.
 *
 * Persistence, scripting, replication, Sentinel and Cluster register their commands, gates, INFO sections, propagation sinks and tasks
 * here. What the server needs from them is in ports.ts. All state is in this object, so a process can hold many servers.
 */
import { ConfigWriter } from '../../base/config/config-writer.js';
import type { ServerConfig } from '../../base/config/server-config.js';
import { AccessFrequency } from '../../data/keyspace/access-frequency.js';
import { Keyspace, type KeyspaceHooks } from '../../data/keyspace/keyspace.js';
import type { Logger } from '../../base/log/logger.js';
import { knobsOf, type Knobs } from '../../base/platform/tuning-constants.js';
import type { Request } from '../../base/resp/request.js';
import type { Listener, Platform, Timer } from '../../base/platform/platform.js';
import { SteadyClock } from '../../base/platform/steady-clock.js';
import { ChunkPool } from '../../base/resp/output-buffer.js';
import { Acl } from './acl/acl.js';
import { PreReplyHooks } from './pre-reply-hooks.js';
import type { Client } from './clients/client.js';
import { addressOf, Clients } from './clients/clients.js';
import { RepliesAwaitingDurability } from './clients/replies-awaiting-durability.js';
import { CRON_MS, CronTimer } from './cron-timer.js';
import { CommandTable } from './dispatch/command-table.js';
import type { Command, CommandHandler } from './dispatch/command.js';
import { MultiplexedProxyLinks } from './clients/multiplexed-proxy-links.js';
import { Dispatcher } from './dispatch/dispatcher.js';
import { CommandGates } from './dispatch/command-gates.js';
import { IncrementalArgumentParsing } from './dispatch/incremental-argument-parsing.js';
import { ClientPause } from './dispatch/client-pause.js';
import { Propagation } from './dispatch/propagation.js';
import { RunQueue } from './dispatch/run-queue.js';
import { RunningCommandReporter } from './dispatch/running-command-reporter.js';
import { ScriptSuspension } from './dispatch/script-suspension.js';
import { Info } from './info.js';
import { Blocking } from './keys/blocking.js';
import { MigratingKeyLocks } from './keys/migrating-key-locks.js';
import { Notifications } from './keys/notifications.js';
import { ClientSideCaching } from './keys/client-side-caching.js';
import { WatchedKeys } from './keys/watched-keys.js';
import { FsyncStall } from './fsync-stall.js';
import { ActiveExpiry } from './memory/active-expiry.js';
import { Compaction } from './memory/compaction.js';
import { encodingLimitsOf } from './memory/encoding-limits.js';
import { MemoryUsage } from './memory/memory-usage.js';
import { SlotDeletion } from './memory/slot-deletion.js';
import { PersistenceStatus } from './persistence-status.js';
import { PortTable, type PortStatus, type Provider } from './port-table.js';
import { ABSENT_PORTS } from './ports.js';
import { PubSub } from './pubsub.js';
import { Shutdown } from './shutdown.js';
import { LatencyMonitor } from './statistics/latency-monitor.js';
import { formatForMonitor } from './statistics/argument-truncation.js';
import { createCommandLogs, type CommandLogs } from './statistics/command-log.js';
import { Statistics } from './statistics/statistics.js';
import { ExpiryClock } from './expiry-clock.js';
import { wallMicroseconds } from './statistics/wall-clock.js';
import { ServerTls } from './tls/server-tls.js';
import type { BufferSource } from '../../base/resp/shared-buffer.js';
import { allocateBuffer, freeBlock } from '../../data/keyspace/store/block-allocator.js';

/** After this many changes the code of writes is worth optimizing early. An idle replica counts one for each full resynchronization. */
const BUSY_CHANGES = 100;

export interface ServerDependencies {
  readonly platform: Platform;
  readonly config: ServerConfig;
  readonly log: Logger;
  readonly mode: 'standalone' | 'sentinel' | 'cluster';
  /** The last step of a shutdown: ends the process, or only this server if the process has several. */
  readonly exit: () => void;
}

/** Pause between two slices of active expiry while expired keys are left. Clients are served in it. */
const EXPIRY_PAUSE_MS = 1;

/** Output above this size is compared with the client's output limit before it is written. */
const LARGE_OUTPUT_BYTES = 16 * 1024;

/** Directives that every command needs, and that the server therefore keeps in fields of its own. */
const COMMAND_LIMITS = [
  'slowlog-log-slower-than',
  'commandlog-request-larger-than',
  'commandlog-reply-larger-than',
  'latency-monitor-threshold',
  'latency-tracking',
  'proto-max-bulk-len',
  'client-query-buffer-limit',
] as const;

export class Server {
  /** The tables that {@link start} checks: the server's, and those of its components. */
  readonly portTables: PortStatus[] = [];
  readonly portTable = new PortTable(this, ABSENT_PORTS);
  readonly ports = this.portTable.ports;

  readonly platform: Platform;
  readonly knobs: Knobs;
  readonly config: ServerConfig;
  readonly configWriter: ConfigWriter;
  readonly log: Logger;
  readonly mode: ServerDependencies['mode'];
  /** 40 random hexadecimal characters, new at every start. */
  readonly runId: string;

  readonly keyspace: Keyspace;
  readonly commands = new CommandTable();
  readonly acl: Acl;
  /** The memory of large requests and replies. It is that of the dataset, so a request's buffer can become a value. */
  readonly buffers: BufferSource;
  readonly chunkPool: ChunkPool;
  readonly statistics = new Statistics();
  readonly propagation: Propagation;
  readonly gates = new CommandGates();
  readonly heldReplies = new RepliesAwaitingDurability();
  readonly pubsub = new PubSub(this.ports);
  readonly notifications: Notifications;
  readonly blocking: Blocking;
  readonly pause: ClientPause;
  readonly keyLocks: MigratingKeyLocks;
  readonly argumentParsing: IncrementalArgumentParsing;
  readonly shutdown: Shutdown;
  readonly clients: Clients;
  readonly proxyLinks = new MultiplexedProxyLinks(this);
  readonly dispatcher: Dispatcher;
  readonly runQueue: RunQueue;
  readonly tracking: ClientSideCaching;
  readonly watching: WatchedKeys;
  readonly suspension: ScriptSuspension;
  readonly runningCommand = new RunningCommandReporter(this);
  readonly activeExpiry: ActiveExpiry;
  readonly slotDeletion: SlotDeletion;
  readonly commandLogs: CommandLogs;
  readonly latencyMonitor = new LatencyMonitor();
  readonly persistenceStatus = new PersistenceStatus();
  readonly fsyncStall: FsyncStall;
  readonly memory: MemoryUsage;
  readonly compaction: Compaction;
  readonly info = new Info();
  readonly monitors = new Set<Client>();
  readonly tls: ServerTls;

  role: 'master' | 'replica' = 'master';
  /** Wall-clock time of this turn of the event loop. */
  nowMs = 0;
  /** The time of this turn on a clock that never jumps, for measuring durations. */
  steadyNowMs = 0;
  readonly steadyClock: SteadyClock;
  readonly expiryClock: ExpiryClock;
  /** Whether a migration owns the dataset, so that this server neither expires nor evicts keys. */
  isMigrating = false;
  /** Number of bytes given to the AOF since the start. The AOF updates it. */
  aofPosition = 0;
  /**
   * A command that takes at least this long goes to the slow log or to the latency monitor. Infinity: both are off.
   */
  slowCommandMs = Infinity;
  /** A command with a larger request or reply goes to COMMANDLOG. */
  largeRequestBytes = Infinity;
  largeReplyBytes = Infinity;
  /** Whether keys are evicted by the time of their last change, so that reads leave their access marks alone. */
  marksOnlyWrites = false;
  /** `proto-max-bulk-len` and `client-query-buffer-limit`. They are copied here because every read needs them. */
  maxBulkBytes = 0;
  queryBufferLimitBytes = 0;
  /** `latency-tracking`: every command has a latency histogram. */
  tracksLatency = true;
  /**
   * Monotonic time. A turn that begins later calls the cluster's `onStandstill`, because the process was stopped. Cluster
   * mode keeps moving the time forward.
   */
  standstillAtMs = Infinity;
  /** DEBUG PAUSE-CRON: periodic work is stopped. */
  cronPaused = false;
  /** DEBUG subcommands that other components register (RELOAD, LOADAOF and others), by lower-case name. */
  readonly debugSubcommands = new Map<string, CommandHandler>();

  readonly beforeReplies = new PreReplyHooks();
  readonly cronTimer: CronTimer;
  /** Periodic tasks. They run ten times a second, unless the server is idle. */
  readonly cronTasks: ((nowMs: number) => void)[] = [];
  /** Called after FLUSHALL has emptied the keyspace. A save that is running is then useless. */
  readonly flushAllListeners: (() => void)[] = [];
  /**
   * Called when the dataset may have a change that cannot be propagated. Replicas then need a full resynchronization, and the AOF a
   * rewrite.
   */
  readonly divergenceListeners: (() => void)[] = [];
  /** Called when the server is closed, so that the components free their files, timers and connections. */
  readonly closeListeners: (() => void)[] = [];
  readonly clientCloseListeners: ((client: Client) => void)[] = [];

  private readonly accessFrequency: AccessFrequency;
  private flushList: Client[] = [];
  private resumeList: Client[] = [];
  private turnEndScheduled = false;
  /** Monotonic time at the start of the turn, and the number of commands executed before it. */
  private turnBeganMs = -1;
  private commandsBeforeTurn = 0;
  private evictedBeforeTurn = 0;
  private expiryTimer: Timer | null = null;
  private cronRuns = 0;
  readonly listeners: Listener[] = [];

  constructor(dependencies: ServerDependencies) {
    this.platform = dependencies.platform;
    this.knobs = knobsOf(dependencies.platform);
    this.buffers = {
      minSharedBytes: this.knobs.sharedBufferBytes,
      allocate: allocateBuffer,
      free: freeBlock,
    };
    this.chunkPool = new ChunkPool(this.buffers);
    this.propagation = new Propagation(this.ports, this.buffers);
    this.steadyClock = new SteadyClock(dependencies.platform.clock);
    this.expiryClock = new ExpiryClock(dependencies.platform.clock);
    this.config = dependencies.config;
    this.configWriter = new ConfigWriter(dependencies.config, dependencies.platform.disk);
    this.log = dependencies.log;
    this.mode = dependencies.mode;
    this.tls = new ServerTls(dependencies);
    this.runId = dependencies.platform.random.hex(40);
    this.keyspace = new Keyspace(
      dependencies.config.values.databases,
      encodingLimitsOf(dependencies.config, dependencies.platform.random.secret()),
      dependencies.mode === 'cluster',
    );
    this.accessFrequency = new AccessFrequency(dependencies.platform.random, () => ({
      logFactor: this.config.values['lfu-log-factor'],
      decayMinutes: this.config.values['lfu-decay-time'],
    }));
    this.commandLogs = createCommandLogs(this.config);
    this.acl = new Acl(this);
    this.notifications = new Notifications(
      this.pubsub,
      dependencies.config,
      this.keyspace,
      (key) => this.ports.cluster?.messaging.isForeign(key) === true,
    );
    this.blocking = new Blocking(this);
    this.pause = new ClientPause(this);
    this.keyLocks = new MigratingKeyLocks(this);
    this.argumentParsing = new IncrementalArgumentParsing(this);
    this.shutdown = new Shutdown({
      log: this.log,
      timers: this.platform.timers,
      pause: this.pause,
      nowMs: () => this.platform.clock.nowMs(),
      timeoutMs: () => this.config.values['shutdown-timeout'] * 1000,
      mustWait: () =>
        this.cronPaused || this.isCommandIncomplete || this.pause.purposes.includes('opening the log'),
      mustNotSave: () =>
        this.mode === 'sentinel' ||
        this.persistenceStatus.loading !== null ||
        this.persistenceStatus.isDatasetLost,
      name: this.mode === 'sentinel' ? 'Sentinel' : 'Redis',
      exit: dependencies.exit,
    });
    this.shutdown.addParticipant({
      finish: (_options, done) => this.configWriter.whenIdle(() => done(true)),
    });
    this.clients = new Clients(this);
    const idleIntervalMs = (): number =>
      this.persistenceStatus.loading === null ? this.ports.administration.policy.idleCronMs : CRON_MS;
    this.cronTimer = new CronTimer(this.platform.timers, () => this.cron(), idleIntervalMs);
    this.dispatcher = new Dispatcher(this);
    this.runQueue = new RunQueue(this, this.dispatcher.timing, () => this.finishTurn());
    this.suspension = new ScriptSuspension(this);
    this.fsyncStall = new FsyncStall(this.log);
    this.memory = new MemoryUsage(this);
    this.compaction = new Compaction(this);
    this.tracking = new ClientSideCaching({
      gates: this.gates,
      observed: this.keyspace.observed,
      findClient: (id) => this.clients.find(id),
      allClients: () => this.clients.all(),
      maxKeys: () => this.config.values['tracking-table-max-keys'],
      scheduleTurnEnd: () => this.scheduleTurnEnd(),
    });
    this.watching = new WatchedKeys();
    this.activeExpiry = new ActiveExpiry(this.keyspace, () => this.config.values['active-expire-effort']);
    this.slotDeletion = new SlotDeletion(this);
    this.keyspace.hooks = this.keyspaceHooks();
    this.statistics.startedAtMs = this.platform.clock.nowMs();
    this.followConfig();
    this.beginTurn();
  }

  /**
   * Starts periodic work. Listening is separate, so that a server can load its data first.
   * @param without the providers that this server lacks on purpose
   */
  start(without: readonly Provider[]): void {
    const missing = new Set(this.portTables.flatMap((table) => table.missing)).difference(new Set(without));
    if (missing.size > 0) throw new Error(`the server lacks the ports of ${[...missing].join(', ')}`);
    this.memory.start();
    this.runningCommand.start();
    this.cronTimer.start();
  }

  /** Stops everything that this server owns. The process continues. */
  close(): void {
    this.cronTimer.cancel();
    this.expiryTimer?.cancel();
    this.slotDeletion.close();
    this.compaction.close();
    this.tls.close();
    this.pause.close();
    this.runQueue.close();
    this.suspension.close();
    this.runningCommand.close();
    for (const listener of this.listeners) listener.close();
    this.listeners.length = 0;
    this.clients.closeAll();
    this.proxyLinks.closeAll();
    for (const listener of this.closeListeners) listener();
  }

  /** Reads the clock. Every event handler calls this first. */
  beginTurn(): void {
    const { clock } = this.platform;
    this.nowMs = clock.nowMs();
    const monotonicMs = clock.monotonicMs();
    const datasetMs = this.expiryClock.at(this.nowMs, monotonicMs);
    // A suspended unit continues with the time at which it began.
    if (!this.dispatcher.isExecuting) this.keyspace.nowMs = datasetMs;
    const { frequency } = this.keyspace;
    this.keyspace.accessMark =
      frequency === null ? Math.floor(datasetMs / 1000) & 0xffffff : frequency.firstMark(datasetMs);
    this.steadyNowMs = this.steadyClock.at(monotonicMs);
    this.dispatcher.timing.beginTurn(monotonicMs);
    if (monotonicMs > this.standstillAtMs) this.ports.cluster?.onStandstill();
    if (this.turnBeganMs >= 0) return;
    this.turnBeganMs = monotonicMs;
    this.commandsBeforeTurn = this.statistics.totalCommandsProcessed;
  }

  /** The output is written at the end of this turn. */
  scheduleFlush(client: Client): void {
    this.flushList.push(client);
    this.scheduleTurnEnd();
  }

  /**
   * Writes a client's output immediately, for a pipeline with large replies. The tasks before replies run first. If the client has an
   * output limit, the output stays in its buffer, so that the limit is checked before anything is sent.
   */
  flushEarly(client: Client): void {
    if (client.isStalled || this.clients.isOutputLimited(client)) {
      this.clients.checkOutputLimit(client);
      return;
    }
    this.propagation.endSharedUnit();
    this.runningCommand.endSlice(this.runQueue.sliceBeganMs, this.dispatcher.timing.lastTimeMs);
    this.beforeReplies.run();
    this.runningCommand.setExecuting(true);
    client.flush();
    client.flushScheduled = false;
    this.clients.checkOutputLimit(client);
  }

  checkLargeOutput(client: Client): void {
    if (client.reply.pendingBytes > LARGE_OUTPUT_BYTES) this.clients.checkOutputLimit(client);
  }

  /** Schedules a client that was blocked to continue with its input after the current event. */
  resumeLater(client: Client): void {
    this.resumeList.push(client);
    this.scheduleTurnEnd();
  }

  /** Schedules the end of this turn, so that {@link beforeReplies} runs even if no client has output. */
  scheduleTurnEnd(): void {
    if (this.turnEndScheduled) return;
    this.turnEndScheduled = true;
    this.platform.timers.endOfTurn(this.endTurn, true);
  }

  /** Ends the process because a write or an fsync has failed. The caller has logged the reason. */
  exitAtDiskError(): void {
    this.platform.processes.exit(this.ports.administration.policy.diskErrorStatus);
  }

  discardTransaction(client: Client): void {
    client.transaction?.release();
    client.transaction = null;
    this.watching.unwatchAll(client);
  }

  isTransactionDirty(client: Client): boolean {
    return this.watching.isDirty(client);
  }

  monitorFeed(client: Client, args: readonly string[]): void {
    const micros = wallMicroseconds(this.platform.clock);
    const seconds = Math.floor(micros / 1e6);
    const fraction = String(micros % 1e6).padStart(6, '0');
    const source = client.connection === null ? 'lua' : addressOf(client.connection, 'remote');
    const line = `${seconds}.${fraction} [${client.database.index} ${source}] ${formatForMonitor(args)}`;
    for (const monitor of this.monitors) {
      monitor.reply.simple(line);
      monitor.scheduleFlush();
    }
  }

  recordSlow(client: Client, command: Command, request: Request, elapsedMs: number): void {
    const { values } = this.config;
    this.latencyMonitor.record(command.isFast ? 'fast-command' : 'command', elapsedMs, this.nowMs);
    const slowerThan = values['slowlog-log-slower-than'];
    if (slowerThan < 0 || elapsedMs * 1000 < slowerThan) return;
    this.commandLogs.slow.add(client, command, request, elapsedMs * 1000);
  }

  private readonly endTurn = (): void => {
    this.turnEndScheduled = false;
    this.finishTurn();
  };

  private finishTurn(): void {
    this.proxyLinks.beginTurnEnd();
    if (this.resumeList.length > 0) {
      const resuming = this.resumeList;
      this.resumeList = [];
      this.beginTurn();
      for (const client of resuming) client.resume();
    }
    // Keys can also expire when a component reads them outside of a command.
    if (!this.propagation.isEmpty && !this.dispatcher.isExecuting) this.propagation.endUnit(true);
    this.tracking.broadcast();
    this.beforeReplies.run();
    const flushing = this.flushList;
    this.flushList = [];
    for (const client of flushing) {
      this.checkLargeOutput(client);
      client.flush();
      if (client.pendingOutputBytes > 0) this.clients.checkOutputLimit(client);
      if (this.clients.measuresMemory) this.clients.remeasure(client);
    }
    if (this.clients.measuresMemory) this.clients.evictSurplus();
    this.proxyLinks.endTurn();
    if (this.statistics.evictedKeys !== this.evictedBeforeTurn) this.compaction.work();
    this.evictedBeforeTurn = this.statistics.evictedKeys;
    this.runQueue.endTurn();
    this.accountTurn();
  }

  private accountTurn(): void {
    if (this.turnBeganMs < 0) return;
    const elapsedMs = this.platform.clock.monotonicMs() - this.turnBeganMs;
    this.turnBeganMs = -1;
    const commands = this.statistics.totalCommandsProcessed - this.commandsBeforeTurn;
    if (commands > 0) this.cronTimer.recordActivity();
    this.statistics.endTurn(elapsedMs, commands);
  }

  private cron(): void {
    if (this.cronPaused) return;
    if (this.suspension.isActive) {
      this.shutdown.runScheduled();
      return;
    }
    this.beginTurn();
    const beganMs = this.platform.clock.monotonicMs();
    this.cronRuns++;
    const { nowMs } = this;
    this.statistics.sample(nowMs);
    if (this.keyspace.dirty >= BUSY_CHANGES) this.platform.processes.optimizeEarly?.('writes');
    this.keyspace.clearEntries();
    this.memory.check();
    this.compaction.check();
    this.tracking.cron();
    if (this.expiryTimer === null) this.expireActively();
    if (this.cronRuns % 10 === 0) this.clients.cron();
    for (const task of this.cronTasks) task(nowMs);
    this.shutdown.runScheduled();
    this.statistics.cronMilliseconds += this.platform.clock.monotonicMs() - beganMs;
    // Nothing else happens in this turn, so it ends here unless its end is already scheduled.
    if (!this.turnEndScheduled) this.endTurn();
  }

  /**
   * A suspended command has made only some of its changes, so the dataset must not be saved. A dataset that is being loaded is never saved
   * either, and needs no such check.
   */
  private get isCommandIncomplete(): boolean {
    return this.suspension.isActive && this.persistenceStatus.loading === null;
  }

  /** Whether the dataset is being loaded into the live keyspace. Its expired keys must stay for the commands still to be loaded. */
  private get isLoadingInPlace(): boolean {
    const { loading } = this.persistenceStatus;
    return loading !== null && !loading.isAsync;
  }

  /** Runs a slice of active expiry, and schedules another one if many keys have expired. */
  private expireActively(): void {
    this.expiryTimer = null;
    const standsStill =
      this.pause.pausesWrites ||
      this.cronPaused ||
      this.suspension.isActive ||
      this.ports.replication.keepsExpiredKeys();
    const isHeld = this.isMigrating || this.ports.administration.holdsExpiry;
    if (standsStill || isHeld || this.isLoadingInPlace) return;
    const { clock, timers } = this.platform;
    const beganMs = clock.monotonicMs();
    if (this.activeExpiry.slice()) {
      this.expiryTimer = timers.after(EXPIRY_PAUSE_MS, () => {
        this.beginTurn();
        this.expireActively();
        this.scheduleTurnEnd();
      });
    }
    this.propagation.endUnit(true);
    const elapsedMs = clock.monotonicMs() - beganMs;
    this.statistics.expireCycleMilliseconds += elapsedMs;
    this.latencyMonitor.record('expire-cycle', elapsedMs, this.nowMs);
  }

  private followConfig(): void {
    const { config } = this;
    config.follow(COMMAND_LIMITS, (values) => {
      const slowMicroseconds = values['slowlog-log-slower-than'];
      const slowMs = slowMicroseconds < 0 ? Infinity : slowMicroseconds / 1000;
      const latencyMs = values['latency-monitor-threshold'];
      this.latencyMonitor.thresholdMs = latencyMs;
      this.slowCommandMs = Math.min(slowMs, latencyMs === 0 ? Infinity : latencyMs);
      const limitOf = (bytes: number): number => (bytes < 0 ? Infinity : bytes);
      this.largeRequestBytes = limitOf(values['commandlog-request-larger-than']);
      this.largeReplyBytes = limitOf(values['commandlog-reply-larger-than']);
      this.tracksLatency = values['latency-tracking'];
      this.maxBulkBytes = values['proto-max-bulk-len'];
      this.queryBufferLimitBytes = values['client-query-buffer-limit'];
    });
    config.follow(['maxmemory-policy'], ({ 'maxmemory-policy': policy }) => {
      this.marksOnlyWrites = policy.endsWith('-lrm');
      this.keyspace.frequency = policy.endsWith('-lfu') ? this.accessFrequency : null;
      this.beginTurn();
    });
  }

  private keyspaceHooks(): KeyspaceHooks {
    return {
      observesRange: (entry) =>
        this.ports.cluster?.targetCopies.arePossible === true || this.tracking.hasPrefixOf(entry),
      keyEvent: (entry, event) => this.notifications.publish(entry, event),
      tableReplaced: (database, before) => this.watching.tableReplaced(database, before),
      keyRemoved: (database, key) => this.blocking.keyRemoved(database, key),
      keyTouched: (database, key) => {
        this.watching.keyTouched(database, key);
        if (!this.keyLocks.isIdle) this.keyLocks.recordChange(database, key);
        const isHeld = !this.keyLocks.isIdle && this.keyLocks.has(key);
        if (isHeld || this.ports.cluster?.targetCopies.arePossible === true)
          this.ports.cluster?.targetCopies.onKeyChanged(key, isHeld);
        this.tracking.keyTouched(key);
      },
      keyReady: (database, key) => this.blocking.keyReady(database, key),
      keyExpired: (database, key) => {
        this.tracking.keyExpired(key);
        const word = this.config.values['lazyfree-lazy-expire'] ? 'UNLINK' : 'DEL';
        this.propagation.add(database.index, [word, key]);
        if (!this.dispatcher.isExecuting) this.scheduleTurnEnd();
      },
      fieldExpired: ({ database, key }, field, start, end) => {
        this.tracking.keyExpired(key);
        this.propagation.begin(database.index, 3)?.text('HDEL').text(key).bytes(field, start, end);
        if (!this.dispatcher.isExecuting) this.scheduleTurnEnd();
      },
      isMoving: (entry) =>
        (!this.keyLocks.isIdle && this.keyLocks.has(entry.key)) ||
        this.ports.cluster?.messaging.defersExpiry(entry) === true,
    };
  }
}
