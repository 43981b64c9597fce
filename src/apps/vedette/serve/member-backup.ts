/**
 * Runs `vedette backup --follow` while it is this member's turn. The backup runs in a separate process, because the member's process serves
 * the proxy's clients.
 */
import { isDeepStrictEqual } from 'node:util';
import { hasReached } from '../../../member/model/reconcile-scheduler.js';
import { BackupError } from '../../../operations/backup/errors.js';
import { readRestorable } from '../../../operations/backup/format/catalog.js';
import { latestRestorePoint } from '../../../operations/backup/format/restore-point-timeline.js';
import type {
  FollowerEvent,
  FollowerProgress,
} from '../../../operations/backup/following/continuous-backup-reporter.js';
import { publicKeysIn } from '../../../operations/backup/encryption-keys.js';
import { isBucket, openLocation, type BackupLocation } from '../../../operations/backup/backup-location.js';
import type { Logger } from '../../../base/log/logger.js';
import type { BackupReport } from '../../../member/model/status-report.js';
import { withStorage } from '../../../base/platform/node/storage/index.js';
import type { Timer } from '../../../base/platform/platform.js';
import { bytesFromText, textFromBytes } from '../../../base/resp/ascii.js';
import { OBSERVER_NAME } from '../../../base/resp/well-known-names.js';
import { backupAssignment } from '../../../member/decisions/backup-assignment.js';
import type { Member } from '../../../member/member.js';
import { StatusConditionTimer } from '../../../member/model/status-condition-timer.js';
import { latestKnown, type RestorePoint } from '../../../member/model/backup-knowledge.js';
import { ServeError } from '../../../member/model/errors.js';
import type { RunningProcess } from '../../../member/model/settings.js';
import { eventText, isWarning } from '../backup/backup-event-messages.js';
import { MEMBER_LOGIN_VARIABLE } from '../backup/member-login.js';
import { ExistingBackupCheck } from './existing-backup-check.js';
import type { LocalMachine } from './local-machine.js';
import type { ServeFlags } from './serve-flags.js';
import { SharedDirectoryCheck } from './shared-directory-check.js';

const FIRST_RESTART_DELAY_MS = 2000;
const MAX_RESTART_DELAY_MS = 60_000;
/** The time for the backup process to store its last segment before the servers stop. */
const STOP_LIMIT_MS = 5000;
/** A member that starts normally is ready, or has heard of the restore point, within this time. */
const UNINFORMED_MS = 2000;
const BUFFER_MB = 32;

export class MemberBackup {
  private readonly log: Logger;
  private readonly conditions: StatusConditionTimer<'start' | 'relieve' | 'uninformed'>;
  private readonly earlierBackups: ExistingBackupCheck;
  private readonly sharing: SharedDirectoryCheck | null;
  private report: BackupReport;
  private process: RunningProcess | null = null;
  private unsubscribe: (() => void) | null = null;
  private killing: Timer | null = null;
  /** The current problem of the running follower, and when this member last had any. */
  private followerProblem: string | null = null;
  private problemAtMs = 0;
  private hasReadArchive = false;
  private givenPassword = '';
  private restartAtMs = -Infinity;
  private restartDelayMs = FIRST_RESTART_DELAY_MS;
  private onStopped: (() => void) | null = null;

  private constructor(
    private readonly machine: LocalMachine,
    private readonly flags: ServeFlags,
    private readonly member: Member,
    private readonly location: BackupLocation,
  ) {
    this.log = machine.logOf('backup');
    this.conditions = new StatusConditionTimer(member.schedule);
    this.earlierBackups = new ExistingBackupCheck(machine.platform.timers, location, member);
    this.sharing = isBucket(location.description)
      ? null
      : new SharedDirectoryCheck(machine.platform.timers, this.log, location, member, (result) =>
          this.update(result),
        );
    this.report = member.backup = {
      place: location.description,
      runsSinceMs: null,
      isStandby: false,
      newestMs: null,
      problem: null,
    };
  }

  /**
   * Validates the backup location's syntax and the keys, but does not contact the storage, because a member must start even while the
   * storage is down.
   * @throws ServeError
   */
  static async open(
    machine: LocalMachine,
    flags: ServeFlags,
    text: string,
    member: Member,
  ): Promise<MemberBackup> {
    try {
      if (flags.backupEncryptTo !== undefined) publicKeysIn(machine.platform, flags.backupEncryptTo);
      return new MemberBackup(
        machine,
        flags,
        member,
        await openLocation(withStorage(machine.platform), text),
      );
    } catch (error) {
      throw error instanceof BackupError
        ? new ServeError(
            'BAD_SETTING',
            `${error.code === 'KEY' ? '--backup-encrypt-to' : '--backup'}: ${error.message}`,
          )
        : error;
    }
  }

  start(): void {
    this.unsubscribe = this.member.subscribe(() => this.reconcile());
  }

  stop(onStopped: () => void): void {
    this.unsubscribe?.();
    this.earlierBackups.stop();
    this.sharing?.stop();
    if (this.process === null) return onStopped();
    this.onStopped = onStopped;
    this.endProcess();
  }

  private reconcile(): void {
    const { member, conditions } = this;
    this.earlierBackups.reconcile();
    // A backup of the still empty group would hide the earlier backup that the member is waiting for.
    if (member.isUndecided) return;
    this.sharing?.start();
    const password = member.observerLogin?.password ?? '';
    // After the members' secret has changed, the backup process restarts with the new login.
    if (password !== this.givenPassword) this.endProcess();
    this.givenPassword = password;
    const others = member.otherReports;
    for (const { backup } of others) if (backup?.place === this.report.place) this.recordNewest(backup);
    const isUninformed = !member.isReady && !this.hasReadArchive && this.report.newestMs === null;
    if (conditions.hasHeld('uninformed', isUninformed, UNINFORMED_MS)) void this.readArchive();
    const duty = backupAssignment(member.report, others);
    const afterMs = 'afterMs' in duty ? duty.afterMs : 0;
    const dues = (['start', 'relieve'] as const).map((kind) =>
      conditions.hasHeld(kind, duty.kind === kind, afterMs),
    );
    if (duty.kind === 'none') {
      this.endProcess();
    } else if (dues.includes(true) && member.isReady && hasReached(member.schedule, this.restartAtMs)) {
      this.startProcess();
    }
  }

  /** No follower runs during an outage of the group, when operators need the latest restore point most. */
  private async readArchive(): Promise<void> {
    this.hasReadArchive = true;
    const checkedMs = this.machine.platform.clock.nowMs();
    try {
      this.recordNewest({ newestMs: latestRestorePoint(await readRestorable(this.location)), checkedMs });
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      // A new location has no archive yet.
      if (error.code !== 'MISSING') this.log.warning(bytesFromText(error.message));
    }
  }

  private startProcess(): void {
    const { machine, flags, member, report } = this;
    const { cert, certKey, cacert, passwordFile, password, backupKeep } = flags;
    const options = Object.entries({
      to: report.place,
      keep: backupKeep === undefined ? undefined : `${backupKeep / 1000}s`,
      'encrypt-to': flags.backupEncryptTo,
      'buffer-mb': String(BUFFER_MB),
      'client-name': OBSERVER_NAME,
      'password-file': passwordFile,
      cert,
      'cert-key': certKey,
      cacert,
      'tls-expected-peer-name': flags.tlsExpectedPeerName,
    }).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}=${value}`]));
    const args = [
      'backup',
      '--follow',
      '--json',
      ...options,
      ...(cert === undefined ? [] : ['--tls', '--member-cert']),
      member.report.name,
    ];
    const environment = {
      REDISCLI_AUTH: '',
      NOTIFY_SOCKET: '',
      [MEMBER_LOGIN_VARIABLE]: this.givenPassword,
      ...(password === undefined ? {} : { VEDETTE_PASSWORD: password }),
    };
    this.process = machine.startProgram(
      'vedette',
      args,
      environment,
      (line) => this.handleOutputLine(line),
      (how) => this.onExit(how),
    );
    this.update({ runsSinceMs: machine.platform.clock.nowMs() });
  }

  private endProcess(): void {
    const { process: running } = this;
    if (running === null || this.killing !== null) return;
    running.kill('SIGTERM');
    this.killing = this.machine.platform.timers.after(STOP_LIMIT_MS, () => running.kill('SIGKILL'));
  }

  private onExit(how: string): void {
    if (this.killing === null) {
      this.log.warning(`The continuous backup process exited with ${how}.`);
      this.restartAtMs = this.machine.platform.clock.monotonicMs() + this.restartDelayMs;
      this.restartDelayMs = Math.min(2 * this.restartDelayMs, MAX_RESTART_DELAY_MS);
      this.recordProblem(this.report.problem ?? `The backup process exited with ${how}.`);
    }
    this.killing?.cancel();
    this.killing = this.process = this.followerProblem = null;
    this.update({ runsSinceMs: null, isStandby: false });
    this.onStopped?.();
  }

  /** @param line a line of the backup process's output, as bytes */
  private handleOutputLine(line: string): void {
    if (!/^\{".*\}$/.test(line)) return this.log.warning(line);
    const reported = JSON.parse(textFromBytes(line)) as FollowerEvent | FollowerProgress | { error: string };
    if ('error' in reported) return this.recordProblem(reported.error);
    if (reported.event !== 'progress')
      return this.log[isWarning(reported) ? 'warning' : 'notice'](bytesFromText(eventText(reported)));
    if (reported.newestMs !== null) this.restartDelayMs = FIRST_RESTART_DELAY_MS;
    this.followerProblem = reported.problem;
    if (reported.problem !== null) this.recordProblem(reported.problem);
    this.recordNewest(reported);
    this.update({ isStandby: reported.isStandby });
  }

  private recordProblem(problem: string): void {
    this.problemAtMs = this.machine.platform.clock.nowMs();
    this.update({ problem });
  }

  /** Only a later restore point ends a problem, because a follower that has just started, or that stands by, has not met it yet. */
  private recordNewest(point: RestorePoint): void {
    const { newestMs, checkedMs } = latestKnown([this.report, point]);
    const isResolved = this.followerProblem === null && (newestMs ?? 0) > this.problemAtMs;
    this.update({ newestMs, checkedMs, problem: isResolved ? null : this.report.problem });
  }

  private update(change: Partial<BackupReport>): void {
    const report = { ...this.report, ...change };
    if (!isDeepStrictEqual(report, this.report)) this.member.schedule.onEvent();
    this.report = this.member.backup = report;
  }
}
