/**
 * Checks that the members' `--backup` directories are one shared directory. With a local one on each member, the archive would be split
 * among the machines that it must outlive. Each member stores an empty marker, and looks for those of the others.
 */
import type { Logger } from '../../../base/log/logger.js';
import type { Platform, Timer } from '../../../base/platform/platform.js';
import type { BackupReport, Report } from '../../../member/model/status-report.js';
import type { BackupLocation } from '../../../operations/backup/backup-location.js';
import { BackupError } from '../../../operations/backup/errors.js';
import { MEMBERS } from '../../../operations/backup/format/object-names.js';

const INTERVAL_MS = 5000;

type Reporter = Pick<Report, 'name' | 'id' | 'backup'>;

export class SharedDirectoryCheck {
  private state: 'idle' | 'running' | 'stopped' = 'idle';
  private timer: Timer | null = null;
  private hasFailed = false;

  constructor(
    private readonly timers: Platform['timers'],
    private readonly log: Pick<Logger, 'warning'>,
    private readonly location: BackupLocation,
    private readonly member: { readonly report: Reporter; readonly otherReports: readonly Reporter[] },
    private readonly onResult: (result: Pick<BackupReport, 'unsharedWith'>) => void,
  ) {}

  /** Does nothing after the first call. */
  start(): void {
    if (this.state !== 'idle') return;
    this.state = 'running';
    void this.check();
  }

  stop(): void {
    this.state = 'stopped';
    this.timer?.cancel();
  }

  private async check(): Promise<void> {
    const { location, member } = this;
    // The reports are taken first, so that each of these markers was stored before the listing.
    const marked = member.otherReports.filter(
      ({ backup }) => backup?.place === location.description && backup.unsharedWith !== undefined,
    );
    const markerOf = ({ id }: Reporter): string => `${MEMBERS}${id}`;
    const own = markerOf(member.report);
    try {
      const markers = await location.list(MEMBERS);
      const hasMarker = markers.includes(own);
      if (!hasMarker) await location.create(own, Buffer.alloc(0), true);
      // A directory without this member's marker may have been emptied, so the others get one interval to store theirs again.
      const unshared = hasMarker ? marked.filter((other) => !markers.includes(markerOf(other))) : [];
      this.onResult({ unsharedWith: unshared.map(({ name }) => name) });
      this.hasFailed = false;
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      if (!this.hasFailed) this.log.warning(`This member cannot use the backup location: ${error.message}`);
      this.hasFailed = true;
      this.onResult({ unsharedWith: undefined });
    }
    if (this.state === 'running') this.timer = this.timers.after(INTERVAL_MS, () => void this.check());
  }
}
