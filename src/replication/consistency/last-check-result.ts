/** The result of the group's last consistency check. It is in a file, so that a restart neither hides a difference nor delays the next check. */
import { parseJson } from '../../base/platform/json-schemas.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import type { InfoWriter } from '../../engine/server/info.js';
import type { Server } from '../../engine/server/server.js';
import { outcomeOf, summaryShape, type Summary } from './protocol.js';

export class LastCheckResult {
  private known: { readonly group: string; readonly summary: Summary } | null = null;

  /** @param groupId empty outside of a durable group */
  constructor(
    private readonly server: Pick<Server, 'config' | 'log' | 'platform'>,
    private readonly groupId: () => string,
  ) {}

  /** The last result; null if it belongs to another group, because a cluster node may have moved to another shard since. */
  get summary(): Summary | null {
    return this.known?.group === this.groupId() ? this.known.summary : null;
  }

  /** A torn file only makes the next check come sooner. */
  load(): void {
    this.withFile('read', (path) => {
      const { disk } = this.server.platform;
      if (disk.statusSync(path) === null) return;
      const [group, json = ''] = disk.readFileSync(path).latin1Slice().split('\n');
      const summary = parseJson(json, summaryShape);
      this.known = summary && { group, summary };
    });
  }

  set(summary: Summary): void {
    const group = this.groupId();
    if (group === '') return;
    this.known = { group, summary };
    const bytes = Buffer.from(`${group}\n${JSON.stringify(summary)}\n`, 'latin1');
    this.withFile('write', (path) => this.server.platform.disk.writeFileSync(path, bytes));
  }

  writeInfo(info: InfoWriter): void {
    const { summary } = this;
    if (summary === null) return;
    info.field('consistency_outcome', outcomeOf(summary));
    info.field('consistency_time_ms', summary.atMs);
    info.field('consistency_term', summary.term);
    info.field('consistency_offset', summary.offset);
    info.field('consistency_differing', summary.differing.join());
    info.field('consistency_has_majority', summary.hasMajority);
    info.field('consistency_unanswered', summary.unanswered.join());
  }

  private withFile(verb: string, use: (path: string) => void): void {
    const { config, platform, log } = this.server;
    const path = platform.disk.absolutePath(
      `${config.values['durable-group-file'].replace(/\.json$/, '')}.verified`,
    );
    try {
      use(path);
    } catch (error) {
      if (!isSystemError(error)) throw error;
      log.warning(`Cannot ${verb} ${path}: ${systemErrorText(error)}`);
    }
  }
}
