/**
 * Decides which member runs the backup follower, which replicates the data to the `--backup` location. Pure.
 *
 * One follower suffices, and each costs memory. Two at a time do no harm, so the members need no consensus.
 */
import type { BackupReport, Report } from '../model/status-report.js';
import { MAX_RETRY_DELAY_MS, PROPAGATION_MS } from '../timeouts.js';

type Reporter = Pick<Report, 'name' | 'phase' | 'group' | 'backup'>;

export type BackupAssignment =
  | { readonly kind: 'none' }
  /** The member starts its follower when the decision has been the same for `afterMs`. */
  | { readonly kind: 'start' | 'relieve'; readonly afterMs: number }
  | { readonly kind: 'go-on' };

export function backupAssignment(localMember: Reporter, others: readonly Reporter[]): BackupAssignment {
  const location = localMember.backup?.place;
  const isEligible = (report: Reporter): report is Reporter & { backup: BackupReport } =>
    report.phase === 'running' &&
    report.group !== null &&
    report.backup !== undefined &&
    report.backup.place === location;
  if (!isEligible(localMember)) return { kind: 'none' };
  const eligible = others.filter(isEligible);
  const running = eligible.filter(({ backup }) => backup.runsSinceMs !== null);
  const working = running.filter(({ backup }) => isFollowerWorking(backup));
  const { runsSinceMs } = localMember.backup;
  if (runsSinceMs !== null) {
    const precedes = ({ name, backup }: (typeof eligible)[number]): boolean =>
      backup.runsSinceMs === runsSinceMs
        ? name < localMember.name
        : (backup.runsSinceMs ?? Infinity) < runsSinceMs;
    // A follower whose storage is failing holds writes that no other follower has, so it keeps running as long as it is the older one.
    const isRedundant = localMember.backup.isStandby ? working.length > 0 : working.some(precedes);
    return { kind: isRedundant ? 'none' : 'go-on' };
  }
  if (working.length > 0) return { kind: 'none' };
  const rank = eligible.filter(
    ({ name, backup }) => name < localMember.name && backup.runsSinceMs === null,
  ).length;
  return running.length === 0
    ? { kind: 'start', afterMs: rank * PROPAGATION_MS }
    : { kind: 'relieve', afterMs: (rank + running.length) * MAX_RETRY_DELAY_MS };
}

function isFollowerWorking({ isStandby, problem }: BackupReport): boolean {
  return !isStandby && problem === null;
}
