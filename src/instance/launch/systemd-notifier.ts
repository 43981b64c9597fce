/**
 * Sends messages to systemd.
 *
 * Node does not support Unix datagram sockets, so a child process sends the messages. systemd accepts them from a
 * process other than the main one if the unit has NotifyAccess=all, or if the service runs as root.
 */
import type { Logger } from '../../base/log/logger.js';
import type { ChildProcess, Processes } from '../../base/platform/platform.js';
import { bytesFromText } from '../../base/resp/ascii.js';

/** Both relays send each line of their input, and fail before they read any if they cannot reach the socket. */
const PERL_RELAY = String.raw`
eval { require Socket } or exit 1;
(my $path = $ENV{NOTIFY_SOCKET}) =~ s/^@/\0/;
my $address = Socket::pack_sockaddr_un($path);
$address = substr($address, 0, 2 + length $path);
socket(S, Socket::AF_UNIX(), Socket::SOCK_DGRAM(), 0) and connect(S, $address) or exit 1;
while (<STDIN>) { send(S, $_ . "MAINPID=$ARGV[0]", 0, $address) or warn "$!\n" }`;
const PYTHON_RELAY = String.raw`
import os, socket, sys
path = os.environ["NOTIFY_SOCKET"]
address = "\0" + path[1:] if path[0] == "@" else path
link = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
if link.connect_ex(address): sys.exit(1)
for line in sys.stdin.buffer:
    try: link.sendto(line + b"MAINPID=" + sys.argv[1].encode(), address)
    except OSError as error: print(error, flush=True)`;

/**
 * A shell that sends each line of its input. It is started early, while this process is small: with a large dataset,
 * starting a process blocks the server while the system copies its page tables. The shell ignores the signals that end
 * the service, because it still has to report the shutdown. It ends when its input ends.
 *
 * systemd drops a message whose sender has exited, and before version 246 `systemd-notify` exits without waiting. So a
 * long-lived relay is preferred: Debian always has Perl, and RHEL has Python. Root needs none, because its `systemd-notify`
 * sends in the name of the server's process.
 */
const SENDER = `
trap "" TERM INT HUP
relay() { command -v "$1" >/dev/null && LC_ALL=C "$@" "$PPID" && exit; }
if [ "$(id -u)" != 0 ]; then
  relay perl -e '${PERL_RELAY}'
  for python in python3 /usr/libexec/platform-python; do relay "$python" -I -S -c '${PYTHON_RELAY}'; done
fi
while IFS= read -r message; do systemd-notify --pid="$PPID" "$message"; done`;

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
