/** Notifies a systemd unit of `Type=notify` when its member is ready, and of how long the stop may take. */
import { SystemdNotifier } from '../../../instance/launch/systemd-notifier.js';
import type { Logger } from '../../../base/log/logger.js';
import type { Platform } from '../../../base/platform/platform.js';
import { withoutLineBreaks } from '../../../base/resp/ascii.js';
import { noteTextsOf } from '../../../member/model/status-report.js';
import type { Service } from './service-status.js';

/** The time for the stop itself, after the wait for the member's turn. */
const STOP_TIMEOUT_MS = 60_000;

export class SystemdUnit {
  private readonly unsubscribe: () => void;

  private constructor(
    private readonly notifier: SystemdNotifier,
    private readonly service: Service,
  ) {
    this.unsubscribe = service.subscribe(() => this.update());
  }

  /** Returns null unless systemd expects messages. */
  static follow(platform: Platform, service: Service, log: Logger): SystemdUnit | null {
    if ((platform.processes.environment['NOTIFY_SOCKET'] ?? '') === '') return null;
    const notifier = SystemdNotifier.open(platform.processes, log);
    return notifier && new SystemdUnit(notifier, service);
  }

  /** @param waitMs the maximum time before the member begins to stop its components */
  beginStop(waitMs: number): void {
    this.close();
    this.notifier.send('STOPPING=1');
    this.notifier.send(`EXTEND_TIMEOUT_USEC=${Math.ceil(waitMs + STOP_TIMEOUT_MS) * 1000}`);
  }

  close(): void {
    this.unsubscribe();
  }

  private update(): void {
    const { service, notifier } = this;
    // An application that starts after its proxy must not wait for the group.
    if (!(service.isListening ?? service.isReady))
      return notifier.sendStatus(
        withoutLineBreaks((service.report && noteTextsOf(service.report).at(0)) ?? 'Starting'),
      );
    this.close();
    // The status is cleared, because a unit cannot become unready again and a stale line would claim that all is well.
    notifier.sendStatus('');
    notifier.send('READY=1');
  }
}
