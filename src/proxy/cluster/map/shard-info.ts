/** Asks the master of a shard for INFO on the proxy's own connection. Clients that wait for the same sections share one question. */
import type { WatchedServer } from '../../servers/watched-server.js';

/** Gets null if the master has refused or failed. */
type Callback = (text: string | null) => void;

export class ShardInfo {
  /** One question is in flight at a time, so that clients cannot delay the checks on that connection. */
  private asked: Callback[] | null = null;
  private readonly waiting = new Map<string, Callback[]>();

  constructor(private readonly shard: { readonly server: WatchedServer }) {}

  /** The answer is as new as this call. @param command its words have no blanks */
  ask(command: readonly string[], callback: Callback): void {
    const line = command.join(' ');
    const callbacks = this.waiting.get(line) ?? [];
    callbacks.push(callback);
    this.waiting.set(line, callbacks);
    this.askNext();
  }

  /** Nobody waits for a master that has failed. */
  giveUp(): void {
    const callbacks = [this.asked ?? [], ...this.waiting.values()].flat();
    this.asked = null;
    this.waiting.clear();
    for (const callback of callbacks) callback(null);
  }

  private askNext(): void {
    if (this.asked !== null || this.waiting.size === 0) return;
    const [[line, callbacks]] = this.waiting;
    this.waiting.delete(line);
    this.asked = callbacks;
    this.shard.server.ask(line.split(' '), (reply) => {
      if (this.asked !== callbacks) return;
      if (typeof reply !== 'string') return this.giveUp();
      this.asked = null;
      for (const callback of callbacks) callback(reply);
      this.askNext();
    });
  }
}
