/**
 * Decides which member runs the backup follower, which replicates the data to the `--backup` location. Pure.
 *
 * One follower suffices, and each costs memory. Two at a time do no harm, so the members need no consensus.
 */
import type { BackupReport, Report } from '../model/report.js';
import { LONGEST_RETRY_MS, PROPAGATION_MS } from '../times.js';

type Reporter = Pick<Report, 'name' | 'phase' | 'group' | 'backup'>;

export type BackupDuty =
  | { readonly kind: 'none' }
  /** The member starts its follower when this has been the decision for `afterMs`. */
  | { readonly kind: 'start' | 'relieve'; readonly afterMs: number }
  | { readonly kind: 'go-on' };

export function backupDuty(own: Reporter, others: readonly Reporter[]): BackupDuty {
  const place = own.backup?.place;
  const isAble = (report: Reporter): report is Reporter & { backup: BackupReport } =>
    report.phase === 'running' &&
    report.group !== null &&
    report.backup !== undefined &&
    report.backup.place === place;
  if (!isAble(own)) return { kind: 'none' };
  const able = others.filter(isAble);
  const running = able.filter(({ backup }) => backup.runsSinceMs !== null);
  const working = running.filter(({ backup }) => works(backup));
  const { runsSinceMs } = own.backup;
  if (runsSinceMs !== null) {
    const precedes = ({ name, backup }: (typeof able)[number]): boolean =>
      backup.runsSinceMs === runsSinceMs ? name < own.name : (backup.runsSinceMs ?? Infinity) < runsSinceMs;
    // A follower whose storage is failing holds writes that no other follower has, so it keeps running as long as it is the older one.
    const isNeedless = own.backup.isStandby ? working.length > 0 : working.some(precedes);
    return { kind: isNeedless ? 'none' : 'go-on' };
  }
  if (working.length > 0) return { kind: 'none' };
  const rank = able.filter(({ name, backup }) => name < own.name && backup.runsSinceMs === null).length;
  return running.length === 0
    ? { kind: 'start', afterMs: rank * PROPAGATION_MS }
    : { kind: 'relieve', afterMs: (rank + running.length) * LONGEST_RETRY_MS };
}

function works({ isStandby, problem }: BackupReport): boolean {
  return !isStandby && problem === null;
}
