/** Keeps the histories of a sentinel's groups over a restart, in its configuration file, and over SENTINEL REMOVE and MONITOR. */
import type { Timer } from '../../base/platform/platform.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Sentinel } from '../sentinel.js';
import { GroupDatasetHistory, HISTORY_PREFIX } from './group-dataset-history.js';

/** The delay before a write that only the history needs, so that it does not hold up a vote. Any earlier write includes the change. */
const SAVE_DELAY_MS = 1000;

export type HistoryStoreContext = Pick<Sentinel, 'hasGuards' | 'log' | 'masters' | 'platform' | 'store'>;

export class DatasetHistoryStore {
  #timer: Timer | null = null;
  /** What each history's last change has looked like. */
  readonly #signatures = new WeakMap<GroupDatasetHistory, string>();
  /** By master name. */
  readonly #unmonitored = new Map<string, GroupDatasetHistory>();

  constructor(private readonly sentinel: HistoryStoreContext) {}

  /** The lines for the file, which is about to be written. */
  takeLines(): string[] {
    this.close();
    return this.#saved.map(({ history, name }) => history.format(name));
  }

  recordChange({ history, suspected }: MonitoredMaster): void {
    const signature = `${history.signature} ${suspected}`;
    if (!this.sentinel.hasGuards || history.latestId === null || signature === this.#signatures.get(history))
      return;
    this.#signatures.set(history, signature);
    this.#timer ??= this.sentinel.platform.timers.after(SAVE_DELAY_MS, () => this.sentinel.store.save());
  }

  /** Saves the latest state before the process exits. */
  flush(): void {
    if (this.#saved.length > 0) this.sentinel.store.save();
  }

  /** Restores the histories from the lines of the file, after the masters have been restored. */
  restore(lines: readonly string[]): void {
    for (const line of lines.filter((each) => each.startsWith(HISTORY_PREFIX))) {
      const saved = GroupDatasetHistory.parse(line);
      if (saved === null)
        this.sentinel.log.warning(`Ignored a malformed history line: ${line.slice(0, 200)}`);
      else this.#unmonitored.set(saved.name, saved.history);
    }
    for (const master of this.sentinel.masters.values()) this.onMonitored(master);
  }

  onMonitored(master: MonitoredMaster): void {
    const history = this.#unmonitored.get(master.name);
    this.#unmonitored.delete(master.name);
    // An operator may have given the name to another group.
    if (history?.records.has(master.recordName) !== true) return;
    master.history = history;
    history.setMaster(master.recordName);
  }

  onRemoved({ name, history }: MonitoredMaster): void {
    this.#unmonitored.set(name, history);
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  get #saved(): MonitoredMaster[] {
    const { hasGuards, masters } = this.sentinel;
    return [...masters.values()].filter(({ history }) => hasGuards && history.latestId !== null);
  }
}
