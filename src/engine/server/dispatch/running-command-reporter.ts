/**
 * Reports in advance which command is running, because a server that is stuck or has crashed cannot be queried.
 *
 * A proxy gets notices on its link, ahead of all replies that are buffered or held: `@+name` for a command that may kill the process, `@-`
 * when such commands have finished quickly, and `@!name` when any other command has turned out slow. A command may kill the process if it
 * was in flight when another master was lost, has broken an invariant, or is a script that takes much memory. With `watchdog-period` a file
 * names the command, too.
 */
import { HEARTBEAT_FILE, STALL_FILE } from '../../../failover/detection/stalled-command-file.js';
import type { Watchdog } from '../../../base/platform/platform.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import type { Request } from '../../../base/resp/request.js';
import { BeforeRepliesRank } from '../pre-reply-hooks.js';
import type { Client } from '../clients/client.js';
import { addressOf, socketAddressOf } from '../clients/clients.js';
import type { Server } from '../server.js';
import { commandDigest, DigestKind, familyDigest, textDigest, withScript } from './command-digest.js';
import type { Command } from './command.js';

/** A command that has run this long is reported as slow, so it gets `STALLED` if its master is lost, even for another reason. */
const SLOW_MS = 250;
/** The process's memory guard keeps more than this free, so a script that takes less cannot exhaust the memory. */
const GREEDY_BYTES = 16 * 1024 * 1024;
/** From this size on, copying or writing data may take long enough to look like a frozen server. */
const BULK_BYTES = 8 * 1024 * 1024;
/** The minimum `watchdog-period`, as in Redis. */
const MIN_PERIOD_MS = 200;

/** A proxy sends these commands itself when it sets up a link, so they do not count among the commands that it has resent. */
const SETUP_COMMANDS: ReadonlySet<string> = new Set(
  'session auth hello select client multi monitor subscribe psubscribe ssubscribe'.split(' '),
);

export class RunningCommandReporter {
  /** Set by the member of this server. */
  hasBusyTimeout = false;
  /** The latest slow command or replay, on the monotonic clock. */
  readonly lastSlow = { durationMs: 0, endMs: -Infinity };
  private beganMs = 0;
  /** Since when this turn has moved large data; null if it has not. */
  private bulkSinceMs: number | null = null;
  private userName = '';
  private userDigest = textDigest('');
  private digest = 0;
  private family = 0;
  /** Whether the running command, which may be part of a transaction, is EVAL or one of its variants. */
  private runsEval = false;
  private watchdog: Watchdog | null = null;
  /** The client whose command is running or suspended. */
  private client: Client | null = null;
  private name = '';
  /** When the command becomes slow; Infinity if no proxy has to be notified. */
  private slowAtMs = Infinity;
  /** Whether the proxy was notified that the command may kill the process. */
  private isDangerous = false;
  /** The last notice for the input that is being executed. */
  private announced: { readonly client: Client; readonly name: string; readonly isSlow: boolean } | null =
    null;

  constructor(private readonly server: Server) {}

  /** Whether the members give a slow command more time than any other silence. They learn of it only from the watchdog. */
  get toleratesSlowCommands(): boolean {
    return this.hasBusyTimeout && this.watchdog !== null;
  }

  start(): void {
    const { config, platform, log } = this.server;
    this.server.beforeReplies.add(BeforeRepliesRank.BulkWork, this.endBulk);
    config.follow(['watchdog-period', 'dir'], ({ 'watchdog-period': periodMs }) => {
      this.close();
      if (periodMs === 0) return;
      const path = platform.disk.absolutePath(STALL_FILE);
      const heartbeatPath = platform.disk.absolutePath(HEARTBEAT_FILE);
      const onError = (error: Error): void =>
        log.warning(`The watchdog has failed: ${systemErrorText(error)}`);
      const options = { path, heartbeatPath, periodMs: Math.max(periodMs, MIN_PERIOD_MS), onError };
      this.watchdog = platform.processes.startWatchdog?.(options) ?? null;
    });
  }

  close(): void {
    this.watchdog?.close();
    this.watchdog = null;
  }

  /** Writes from the AOF or from the master have completed once before. So they do not count as a stall, however long they take. */
  setReplaying(isReplaying: boolean): void {
    if (this.watchdog === null || this.client !== null || this.bulkSinceMs !== null) return;
    this.watchdog.setHeartbeating(isReplaying);
    if (isReplaying) this.beganMs = this.server.dispatcher.timing.lastTimeMs;
    else this.recordDuration();
  }

  /**
   * Even a constant-time command may copy a huge value. Watching each of them would cost too much, so a client's slice counts as one piece
   * of work. Writing the AOF within a slice is left out, because a blocked disk must not look like work.
   */
  setExecuting(isExecuting: boolean): void {
    if (this.watchdog !== null && this.bulkSinceMs === null) this.watchdog.setHeartbeating(isExecuting);
  }

  endSlice(beganMs: number, endMs: number): void {
    this.setExecuting(false);
    if (endMs - beganMs >= SLOW_MS && endMs > this.lastSlow.endMs) this.recordDuration(beganMs, endMs);
  }

  /** Called when bytes are about to be copied or written outside a command. If they are many, the rest of this turn counts as slow work. */
  recordBulkBytes(bytes: number): void {
    if (bytes < BULK_BYTES || this.watchdog === null || this.bulkSinceMs !== null) return;
    const { server } = this;
    // The slow work is dated from the start of the turn, because the command that produced the bytes is part of the same silence.
    this.bulkSinceMs = server.steadyClock.toMonotonic(server.steadyNowMs);
    this.watchdog.setHeartbeating(true);
    server.scheduleTurnEnd();
  }

  private readonly endBulk = (): void => {
    if (this.bulkSinceMs === null) return;
    this.recordDuration(this.bulkSinceMs, this.server.platform.clock.monotonicMs());
    this.bulkSinceMs = null;
    this.watchdog?.setHeartbeating(false);
  };

  /** Returns true if {@link end} must follow. */
  begin(client: Client, command: Command, request: Request): boolean {
    const { watchdog } = this;
    const isProxied = client.proxiedAddress !== null;
    if ((watchdog === null && !isProxied) || this.client !== null) return false;
    if (client.connection === null || client.isTrusted) return false;
    this.client = client;
    this.name = (command.parent ?? command).name;
    this.slowAtMs = isProxied ? this.server.platform.clock.monotonicMs() + SLOW_MS : Infinity;
    this.isDangerous = false;
    this.beganMs = this.server.dispatcher.timing.lastTimeMs;
    watchdog?.enter(command.fullName, (client.label ??= `${client.id} ${describeOrigin(client)}`));
    if (watchdog !== null) {
      if (client.user.name !== this.userName)
        this.userDigest = textDigest((this.userName = client.user.name));
      this.digest = commandDigest(this.userDigest, client, command, request);
      this.recordFamily(client, command, request);
    }
    if (client.suspectCommands > 0 && !SETUP_COMMANDS.has(this.name)) {
      client.suspectCommands--;
      this.isDangerous = true;
      this.announce(client, false);
    }
    return true;
  }

  /** A transaction belongs to the family of the command that it is running. */
  recordFamily(client: Client, command: Command, request: Request): void {
    if (this.watchdog === null || client !== this.client) return;
    this.runsEval = command.digestKind === DigestKind.Eval;
    this.family = familyDigest(this.userDigest, command, request);
    this.watchdog.setDigests(this.digest, this.family);
  }

  recordScript(sha: string): void {
    if (this.client === null || !this.runsEval) return;
    const digest = this.name === 'exec' ? this.digest : withScript(this.digest, sha);
    this.watchdog?.setDigests(digest, withScript(this.family, sha));
  }

  /** Called now and then by a command that takes long. */
  check(): void {
    if (this.slowAtMs !== Infinity && this.server.platform.clock.monotonicMs() >= this.slowAtMs)
      this.reportSlow();
  }

  /** As {@link check}, with a time that has been read anyway. */
  checkAt(monotonicMs: number): void {
    if (monotonicMs >= this.slowAtMs) this.reportSlow();
  }

  reportSlow(): void {
    if (this.client !== null && this.slowAtMs !== Infinity) this.announce(this.client, true);
    this.slowAtMs = Infinity;
  }

  /** @param bytes the memory that the running script has taken, or is about to take */
  recordScriptMemory(bytes: number): void {
    if (bytes >= GREEDY_BYTES) this.reportDanger();
  }

  /** Reports that the command may kill the process at any time. */
  reportDanger(): void {
    const { client } = this;
    if (client === null || client.proxiedAddress === null || this.isDangerous) return;
    this.isDangerous = true;
    this.announce(client, true);
  }

  /** Called when the command has ended, unless it is suspended. */
  end(): void {
    if (this.server.suspension.isActive) return;
    this.check();
    if (this.client !== null) this.recordDuration();
    this.watchdog?.leave();
    this.client = null;
    this.slowAtMs = Infinity;
  }

  /**
   * Called when no further command of this client is executed now. A slow command stays reported until its reply, which may never be sent.
   */
  endInput(): void {
    const { announced } = this;
    if (announced === null) return;
    this.announced = null;
    if (!announced.isSlow) send(announced.client, '-');
  }

  private recordDuration(beganMs = this.beganMs, endMs = this.server.dispatcher.timing.lastTimeMs): void {
    if (endMs - beganMs < SLOW_MS) return;
    this.lastSlow.durationMs = endMs - beganMs;
    this.lastSlow.endMs = endMs;
  }

  private announce(client: Client, isSlow: boolean): void {
    const { announced, name } = this;
    if (!isSlow && announced?.client === client && (announced.isSlow || announced.name === name)) return;
    this.announced = { client, name, isSlow };
    send(client, `${this.isDangerous ? '+' : '!'}${name}`);
  }
}

/** The address of a client for the log. The address that a proxy claims for its own client is not verified, so both addresses are shown. */
export function describeOrigin({ connection, proxiedAddress }: Client): string {
  if (proxiedAddress === null || connection === null) return addressOf(connection, 'remote');
  return `${proxiedAddress} (through the proxy at ${socketAddressOf(connection, 'remote')})`;
}

function send(client: Client, notice: string): void {
  // A notice must not end up inside a reply, or on a link that the proxy forwards without parsing.
  const isInsideReply = client.mayHaveHalfReply && client.reply.pendingBytes + client.heldBytes > 0;
  if (client.closed || isInsideReply || client.kind !== 'normal') return;
  client.connection?.write(Buffer.from(`@${notice}\r\n`, 'latin1'));
  client.connection?.sendNow?.();
}
