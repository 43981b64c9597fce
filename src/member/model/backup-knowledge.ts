/** What members know of their group's archive, from their own followers and from each other. Pure. */
import type { MemberName } from './member-list.js';
import type { BackupReport, Report } from './status-report.js';

export type RestorePoint = Pick<BackupReport, 'newestMs' | 'checkedMs'>;

/**
 * The most recent knowledge wins, and not the newest restore point, because files can disappear from an archive.
 * @param points at least one
 */
export function latestKnown<Point extends RestorePoint>(points: readonly Point[]): Point {
  const knownMs = ({ newestMs, checkedMs }: Point): number => Math.max(newestMs ?? 0, checkedMs ?? 0);
  return points.reduce((latest, point) => (knownMs(point) > knownMs(latest) ? point : latest));
}

/** Remembers the members with `--backup`, because a group whose only such member is down would seem to have no backup. */
export class SilentBackups {
  current: Report['silentBackups'];
  /** Null for a member that has reported without `--backup`. */
  private readonly lastStates = new Map<MemberName, BackupReport | null>();

  /** @param others the reports of the reachable members */
  update(listed: readonly MemberName[], others: readonly Report[]): void {
    const { lastStates } = this;
    for (const { name, backup } of others) lastStates.set(name, backup ?? null);
    // A member that has restarted learns them from the others.
    for (const { name, backup } of others.flatMap(({ silentBackups = [] }) => silentBackups))
      if (!lastStates.has(name)) lastStates.set(name, backup);
    for (const name of lastStates.keys()) if (!listed.includes(name)) lastStates.delete(name);
    const silent = [...lastStates].flatMap(([name, backup]) =>
      backup === null || others.some((report) => report.name === name) ? [] : { name, backup },
    );
    this.current = silent.length === 0 ? undefined : silent;
  }
}
