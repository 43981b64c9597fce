/**
 * The shutdown of a server, by SHUTDOWN or by a signal.
 *
 * First it waits for components that need time (replicas that lag behind), with writes paused. Then each component does its final work,
 * such as saving, and may refuse. Then {@link ShutdownContext.exit} stops the server. Before that a shutdown can be aborted, and a refusal leaves
 * the server running as before.
 */
import type { ShutdownOption } from '../../base/config/special-directive-types.js';
import type { Logger } from '../../base/log/logger.js';
import type { Timer, Timers } from '../../base/platform/platform.js';
import type { ClientPause } from './dispatch/client-pause.js';

export interface ShutdownOptions {
  /** `default`: save if save points are configured. */
  readonly save: 'default' | 'save' | 'nosave';
  /** Do not wait for replicas. */
  readonly now: boolean;
  /** Exit even if the final work fails. */
  readonly force: boolean;
  /** A master of a cluster does not exit while it has slots. */
  readonly safe?: boolean;
  /** A master lets a replica take over first. */
  readonly failover?: boolean;
}

/** The options for the arguments of SHUTDOWN, `shutdown-on-sigterm` or `shutdown-on-sigint`. */
export function shutdownOptionsOf(args: readonly ShutdownOption[]): ShutdownOptions {
  const has = (word: ShutdownOption): boolean => args.includes(word);
  const save = has('save') ? 'save' : has('nosave') ? 'nosave' : 'default';
  return { save, now: has('now'), force: has('force'), safe: has('safe'), failover: has('failover') };
}

/** Each participant writes its own log lines. */
export interface ShutdownParticipant {
  /** Whether the server can exit without loss of data. Called at the start, and again by {@link Shutdown.recheck}. */
  isReady?(options: ShutdownOptions): boolean;
  /** Called when the wait begins, so that the component can finish sooner. */
  waitingStarted?(options: ShutdownOptions): void;
  /** Called during the wait, whenever a component may have become ready. */
  waitingContinues?(options: ShutdownOptions): void;
  /** Whether the component is still only preparing. Writes continue until no component is. */
  isPreparing?(): boolean;
  /** Called after the wait, to log its result before the final work. */
  report?(options: ShutdownOptions): void;
  /** Does the final work. It calls back with false if the server should not exit. */
  finish?(options: ShutdownOptions, done: (succeeded: boolean) => void): void;
}

export interface ShutdownContext {
  readonly log: Logger;
  readonly timers: Pick<Timers, 'after'>;
  readonly pause: Pick<ClientPause, 'begin' | 'end'>;
  readonly nowMs: () => number;
  /** `shutdown-timeout` in milliseconds. */
  readonly timeoutMs: () => number;
  /**
   * True if there is nothing to save, or if the dataset is incomplete and must not replace the file from which it
   * is being loaded.
   */
  readonly mustNotSave: () => boolean;
  /**
   * True if a shutdown by signal must wait, because periodic work is paused, an unfinished command has changed a part of the dataset, or
   * the loaded AOF is not open yet and so cannot be synced.
   */
  readonly mustWait: () => boolean;
  readonly name: 'Redis' | 'Sentinel';
  readonly exit: () => void;
}

interface Running {
  readonly options: ShutdownOptions;
  readonly deadlineMs: number;
  readonly timer: Timer | null;
  /** Called if the server continues to run. */
  readonly onFailed: ((aborted: boolean) => void)[];
  phase: 'preparing' | 'waiting' | 'finishing';
}

export class Shutdown {
  private readonly participants: ShutdownParticipant[] = [];
  private running: Running | null = null;
  /** A shutdown by signal that begins with the next periodic work. */
  private scheduled: ShutdownOptions | null = null;

  constructor(private readonly context: ShutdownContext) {}

  addParticipant(participant: ShutdownParticipant): void {
    this.participants.push(participant);
  }

  get isInProgress(): boolean {
    return this.running !== null || this.scheduled !== null;
  }

  /** Whether the final work has begun. */
  get isFinishing(): boolean {
    return this.running?.phase === 'finishing';
  }

  /** Remaining time of the wait, for `shutdown_in_milliseconds` of INFO; null without a wait. */
  get remainingMs(): number | null {
    return this.running === null ? null : Math.max(0, this.running.deadlineMs - this.context.nowMs());
  }

  /**
   * Requests a shutdown as signals do. It begins immediately, or with the first periodic work after {@link ShutdownContext.mustWait} has
   * become false. Before that it can be aborted.
   */
  schedule(options: ShutdownOptions): void {
    this.scheduled = options;
    this.runScheduled();
  }

  /** Begins a scheduled shutdown if it need not wait. Part of the periodic work. */
  runScheduled(): void {
    if (this.scheduled === null || this.context.mustWait()) return;
    const options = this.scheduled;
    this.scheduled = null;
    this.begin(options, () => undefined);
  }

  /**
   * Begins a shutdown, or joins one that has begun.
   * @param onFailed called if the server continues to run, because of an abort or because the final work failed
   */
  begin(requested: ShutdownOptions, onFailed: (aborted: boolean) => void): void {
    if (this.running !== null) {
      this.running.onFailed.push(onFailed);
      return;
    }
    const { log, timers, nowMs } = this.context;
    log.notice('User requested shutdown...');
    const options: ShutdownOptions = this.context.mustNotSave()
      ? { ...requested, save: 'nosave' }
      : requested;
    const timeoutMs = this.context.timeoutMs();
    const waits = !options.now && timeoutMs > 0 && !this.isReady(options);
    this.running = {
      options,
      deadlineMs: nowMs() + (waits ? timeoutMs : 0),
      timer: waits ? timers.after(timeoutMs, () => this.finish()) : null,
      onFailed: [onFailed],
      phase: 'preparing',
    };
    if (!waits) {
      this.finish();
      return;
    }
    for (const participant of this.participants) participant.waitingStarted?.(options);
    this.pauseWhenPrepared();
    log.notice('Waiting for replicas before shutting down.');
  }

  /** Called when a component may have become ready. */
  recheck(): void {
    if (this.running === null || this.running.phase === 'finishing') return;
    for (const participant of this.participants) participant.waitingContinues?.(this.running.options);
    this.pauseWhenPrepared();
    if (this.isReady(this.running.options)) this.finish();
  }

  /** SHUTDOWN ABORT. False if there is no shutdown or if the final work has begun. */
  abort(): boolean {
    if (this.scheduled !== null) {
      this.scheduled = null;
      this.context.log.notice('Shutdown manually aborted.');
      return true;
    }
    if (this.running === null || this.running.phase === 'finishing') return false;
    this.context.log.notice('Shutdown manually aborted.');
    this.cancel(true);
    return true;
  }

  private pauseWhenPrepared(): void {
    if (!this.participants.some((participant) => participant.isPreparing?.() === true)) this.pauseWrites();
  }

  private pauseWrites(): void {
    if (this.running?.phase !== 'preparing') return;
    this.running.phase = 'waiting';
    this.context.pause.begin('shutdown', Infinity, true);
  }

  private isReady(options: ShutdownOptions): boolean {
    return this.participants.every((participant) => participant.isReady?.(options) ?? true);
  }

  private finish(): void {
    const { running } = this;
    if (running === null) return;
    // The final work may wait for the disk. A write that is executed meanwhile would miss the files.
    this.pauseWrites();
    running.phase = 'finishing';
    running.timer?.cancel();
    const { log, name } = this.context;
    for (const participant of this.participants) participant.report?.(running.options);
    const next = (index: number): void => {
      const participant = this.participants[index];
      if (participant === undefined) {
        log.warning(`${name} is now ready to exit, bye bye...`);
        this.context.exit();
        return;
      }
      if (participant.finish === undefined) {
        next(index + 1);
        return;
      }
      participant.finish(running.options, (succeeded) => {
        if (succeeded || running.options.force) {
          next(index + 1);
          return;
        }
        log.warning('Errors trying to shut down the server. Check the logs for more information.');
        this.cancel(false);
      });
    };
    next(0);
  }

  private cancel(aborted: boolean): void {
    const { running } = this;
    this.running = null;
    running?.timer?.cancel();
    this.context.pause.end('shutdown');
    for (const onFailed of running?.onFailed ?? []) onFailed(aborted);
  }
}
