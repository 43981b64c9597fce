/**
 * Bounds the time that commands take in one turn of the event loop, so that an overloaded server still sends heartbeats and responds to
 * votes and health checks.
 *
 * Commands run as they arrive until the turn's time is used up. From then on clients wait here, with their commands still in their input,
 * until the queue is empty again. Durations come from command-timing.ts, so the usual path reads no further clock.
 *
 * - Clients run in slices, and each command name gets equal time, so a GET overtakes a thousand clients that have sent KEYS.
 * - The commands of members, and those that touch no data, go first.
 * - A queued command has passed no check yet, so a deposed master refuses it.
 * - The writes of a disconnected client still run (write-barriers.ts). Those of a proxy's broken link are dropped, because it resends them.
 */
import type { Timer } from '../../../base/platform/platform.js';
import { OBSERVER_NAME } from '../../../base/resp/well-known-names.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../clients/client.js';
import { revealsData } from '../clients/data-independent-replies.js';
import type { Server } from '../server.js';
import type { CommandTiming } from './command-timing.js';
import type { Command } from './command.js';
import { FairQueue, type WaitList } from './fair-queue.js';
import { OverloadMeter, type Overload } from './overload.js';
import { WriteBarriers } from './write-barriers.js';

type ServerParts = Pick<
  Server,
  'beginTurn' | 'platform' | 'propagation' | 'proxyLinks' | 'steadyClock' | 'steadyNowMs'
>;

/** No further data command begins in a turn after this time. Control commands and a master's stream each have as much again. */
const TURN_MS = 8;
/** A queued client runs for this long before the next one. */
const SLICE_MS = 2;
/**
 * A handshake or the replacement of a file needs many turns, and must not wait for a slow command in each of them. So data commands back
 * off after a long turn, for this fraction of its time.
 */
const BACKOFF_SHARE = 1 / 20;
const MIN_BACKOFF_MS = 1;
const MAX_BACKOFF_MS = 50;

/** Members and monitoring tools share one list, so that their INFO does not wait behind that of applications. Unknown commands have no key. */
type ListKey = Command | 'monitoring' | undefined;
export type ClientWaitList = WaitList<ListKey, Client>;
type ClientQueue = FairQueue<ListKey, Client>;

export class RunQueue {
  sliceBeganMs = 0;
  /** From this monotonic time on, the running client must call {@link defers} before each command. */
  sliceEndMs = 0;
  /** The time that a master's stream may still take in this turn. */
  streamBudgetMs = TURN_MS;
  /** Counts the turns in which the queue was served. */
  turns = 0;
  /** While true, commands are queued instead of running as they arrive. */
  isActive = false;
  isThrottled = false;
  readonly meter = new OverloadMeter();
  readonly barriers = new WriteBarriers();

  private readonly control: ClientQueue = new FairQueue();
  private readonly data: ClientQueue = new FairQueue();
  private isScheduled = false;
  private isClosed = false;
  private backoff: Timer | null = null;
  private spentMs = 0;
  /** The client that was taken from the queue, and its list if that is one of control commands. */
  private served: Client | null = null;
  private controlList: ClientWaitList | null = null;

  /** @param flush does the work of the end of a turn, and writes the output */
  constructor(
    private readonly server: ServerParts,
    private readonly timing: CommandTiming,
    private readonly flush: () => void,
  ) {}

  /** Null unless clients have had to wait for a second or longer. */
  get overload(): Overload | null {
    return this.meter.read(this.server.steadyClock.nowMs());
  }

  /** While the replicas are too far behind, only control commands run. */
  setThrottled(isThrottled: boolean): void {
    if (isThrottled === this.isThrottled) return;
    this.isThrottled = isThrottled;
    this.schedule();
  }

  /** Called before the commands of a client are executed. */
  beginSlice(client: Client): void {
    const nowMs = (this.sliceBeganMs = this.timing.lastTimeMs);
    if (!this.isActive) this.sliceEndMs = nowMs + TURN_MS - this.spentMs;
    else this.sliceEndMs = client === this.served && this.controlList === null ? nowMs + SLICE_MS : -Infinity;
  }

  endSlice(client: Client): void {
    const elapsedMs = this.timing.lastTimeMs - this.sliceBeganMs;
    this.spentMs += elapsedMs;
    if (!this.isActive && this.spentMs >= TURN_MS) this.schedule();
    if (this.isActive && !client.isHidden) this.meter.recordSlice(client, elapsedMs);
  }

  /**
   * Queues the client, unless this command may run now.
   * @param named the entry for the command's name in the table
   */
  defers(client: Client, request: Request, named: Command | undefined): boolean {
    // A replica is never deferred, because replies and the throttle wait for its acknowledgements.
    if (client.kind === 'replica') return false;
    const command = named?.calledBy(request);
    if (!isControl(client, command, request)) {
      this.meter.recordBacklog(this.server.steadyNowMs);
      client.waitList = this.data.add(command, client);
      if (this.mayServeData) this.schedule();
      return true;
    }
    const key = isMonitoring(client, command, request) ? 'monitoring' : command;
    const hasTurn = client === this.served && this.controlList !== null && this.controlList.key === key;
    if (hasTurn && this.timing.lastTimeMs - this.sliceBeganMs < SLICE_MS) return false;
    this.addControl(client, key);
    return true;
  }

  /** Whether the client's running control command was already waiting when this turn of the queue began. */
  hasWaitedForTurn(client: Client): boolean {
    const isServed = client === this.served && this.controlList?.key === client.command;
    return isServed && client.queued !== null && client.queued.sinceTurn < this.turns;
  }

  /** Looks at the input of a queued client again in this turn, because its next command may not be needed any more. */
  reconsider(client: Client): void {
    this.remove(client);
    this.addControl(client, undefined);
  }

  remove(client: Client): void {
    client.waitList?.waiting.delete(client);
    client.waitList = null;
    client.queued?.onDequeued();
  }

  /** Called when the output of a turn has been written. */
  endTurn(): void {
    if (!this.isActive) this.spentMs = 0;
    if (!this.isActive || this.streamBudgetMs < TURN_MS) this.streamBudgetMs = TURN_MS;
  }

  close(): void {
    this.isClosed = true;
    this.backoff?.cancel();
  }

  private get mayServeData(): boolean {
    return !this.isThrottled && this.backoff === null;
  }

  private addControl(client: Client, key: ListKey): void {
    client.waitList = this.control.add(key, client);
    this.schedule();
  }

  private schedule(): void {
    this.isActive = true;
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.server.platform.timers.endOfTurn(this.serveTurn);
  }

  private readonly serveTurn = (): void => {
    if (this.isClosed) return;
    const { proxyLinks, propagation, platform } = this.server;
    const { spentMs } = this;
    this.turns++;
    this.spentMs = 0;
    this.serve(this.control);
    this.spentMs = spentMs;
    // Control replies, and those that the replicas have just confirmed, must not wait for another slow command.
    this.flushUnlessClosed();
    const isDataDue = this.mayServeData && this.spentMs < TURN_MS && this.data.size > 0;
    if (isDataDue && !this.barriers.needsExtraPoll(platform.clock.monotonicMs())) {
      proxyLinks.isReading = true;
      this.serve(this.data);
      proxyLinks.isReading = false;
      propagation.endSharedUnit();
      this.barriers.endRound(this.spentMs);
      this.flushUnlessClosed();
    } else if (this.data.size === 0) this.barriers.endRound(this.spentMs);
    this.isScheduled = false;
    this.planNextTurn();
  };

  /** A command may have shut the server down. */
  private flushUnlessClosed(): void {
    if (!this.isClosed) this.flush();
  }

  private serve(queue: ClientQueue): void {
    for (let list; this.spentMs < TURN_MS && (list = queue.next()) !== null;) {
      const beforeMs = this.spentMs;
      this.controlList = queue === this.control ? list : null;
      for (const client of list.waiting) {
        const first = queue === this.data ? this.barriers.firstBefore(client) : client;
        this.runSlice(first);
        if (first !== client || this.spentMs - beforeMs >= SLICE_MS) break;
      }
    }
    this.served = this.controlList = null;
  }

  private runSlice(client: Client): void {
    const { spentMs } = this;
    const list = client.waitList;
    if (list === null) throw new Error('a client that is not queued has got a slice');
    this.remove(client);
    this.served = client;
    this.server.beginTurn();
    client.resume();
    list.servedMs += this.spentMs - spentMs;
  }

  private planNextTurn(): void {
    const { control, data, spentMs, server } = this;
    this.spentMs = 0;
    // The readers of a replica get no more time than the stream, for which the master's clients wait.
    this.streamBudgetMs = Math.max(this.streamBudgetMs, spentMs);
    const backoffMs = Math.min(spentMs * BACKOFF_SHARE, MAX_BACKOFF_MS);
    if (control.size > 0) this.meter.recordBacklog(server.steadyNowMs);
    else if (data.size === 0) this.meter.recordIdle(server.steadyClock.nowMs());
    const wasSlow = backoffMs >= MIN_BACKOFF_MS;
    if (data.size > 0 && wasSlow) this.backoff ??= server.platform.timers.after(backoffMs, this.endBackoff);
    // The input that has arrived during a slow command is queued too, because it is not read in the order of its arrival.
    if (control.size > 0 || (this.mayServeData && (data.size > 0 || wasSlow))) return this.schedule();
    if (!this.mayServeData) return;
    this.isActive = false;
    control.reset();
    data.reset();
  }

  private readonly endBackoff = (): void => {
    this.backoff = null;
    this.schedule();
  };
}

/**
 * Whether a command is a control command: logins, health checks, votes and all that members send except slot migrations. Sentinels and
 * proxies have no special login, so the command decides.
 */
function isControl(client: Client, command: Command | undefined, request: Request): boolean {
  if ((client.isHidden && !client.isImportingSlots) || command === undefined || command.allowedWhenBusy)
    return true;
  return command.parent?.name === 'session' || !revealsData(client, command, request);
}

/** A monitoring tool names itself at the end of its HELLO. */
function isMonitoring({ isHidden, name }: Client, command: Command | undefined, request: Request): boolean {
  return (
    isHidden ||
    name === OBSERVER_NAME ||
    (command?.name === 'hello' && request.is(request.count - 1, OBSERVER_NAME))
  );
}
