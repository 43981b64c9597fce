/**
 * Records in the group file, during a shutdown, the position at which the server has stopped. This shutdown participant must finish after
 * those that save the data.
 */
import type { ServerFacts } from '../../failover/durable/server-facts.js';
import type { VoterState } from '../../failover/durable/voter-state.js';
import type { Server } from '../../engine/server/server.js';
import type { ShutdownParticipant } from '../../engine/server/shutdown.js';

export class CleanShutdownRecord implements ShutdownParticipant {
  #stage: ServerFacts['stop'] = null;
  #wait: { readonly sinceMs: number; readonly done: (isDone: boolean) => void } | null = null;

  constructor(
    private readonly server: Pick<Server, 'platform' | 'shutdown'>,
    private readonly state: VoterState,
    /** Lets the state machine take a step. */
    private readonly onChange: () => void,
  ) {}

  get stage(): ServerFacts['stop'] {
    return this.server.shutdown.isFinishing ? this.#stage : null;
  }

  get isWaiting(): boolean {
    return this.#wait !== null;
  }

  report(): void {
    this.#stage = 'saving';
    this.onChange();
  }

  finish(_options: unknown, done: (isDone: boolean) => void): void {
    this.#stage = 'saved';
    this.onChange();
    this.#wait = { sinceMs: this.server.platform.clock.monotonicMs(), done };
    this.check();
  }

  /** Ends the wait when the claim is on disk, or cannot get there. */
  check(): void {
    const wait = this.#wait;
    if (wait === null) return;
    const { claims, saves } = this.state;
    if (!claims.isSettled && saves.isWorthWaiting(this.server.platform.clock.monotonicMs() - wait.sinceMs))
      return;
    this.#wait = null;
    wait.done(true);
  }
}
