/**
 * The slow log of a group or cluster. Each data member has a copy in memory, so the log lasts as long as one of them runs. Pure.
 *
 * A member sends a peer its complete copy once, and afterwards only the entries of its local server. SLOWLOG RESET at any server starts a
 * new generation, which replaces the entries of earlier ones.
 */
import * as v from 'valibot';
import {
  MAX_SLOW_COMMANDS,
  slowCommandFields,
  type SlowLogUpdate,
} from '../../instance/administration/slow-log-feed.js';
import { count, hex, type Shape } from '../../base/platform/json-schemas.js';
import { memberName, type MemberName } from './member-list.js';

/** `member` is the `serverName`. */
const entryShape = v.object({ member: memberName, runId: hex, ...slowCommandFields });
type Entry = SlowLogUpdate['entries'][number] & { readonly member: string; readonly runId: string };

interface SlowLog {
  readonly generation: number;
  /** The newest first. */
  readonly entries: readonly Entry[];
}

export interface SharedSlowLog extends SlowLog {
  readonly cursor: string;
}

export const sharedSlowLogShape: Shape<SharedSlowLog> = v.object({
  generation: count,
  entries: v.array(entryShape),
  cursor: v.string(),
});

export function joinedSlowLogs(logs: readonly SlowLog[]): SlowLog {
  const generation = logs.reduce((latest, log) => Math.max(latest, log.generation), 0);
  const all = logs.flatMap((log) => (log.generation === generation ? log.entries : []));
  const entries = [...new Map(all.map((entry) => [`${entry.runId} ${entry.id}`, entry])).values()]
    .sort((a, b) => b.atSeconds - a.atSeconds || b.id - a.id)
    .slice(0, MAX_SLOW_COMMANDS);
  return { generation, entries };
}

export class GroupSlowLog {
  /** Incremented at each update from a local server. */
  serial = 0;
  private log: SlowLog = { generation: 0, entries: [] };
  private readonly serials = new WeakMap<Entry, number>();
  private readonly cursors = new Map<MemberName, string>();
  private readonly servers = new Map<string, { runId: string; resets: number; lastId: number }>();

  constructor(
    private readonly self: MemberName,
    private readonly runId: string,
  ) {}

  /** Adds the entries of a local server. The same update may be passed more than once. */
  addLocal(update: SlowLogUpdate | null, server: string = this.self): void {
    if (update === null) return;
    const { runId, resets } = update;
    const last = this.servers.get(server);
    const known = runId === last?.runId ? last : { resets: 0, lastId: -1 };
    const entries = update.entries
      .filter(({ id }) => id > known.lastId)
      .map((entry) => ({ member: server, runId, ...entry }));
    const isReset = resets > known.resets;
    if (entries.length === 0 && !isReset) return;
    this.servers.set(server, { runId, resets, lastId: entries.at(0)?.id ?? known.lastId });
    this.serial++;
    for (const entry of entries) this.serials.set(entry, this.serial);
    this.log = joinedSlowLogs([{ generation: this.log.generation + Number(isReset), entries }, this.log]);
  }

  cursorAt(member: MemberName): string {
    return this.cursors.get(member) ?? '';
  }

  mergeShared(member: MemberName, shared: SharedSlowLog): void {
    this.cursors.set(member, shared.cursor);
    // The local copy of a duplicate entry wins, because it has the serial number.
    this.log = joinedSlowLogs([shared, this.log]);
  }

  /** The entries after a reader's cursor; undefined if there is nothing new. */
  after(known: string | undefined): SharedSlowLog | undefined {
    const { generation, entries } = this.log;
    const cursor = `${this.runId} ${this.serial}`;
    if (known === undefined || known === cursor || generation + entries.length === 0) return undefined;
    const [runId, serial] = known.split(' ');
    const isNew = (entry: Entry): boolean =>
      runId !== this.runId || (this.serials.get(entry) ?? 0) > Number(serial);
    return { generation, cursor, entries: entries.filter(isNew) };
  }
}
