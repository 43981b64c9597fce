/**
 * The replication history of one server incarnation, from the `INFO replication` of its periodic checks. It shows whether a later master
 * has a write, even with stock servers, because the first offset reported after a reply is at or beyond that write. Pure.
 */
import type { InfoFields } from '../../client/info.js';

/** Enough samples for a client that looks up its offset each second, with a check every 100 ms. */
const MAX_SAMPLES = 64;

interface Sample {
  readonly check: number;
  readonly offset: number;
}

export class ServerReplicationHistory {
  /** The replication ids of this history. A master changes its id when its first replica connects. */
  private readonly replicationIds = new Set<string>();
  private readonly samples: Sample[] = [];
  private latest: InfoFields | null = null;

  /** Null if the server does not report its offset. */
  get offset(): number | null {
    return this.samples.at(-1)?.offset ?? null;
  }

  record(check: number, info: InfoFields): void {
    const id = info.get('master_replid');
    if (id === undefined) return;
    this.latest = info;
    this.replicationIds.add(id);
    // Without a backlog writes do not advance the offset.
    const margin = info.get('repl_backlog_active') === '0' ? 1 : 0;
    this.add(check, Number(info.get('master_repl_offset')) + margin);
  }

  /**
   * Records the end of the history when the process has become a replica. Until a full resynchronization it still reports where its own
   * history ends.
   */
  recordEnd(check: number, info: InfoFields): void {
    const offset = this.endIn(info);
    if (offset !== null) this.add(check, offset);
  }

  /** The offset reported by the first check after the given one; null if there is none. */
  offsetAfter(check: number): number | null {
    return this.samples.find((sample) => sample.check > check)?.offset ?? null;
  }

  /** Whether another incarnation has this history up to an offset. */
  isContinuedBy({ latest }: ServerReplicationHistory, offset: number): boolean {
    return latest !== null && (this.endIn(latest) ?? -1) >= offset;
  }

  /** The offset up to which a server has this history; null if it has a different one. */
  private endIn(info: InfoFields): number | null {
    const has = (field: string): boolean => this.replicationIds.has(info.get(field) ?? '');
    if (has('master_replid')) return Number(info.get('master_repl_offset'));
    return has('master_replid2') ? Number(info.get('second_repl_offset')) - 1 : null;
  }

  private add(check: number, offset: number): void {
    if (this.samples.push({ check, offset }) > MAX_SAMPLES) this.samples.shift();
  }
}
