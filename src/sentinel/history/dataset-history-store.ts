/** Keeps the histories of a sentinel's groups in its configuration file, so that they outlast a restart. */
import type { Timer } from '../../base/platform/platform.js';
import { joinHostPort } from '../instances/address.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { ServerInstance } from '../instances/server-instance.js';
import type { Sentinel } from '../sentinel.js';
import { GroupDatasetHistory } from './group-dataset-history.js';
import { formatHistory, HISTORY_PREFIX, parseHistory, type SavedHistory } from './saved-history.js';

/** The delay before a write that only the history needs, so that it does not hold up a vote. Any earlier write includes the change. */
const SAVE_DELAY_MS = 1000;
/** The offset and the number of keys are worth a write when they have changed by this factor. */
const CHANGE_FACTOR = 4;

export type HistoryStoreContext = Pick<
  Sentinel,
  'hasGuards' | 'log' | 'masters' | 'nowMs' | 'platform' | 'store'
>;

export class DatasetHistoryStore {
  #timer: Timer | null = null;

  constructor(private readonly sentinel: HistoryStoreContext) {}

  /** The lines for the file, which is about to be written. */
  takeLines(): string[] {
    this.close();
    if (!this.sentinel.hasGuards) return [];
    return [...this.sentinel.masters.values()].flatMap(({ history }) => history.line ?? []);
  }

  recordChange(master: MonitoredMaster): void {
    const { history, servers, suspected } = master;
    const { lineage, progress } = history;
    if (!this.sentinel.hasGuards || progress.latest === null) return;
    const magnitudes = [progress.latest.keys.total, progress.latest.offset].map((count) =>
      Math.ceil(Math.log(1 + count) / Math.log(CHANGE_FACTOR)),
    );
    const records = servers.map(({ record }) => `${record?.runId} ${record?.past} ${record?.position?.id}`);
    const signature = [lineage.latestId, suspected, ...magnitudes, ...records].join();
    if (signature === history.signature) return;
    history.signature = signature;
    history.line = formatHistory(savedHistoryOf(master, progress.latest.atMs));
    this.#timer ??= this.sentinel.platform.timers.after(SAVE_DELAY_MS, () => this.sentinel.store.save());
  }

  /** Saves the latest state before the process exits. */
  flush(): void {
    for (const master of this.sentinel.masters.values()) {
      master.history.signature = '';
      this.recordChange(master);
    }
    if (this.#timer !== null) this.sentinel.store.save();
  }

  /** Restores the histories from the lines of the file, after the masters and their replicas have been restored. */
  restore(lines: readonly string[]): void {
    for (const line of lines.filter((each) => each.startsWith(HISTORY_PREFIX))) {
      const saved = parseHistory(line);
      if (saved === null)
        this.sentinel.log.warning(`Ignored a malformed history line: ${line.slice(0, 200)}`);
      const master = saved === null ? undefined : this.sentinel.masters.get(saved.name);
      const lastMaster = master?.servers.find((server) => nameOf(server) === saved?.master);
      const records = new Map(saved?.records);
      // An operator may have given the name to another group.
      if (master === undefined || lastMaster === undefined || !records.has(nameOf(master))) continue;
      master.history = new GroupDatasetHistory(saved, this.sentinel.nowMs());
      master.history.line = line;
      for (const server of master.servers) server.record = records.get(nameOf(server)) ?? null;
      if (lastMaster !== master && lastMaster.record !== null)
        lastMaster.record = { ...lastMaster.record, past: 'replaced' };
    }
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }
}

function savedHistoryOf(master: MonitoredMaster, latestMs: number): SavedHistory {
  const { lineage, progress } = master.history;
  const ends = progress.samples.filter((_, index, { length }) => index === 0 || index === length - 1);
  return {
    name: master.name,
    master: nameOf(master),
    lineage: lineage.entries,
    samples: ends.map((sample) => ({ ...sample, atMs: Math.round(sample.atMs - latestMs) })),
    records: master.servers.flatMap((server) =>
      server.record === null ? [] : [[nameOf(server), server.record]],
    ),
  };
}

function nameOf({ host, address }: ServerInstance): string {
  return joinHostPort(host, address.port);
}
