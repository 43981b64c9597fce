/**
 * Sends messages to systemd.
 *
 * Node does not support Unix datagram sockets, so `systemd-notify` sends the messages. systemd accepts them from a
 * process other than the main one if the unit has NotifyAccess=all, or if the service runs as root.
 */
import type { Logger } from '../../base/log/logger.js';
import type { ChildProcess, Processes } from '../../base/platform/platform.js';
import { bytesFromText } from '../../base/resp/ascii.js';

/**
 * A shell that sends each line of its input. It is started early, while this process is small: with a large dataset,
 * starting a process blocks the server while the system copies its page tables. The shell ignores the signals that end
 * the service, because it still has to report the shutdown. It ends when its input ends. With `--pid` the messages of
 * root come from the server's process.
 */
const SENDER =
  'trap "" TERM INT HUP; while IFS= read -r message; do systemd-notify --pid="$PPID" "$message"; done';

export class SystemdNotifier {
  private status = '';

  private constructor(private readonly sender: ChildProcess) {}

  static open(processes: Pick<Processes, 'spawn'>, log: Logger): SystemdNotifier | null {
    const warn = (text: string): void => {
      for (const line of text.trim().split('\n')) {
        log.warning(bytesFromText(`systemd supervision error: ${line}`));
      }
    };
    const options = { openInput: true, onOutput: (_source: string, text: string) => warn(text) };
    const sender = processes.spawn('sh', ['-c', SENDER], options, (error) => {
      if (error !== null) warn(error.message);
    });
    if (sender === null) return null;
    sender.unref();
    return new SystemdNotifier(sender);
  }

  sendStatus(status: string): void {
    if (status === this.status) return;
    this.status = status;
    this.send(`STATUS=${status}`);
  }

  send(message: string): void {
    this.sender.write(`${message}\n`);
  }
}
