/**
 * Reports the state of a server to systemd: loading, ready, stopping, and the status line that `systemctl status`
 * shows.
 */

import { supervisorOf } from '../../base/config/process-supervisor.js';
import type { ServerConfig } from '../../base/config/server-config.js';
import type { Logger } from '../../base/log/logger.js';
import type { Processes } from '../../base/platform/platform.js';
import type { Service } from './server-lifecycle.js';
import { SystemdNotifier } from './systemd-notifier.js';

type Process = Pick<Processes, 'environment' | 'spawn'>;

export class SystemdSupervision {
  private constructor(private readonly notifier: SystemdNotifier) {}

  /** Returns null unless the process is supervised by systemd. */
  static begin(config: ServerConfig, processes: Process, log: Logger): SystemdSupervision | null {
    const { supervised } = config.values;
    if (supervisorOf(config, processes) === null) {
      if (supervised === 'systemd') log.warning('systemd supervision error: NOTIFY_SOCKET not found!');
      if (supervised === 'upstart') log.warning('Supervision by upstart is not supported.');
      return null;
    }
    log.notice(
      'Supervised by systemd. Please make sure that your service unit has NotifyAccess=all (unless it runs as root) ' +
        'and appropriate values for TimeoutStartSec and TimeoutStopSec.',
    );
    const notifier = SystemdNotifier.open(processes, log);
    notifier?.sendStatus('Redis is loading...');
    return notifier && new SystemdSupervision(notifier);
  }

  /** From now on the server's status and its shutdown are reported too. */
  ready({ server, status }: Pick<Service, 'server' | 'status'>): void {
    this.notifier.sendStatus(status());
    this.notifier.send('READY=1');
    server.cronTasks.push(() => {
      if (!server.shutdown.isInProgress) this.notifier.sendStatus(status());
    });
    server.shutdown.addParticipant({
      report: ({ save }) => {
        this.notifier.send('STOPPING=1');
        const saves = save === 'save' || (save === 'default' && server.config.values.save.length > 0);
        if (saves) this.notifier.sendStatus('Saving the final RDB snapshot');
      },
    });
  }
}
