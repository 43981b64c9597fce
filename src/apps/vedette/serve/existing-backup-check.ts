/** Notifies a member without data whether its backup location already holds backups (member/decisions/empty-start-guard.ts). */
import type { Platform, Timer } from '../../../base/platform/platform.js';
import type { Member } from '../../../member/member.js';
import { isWithheld, type DataEvidence } from '../../../member/model/dataset-identity.js';
import { hasData } from '../../../member/model/status-report.js';
import { BackupError } from '../../../operations/backup/errors.js';
import { datasetsIn, type ArchivedDataset } from '../../../operations/backup/listing/datasets.js';
import { formatRestorePoint } from '../../../operations/backup/listing/restore-point-overview.js';
import type { BackupLocation } from '../../../operations/backup/backup-location.js';
import { counted } from '../../../base/text/format.js';
import { originOf, shortId } from '../../../replication/dataset/identity.js';

/** If the backup location does not respond within this time, the group forms anyway, so that an operator can decide. */
const FIRST_RESPONSE_TIMEOUT_MS = 15_000;
const RETRY_MS = 3000;

export class ExistingBackupCheck {
  private state: 'idle' | 'reading' | 'done' = 'idle';
  private timer: Timer | null = null;

  constructor(
    private readonly timers: Platform['timers'],
    private readonly location: BackupLocation,
    private readonly member: Member,
  ) {
    if (member.isUndecided)
      member.setBackupEvidence(
        this.evidence('unread', `The backup location ${location.description} is being read.`),
      );
  }

  /** Called after each reconciliation of the member. */
  reconcile(): void {
    if (this.state !== 'idle' || !this.isNeeded) return;
    this.state = 'reading';
    this.timer = this.timers.after(FIRST_RESPONSE_TIMEOUT_MS, () =>
      this.recordFailure('It does not answer.'),
    );
    void this.read();
  }

  stop(): void {
    this.state = 'done';
    this.timer?.cancel();
  }

  /** Listing the backups takes time and memory, so a member that only joins a group skips it. */
  private get isNeeded(): boolean {
    if (!this.member.isUndecided) return false;
    const { report, otherReports } = this.member;
    if (isWithheld(report.group, report.identity)) return true;
    const reports = [report, ...otherReports];
    return (
      reports.length >= report.list.names.length &&
      reports.every((each) => each.group === null && !hasData(each))
    );
  }

  private async read(): Promise<void> {
    try {
      const latest = (await datasetsIn(this.location)).at(0);
      if (this.state === 'done') return;
      this.stop();
      this.member.setBackupEvidence(latest === undefined ? null : this.evidenceOf(latest));
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      if (this.state === 'done') return;
      this.recordFailure(error.message);
      this.timer?.cancel();
      this.timer = this.timers.after(RETRY_MS, () => {
        this.state = 'idle';
        this.reconcile();
      });
    }
  }

  private recordFailure(problem: string): void {
    const text = `The backup location ${this.location.description} may have data, but cannot be read. ${problem}`;
    this.member.setBackupEvidence(this.evidence('unreadable', text));
  }

  private evidenceOf({ identity: { label }, keyCount, lastMs }: ArchivedDataset): DataEvidence {
    const keys = keyCount === null ? 'data' : counted(keyCount, 'key');
    const subject = label === null ? keys : `${keys} of dataset ${shortId(label.id)}`;
    const text = `The backup location ${this.location.description} has ${subject}, as of ${formatRestorePoint(lastMs)}.`;
    return { origin: label === null ? undefined : originOf(label), ...this.evidence('backup', text) };
  }

  private evidence(kind: DataEvidence['kind'], text: string): DataEvidence {
    return { kind, text, location: this.location.description };
  }
}
