/**
 * `--test-config` for the addresses of a server. The configured ports are not opened, because the server is usually running
 * while its next configuration is tested. The addresses of `bind` are tried with a free port.
 */
import type { ServerConfig } from '../../base/config/server-config.js';
import type { Listener, Platform } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import { bytesFromText, textFromBytes } from '../../base/resp/ascii.js';
import { hostOf, mayBeSkipped } from './listeners.js';

/** A configuration error: the directive, and the reason as bytes. */
export type ConfigProblem = readonly [directive: keyof ServerConfig['values'], reason: string];

const SOCKET_PATH_BYTES = { bsd: 104, others: 108 };

export function* portProblems(
  { disk, processes }: Platform,
  { values }: ServerConfig,
): Iterable<ConfigProblem> {
  const { port, 'tls-port': tlsPort, 'cluster-port': busPort, unixsocket, bind } = values;
  if (unixsocket === '' && ((port === 0 && tlsPort === 0) || bind.length === 0))
    yield [bind.length === 0 ? 'bind' : 'port', 'Configured to not listen anywhere'];
  if (port !== 0 && port === tlsPort) yield ['tls-port', 'port and tls-port are the same'];
  if (values['cluster-enabled'] && busPort !== 0 && [port, tlsPort].includes(busPort))
    yield ['cluster-port', 'The cluster bus needs a port of its own'];
  if (unixsocket === '') return;
  const path = disk.absolutePath(textFromBytes(unixsocket));
  const directory = disk.absolutePath(`${path}/..`);
  const limitBytes = SOCKET_PATH_BYTES[/^Darwin|BSD/.test(processes.operatingSystem) ? 'bsd' : 'others'];
  if (unixsocket.length >= limitBytes) yield ['unixsocket', 'The path is too long for a socket'];
  else if (disk.statusSync(directory)?.isDirectory !== true) yield ['unixsocket', 'No such directory'];
  else if (!disk.isWritableSync(directory)) yield ['unixsocket', 'Permission denied'];
  else if (disk.statusSync(path)?.isDirectory === true) yield ['unixsocket', 'Is a directory'];
}

export function findBindProblems(
  { network }: Platform,
  { values }: ServerConfig,
  done: (problems: readonly ConfigProblem[]) => void,
): void {
  const entries = values.port === 0 && values['tls-port'] === 0 ? [] : values.bind;
  const open: Listener[] = [];
  const problems: ConfigProblem[] = [];
  // All addresses get the same port, so that overlapping addresses are detected.
  const next = (index: number, port: number): void => {
    const entry = entries.at(index);
    if (entry === undefined) {
      for (const listener of open) listener.close();
      const listensNowhere =
        entries.length > 0 && open.length === 0 && problems.length === 0 && values.unixsocket === '';
      return done(listensNowhere ? [['bind', 'This machine has none of these addresses']] : problems);
    }
    const isOptional = entry.startsWith('-');
    const host = hostOf(isOptional ? entry.slice(1) : entry);
    network.listen(
      { host, port },
      {},
      (connection) => connection.destroy(),
      (error, listener) => {
        if (listener !== null) open.push(listener);
        else if (!mayBeSkipped(error?.code ?? '', isOptional))
          problems.push(['bind', bytesFromText(`Can't listen on ${host}: ${systemErrorText(error)}`)]);
        next(index + 1, listener !== null && 'port' in listener.address ? listener.address.port : port);
      },
    );
  };
  next(0, 0);
}
