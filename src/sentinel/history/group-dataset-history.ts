/**
 * What a sentinel knows about the data of one group, and its line in `sentinel.conf`. Pure.
 *
 * A server keeps its replication ids until it has synchronized with another master. So they show whether its data come from this group,
 * and from which master. The line is a comment, because Redis Sentinel must still be able to start from the file.
 */
import * as v from 'valibot';
import { ANNOTATION } from '../../base/config/rewriter.js';
import { count, parseJson, type Shaped } from '../../base/platform/json-schemas.js';
import { compareServers } from '../../replication/dataset/dataset-comparison.js';
import type { HistoryEnd } from '../../replication/dataset/histories.js';
import { shardPositionShape } from '../../replication/dataset/identity.js';
import type { ServerFacts } from '../../replication/dataset/server-facts.js';

export const HISTORY_PREFIX = `${ANNOTATION}history `;
/** The number of replication ids to remember, and of addresses that have left the group. */
const MAX_ENTRIES = 32;

const recordShape = v.object({
  /** The last process at this address that was proven to be the group's. */
  runId: v.string(),
  /** `away`: it has had no link for longer than Redis allows. `replaced`: it was the master, and has not replicated since. */
  past: v.fallback(v.picklist(['replica', 'away', 'replaced']), 'replica'),
  /** The master with which it was last seen linked, and its position then. */
  source: v.optional(v.object({ runId: v.string(), replid: v.string(), end: count })),
});
export type ServerRecord = Shaped<typeof recordShape>;

const latestShape = v.object({ ...shardPositionShape.entries, keyCount: count, persistentKeyCount: count });
/** The master's last report. Its `writesEnd` is a lower bound, so a server that ends before it lacks a write for certain. */
export type GroupPosition = Shaped<typeof latestShape>;

const savedShape = v.object({
  name: v.string(),
  master: v.string(),
  lineage: v.array(v.tuple([v.string(), v.string()])),
  latest: v.optional(latestShape),
  records: v.array(v.tuple([v.string(), recordShape])),
});

export class GroupDatasetHistory {
  /** The `host:port` of the master that the history ends with. */
  master = '';
  /** Null before the master's first report. */
  latest: GroupPosition | null = null;
  /** By `host:port`, so that they outlast SENTINEL RESET. */
  records = new Map<string, ServerRecord>();
  /** Maps each replication id, the latest last, to the run id of its master; that is empty if unknown. */
  private lineage = new Map<string, string>();
  private lastReport: ServerFacts | null = null;

  /** Null for a malformed line. */
  static parse(line: string): { readonly name: string; readonly history: GroupDatasetHistory } | null {
    const saved = parseJson(line.slice(HISTORY_PREFIX.length), savedShape);
    if (saved === null) return null;
    const history = new GroupDatasetHistory();
    history.master = saved.master;
    history.latest = saved.latest ?? null;
    history.records = new Map(saved.records);
    history.lineage = new Map(saved.lineage);
    return { name: saved.name, history };
  }

  format(name: string): string {
    const { master, latest, lineage, records } = this;
    const saved = { name, master, lineage: [...lineage], latest: latest ?? undefined, records: [...records] };
    return HISTORY_PREFIX + JSON.stringify(saved);
  }

  /** Changes when the line is worth a write of the file. For the number of keys that is at each power of two. */
  get signature(): string {
    const records = [...this.records.values()].map(({ runId, past }) => runId + past);
    return [this.latestId, Math.clz32(this.latest?.keyCount ?? 0), ...records].join();
  }

  get latestId(): string | null {
    return [...this.lineage.keys()].at(-1) ?? null;
  }

  /** False only if the master has reported that it has none. */
  get hasKeys(): boolean {
    return this.latest?.keyCount !== 0;
  }

  has(replid: string | undefined): boolean {
    return replid !== undefined && this.lineage.has(replid);
  }

  /** Data of later masters have greater generations; 0 if none of these histories is the group's. */
  generationOf(histories: readonly HistoryEnd[]): number {
    const replid = histories.find((history) => this.has(history.replid))?.replid ?? '';
    return [...this.lineage.keys()].indexOf(replid) + 1;
  }

  /** The run id of the master that has written a history, if it is known. */
  writerOf(replid: string | undefined): string | undefined {
    return this.lineage.get(replid ?? '') || undefined;
  }

  /** Whether a server provably lacks a write of the group. */
  lacksWrites(server: ServerFacts): boolean {
    const { latest } = this;
    if (latest === null) return false;
    if (server.persistentKeyCount !== latest.persistentKeyCount) return !this.isUpToDate(server);
    return compareServers(server, latest).relation === 'lacks-writes';
  }

  /** Whether a server has all that the master had at its last report. */
  isUpToDate(server: ServerFacts): boolean {
    const all = this.latest && { ...this.latest, writesEnd: this.latest.histories.at(0) ?? null };
    return all !== null && compareServers(server, all).relation === 'contains';
  }

  addMaster(name: string, report: ServerFacts): void {
    const { histories, keyCount, persistentKeyCount } = report;
    if (histories.length === 0 || report === this.lastReport) return;
    this.setMaster(name);
    this.addIds(histories, report.runId);
    this.records.set(name, { runId: report.runId, past: 'replica' });
    const writesEnd = this.writesEndAfter(report);
    this.latest = { histories: [...histories], writesEnd, slots: null, keyCount, persistentKeyCount };
    this.lastReport = report;
  }

  /** A synchronized replica can report a new id before its master does. */
  addReplica({ histories }: ServerFacts): void {
    if (histories.length > 0 && !this.has(histories[0].replid)) this.addIds(histories, '');
  }

  /** Records that the group's master is the server of this name now. */
  setMaster(name: string): void {
    const [former, successor] = [this.records.get(this.master), this.records.get(name)];
    if (former !== undefined && name !== this.master)
      this.records.set(this.master, { ...former, past: 'replaced' });
    if (successor !== undefined) this.records.set(name, { ...successor, past: 'replica' });
    this.master = name;
  }

  /** @param names the servers of the group */
  forgetOldest(names: readonly string[]): void {
    for (const name of this.records.keys())
      if (this.records.size > names.length + MAX_ENTRIES && !names.includes(name)) this.records.delete(name);
  }

  /** The current id becomes the latest one, also if it had been replaced. */
  private addIds([current, former]: readonly (HistoryEnd | undefined)[], runId: string): void {
    const { lineage } = this;
    if (former !== undefined && !lineage.has(former.replid)) lineage.set(former.replid, '');
    if (current === undefined) return;
    lineage.delete(current.replid);
    lineage.set(current.replid, runId);
    for (const oldest of lineage.keys()) if (lineage.size > MAX_ENTRIES) lineage.delete(oldest);
  }

  /** Offsets also count heartbeats, so only a change between two reports shows that a write has followed the first one. */
  private writesEndAfter({ runId, changes, persistentKeyCount }: ServerFacts): HistoryEnd | null {
    const before = this.lastReport;
    if (before?.runId !== runId) return this.latest?.writesEnd ?? null;
    const countBefore = Object.is(changes.saves, before.changes.saves) ? before.changes.count : 0;
    const hasWritten = changes.count > countBefore || persistentKeyCount !== before.persistentKeyCount;
    const { replid, end } = before.histories[0];
    return hasWritten ? { replid, end: end + 1 } : (this.latest?.writesEnd ?? null);
  }
}
