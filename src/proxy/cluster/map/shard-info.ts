/** Requests INFO from a shard's master on the proxy's control connection. Clients that wait for the same sections share one request. */
import type { MonitoredServer } from '../../servers/monitored-server.js';

/** Gets null if the master has refused or failed. */
type Callback = (text: string | null) => void;

export class ShardInfo {
  /** The callbacks of the request in flight. There is only one, so that clients cannot delay the checks on the control connection. */
  private inFlight: Callback[] | null = null;
  private readonly waiting = new Map<string, Callback[]>();

  constructor(private readonly shard: { readonly server: MonitoredServer }) {}

  /**
   * The response is at least as new as this call.
   * @param command its arguments contain no spaces
   */
  request(command: readonly string[], callback: Callback): void {
    const line = command.join(' ');
    const callbacks = this.waiting.get(line) ?? [];
    callbacks.push(callback);
    this.waiting.set(line, callbacks);
    this.requestNext();
  }

  /** Fails all waiting requests, because the master has failed. */
  giveUp(): void {
    const callbacks = [this.inFlight ?? [], ...this.waiting.values()].flat();
    this.inFlight = null;
    this.waiting.clear();
    for (const callback of callbacks) callback(null);
  }

  private requestNext(): void {
    if (this.inFlight !== null || this.waiting.size === 0) return;
    const [[line, callbacks]] = this.waiting;
    this.waiting.delete(line);
    this.inFlight = callbacks;
    this.shard.server.request(line.split(' '), (reply) => {
      if (this.inFlight !== callbacks) return;
      if (typeof reply !== 'string') return this.giveUp();
      this.inFlight = null;
      for (const callback of callbacks) callback(reply);
      this.requestNext();
    });
  }
}
