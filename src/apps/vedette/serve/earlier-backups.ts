/** Notifies a member without data whether its backup location already holds backups (member/decisions/empty-start.ts). */
import type { Platform, Timer } from '../../../base/platform/platform.js';
import type { Member } from '../../../member/member.js';
import { isWithheld, type Sign } from '../../../member/model/dataset.js';
import { hasData } from '../../../member/model/report.js';
import { BackupError } from '../../../operations/backup/errors.js';
import { datasetsIn, type ArchivedDataset } from '../../../operations/backup/listing/datasets.js';
import { formatMoment } from '../../../operations/backup/listing/overview.js';
import type { Place } from '../../../operations/backup/place.js';
import { counted } from '../../../base/text/format.js';
import { originOf, shortId } from '../../../replication/dataset/identity.js';

/** If the backup location does not respond within this time, the group forms anyway, so that an operator can decide. */
const FIRST_ANSWER_MS = 15_000;
const RETRY_MS = 3000;

export class EarlierBackups {
  private state: 'idle' | 'reading' | 'done' = 'idle';
  private timer: Timer | null = null;

  constructor(
    private readonly timers: Platform['timers'],
    private readonly place: Place,
    private readonly member: Member,
  ) {
    if (member.isUndecided)
      member.noteBackupSign(this.sign('unread', `The backup location ${place.description} is being read.`));
  }

  /** Called after each reconciliation of the member. */
  reconcile(): void {
    if (this.state !== 'idle' || !this.isNeeded) return;
    this.state = 'reading';
    this.timer = this.timers.after(FIRST_ANSWER_MS, () => this.noteFailure('It does not answer.'));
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
      const latest = (await datasetsIn(this.place)).at(0);
      if (this.state === 'done') return;
      this.stop();
      this.member.noteBackupSign(latest === undefined ? null : this.signOf(latest));
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      if (this.state === 'done') return;
      this.noteFailure(error.message);
      this.timer?.cancel();
      this.timer = this.timers.after(RETRY_MS, () => {
        this.state = 'idle';
        this.reconcile();
      });
    }
  }

  private noteFailure(problem: string): void {
    const text = `The backup location ${this.place.description} may have data, but cannot be read. ${problem}`;
    this.member.noteBackupSign(this.sign('unreadable', text));
  }

  private signOf({ identity: { label }, keyCount, lastMs }: ArchivedDataset): Sign {
    const keys = keyCount === null ? 'data' : counted(keyCount, 'key');
    const subject = label === null ? keys : `${keys} of dataset ${shortId(label.id)}`;
    const text = `The backup location ${this.place.description} has ${subject}, as of ${formatMoment(lastMs)}.`;
    return { origin: label === null ? undefined : originOf(label), ...this.sign('backup', text) };
  }

  private sign(kind: Sign['kind'], text: string): Sign {
    return { kind, text, location: this.place.description };
  }
}
