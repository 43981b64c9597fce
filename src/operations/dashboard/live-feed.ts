/**
 * Follows the stream of events, reconnects, and says when the last status is no longer current. It does not use EventSource, which
 * gives up at the first HTTP error, hides the status code, and never notices a silent connection.
 */
import type { Failover } from '../monitoring/history/failovers.js';
import type { Status } from '../monitoring/model/status.js';
import type { LabState } from '../monitoring/web/dashboard-messages.js';
import { isLoginRefused, request } from './requests.js';

export interface FeedListener {
  status(status: Status): void;
  failovers(failovers: readonly Failover[]): void;
  lab(lab: LabState | null): void;
  /**
   * Called when the last status is no longer current. That holds until the next status.
   * @param reason a sentence
   */
  stale(reason: string): void;
  /** A refused login ends the feed. */
  loginRefused(): void;
}

/** A monitor sends a status after each round, and its rounds are longer with many instances. */
const MAX_SILENCE_MS = { base: 5000, perInstance: 20 };
/** A long connect timeout, because the browser may be prompting for the password, and an abort would close its dialog. */
const MAX_CONNECTING_MS = 60_000;
const RETRY_DELAY_MS = 1000;
const EVENT = /^event: (.*)\ndata: (.*)$/ms;

export class LiveFeed {
  private attempt = new AbortController();
  private isStreaming = false;
  private latest: Status | null = null;
  private silenceTimer = 0;

  constructor(private readonly listener: FeedListener) {}

  async follow(): Promise<void> {
    this.watchSilence();
    for (;;) {
      const outcome = await this.connect().catch(() => 'The connection to vedette has failed.');
      this.isStreaming = false;
      if (isLoginRefused()) break;
      if (!this.attempt.signal.aborted) this.listener.stale(outcome);
      this.attempt.abort();
      await new Promise((resolve) => window.setTimeout(resolve, RETRY_DELAY_MS));
    }
    window.clearTimeout(this.silenceTimer);
    this.listener.loginRefused();
  }

  /** Resolves to the reason why the stream has ended. */
  private async connect(): Promise<string> {
    const attempt = (this.attempt = new AbortController());
    const timer = window.setTimeout(() => attempt.abort(), MAX_CONNECTING_MS);
    const response = await request('events', { signal: attempt.signal }).finally(() =>
      window.clearTimeout(timer),
    );
    if (!response.ok || response.body === null)
      return `The request for updates gets the HTTP status ${response.status}.`;
    this.isStreaming = true;
    this.watchSilence();
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let unfinished = ''; ;) {
      const { done, value } = await reader.read();
      if (done) return 'The connection to vedette was closed.';
      const events = (unfinished + value).split('\n\n');
      unfinished = events.pop()!;
      for (const event of events) this.dispatch(event);
    }
  }

  private dispatch(event: string): void {
    const [, name, data] = EVENT.exec(event) ?? [];
    if (name === 'failovers') this.listener.failovers(JSON.parse(data) as Failover[]);
    else if (name === 'lab') this.listener.lab(JSON.parse(data) as LabState | null);
    else if (name === 'status') this.handleStatus(JSON.parse(data) as Status);
  }

  private handleStatus(status: Status): void {
    // Each connection begins with the monitor's last status, however old that is.
    if (status.timeMs === this.latest?.timeMs) return;
    this.latest = status;
    this.watchSilence();
    this.listener.status(status);
  }

  /** A timeout that an event has set still fires on time in a background tab, where an interval is delayed by up to a minute. */
  private watchSilence(): void {
    const { base, perInstance } = MAX_SILENCE_MS;
    const onSilence = (): void => {
      this.listener.stale('The process that serves this dashboard sends no updates.');
      if (this.isStreaming) this.attempt.abort();
    };
    window.clearTimeout(this.silenceTimer);
    this.silenceTimer = window.setTimeout(onSilence, base + perInstance * (this.latest?.members.length ?? 0));
  }
}
