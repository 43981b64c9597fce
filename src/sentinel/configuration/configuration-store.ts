/**
 * Saves the configuration file without blocking the process, and holds back messages until their content is on disk.
 *
 * All changes in one turn of the event loop share a write. Changes during a write share the next one. config-writer.ts
 * writes the file.
 *
 * Every message of a sentinel passes {@link ConfigurationStore.whenOnDisk}: the commands to instances (instance-link.ts), the
 * published events (event-publisher.ts) and the votes in replies (master-down-queries.ts). The store compares the content of the
 * message with the content of the file. So a message waits even if the code that changed the state did not ask for a write.
 */
import type { ConfigWriter } from '../../base/config/config-writer.js';
import type { Logger } from '../../base/log/logger.js';
import type { Timers } from '../../base/platform/platform.js';
import {
  includesDisclosure,
  NO_DISCLOSURE,
  type Disclosure,
  type PersistentState,
} from './persistent-state.js';

/** Receives whether the state at the time of the request, or a later one, is on disk. */
export type SaveCallback = (saved: boolean) => void;

interface Write {
  /** The state when the write was requested. The file holds this state or a later one. */
  readonly state: PersistentState;
  readonly callbacks: SaveCallback[];
}

export class ConfigurationStore {
  /** Callbacks of the next write; null if nothing has changed since the last write began. */
  #next: SaveCallback[] | null = null;
  /** The writes under way, oldest first. */
  readonly #underWay: Write[] = [];
  #saved: PersistentState | null = null;
  /** The state of the last write, if that failed. */
  #refused: PersistentState | null = null;
  /** The system's reason why the last write failed; null if it succeeded. */
  #error: string | null = null;

  constructor(
    private readonly writer: ConfigWriter,
    private readonly timers: Timers,
    private readonly log: Logger,
    private readonly currentState: () => PersistentState,
  ) {}

  /** The state in the file; null before the first successful write. */
  get saved(): PersistentState | null {
    return this.#saved;
  }

  /** Writes the present state, then calls back. */
  save(callback: SaveCallback | null = null): void {
    if (this.#next === null) {
      this.#next = [];
      this.timers.endOfTurn(() => this.#write());
    }
    if (callback !== null) this.#next.push(callback);
  }

  /**
   * Calls back when the state that a message discloses is on disk: immediately if it is already there, else after the write. `saved` is
   * false if the write failed. A state that could not be written is not tried again until it changes.
   */
  whenOnDisk(disclosure: Disclosure, callback: SaveCallback): void {
    if (
      disclosure === NO_DISCLOSURE ||
      (this.#saved !== null && includesDisclosure(this.#saved, disclosure))
    ) {
      callback(true);
      return;
    }
    const write = this.#underWay.find(({ state }) => includesDisclosure(state, disclosure));
    if (write !== undefined) write.callbacks.push(callback);
    else if (this.#next === null && this.#refused !== null && includesDisclosure(this.#refused, disclosure))
      callback(false);
    else this.save(callback);
  }

  /** Calls back when all requested writes are done; immediately if there are none. */
  whenIdle(callback: () => void): void {
    const latest = this.#next ?? this.#underWay.at(-1)?.callbacks;
    if (latest === undefined) callback();
    else latest.push(callback);
  }

  /** Writes the file at startup, changed or not, so that a failure is logged immediately. */
  saveAtStart(): void {
    const state = this.currentState();
    this.writer.requireWrite();
    this.#finish(state, this.writer.rewriteSync());
  }

  /**
   * Calls back with the reason why the state cannot be saved, or null. It writes the file only if the last write failed or
   * the system no longer permits writing.
   */
  check(callback: (error: string | null) => void): void {
    if (this.#error === null && this.writer.fileIsWritable) {
      callback(null);
      return;
    }
    this.writer.requireWrite();
    this.save(() => callback(this.#error));
  }

  #write(): void {
    const write: Write = { state: this.currentState(), callbacks: this.#next ?? [] };
    this.#next = null;
    this.#underWay.push(write);
    this.writer.rewrite((error) => {
      this.#underWay.shift();
      this.#finish(write.state, error);
      for (const callback of write.callbacks) callback(error === null);
    });
  }

  #finish(state: PersistentState, error: string | null): void {
    const isNew = error !== null && this.#error === null;
    this.#error = error;
    if (error === null) {
      this.#saved = state;
      this.#refused = null;
      this.log.notice('Sentinel new configuration saved on disk');
      return;
    }
    this.#refused = state;
    this.log.warning(`WARNING: Sentinel was not able to save the new configuration on disk!!!: ${error}`);
    if (isNew) {
      this.log.warning(
        'Until its configuration file can be written, this sentinel can neither vote nor lead a failover',
      );
    }
  }
}
