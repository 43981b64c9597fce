/** Checks before a start that the ports and the Unix socket of a member or a proxy are free. */
import { IGNORING_HANDLER } from '../../../base/platform/ignoring-handler.js';
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import { delay } from '../../../base/platform/delay.js';
import type { Platform } from '../../../base/platform/platform.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import { ServeError } from '../../../member/model/errors.js';
import { hasListener, tryListen } from '../../topologies/ports/port-availability.js';

/** The processes of a member that was killed a moment ago may still have its ports and its directory. */
export const PORT_WAIT_MS = 2000;
const PORT_RETRY_MS = 50;

/** @param clientPort the port from which this one is derived. @throws ServeError */
export async function checkPort(
  platform: Platform,
  address: HostAndPort,
  purpose: string,
  clientPort = address.port,
): Promise<void> {
  const advice =
    address.port === clientPort
      ? ''
      : `. It is the client port plus ${address.port - clientPort}; free it, or choose another client port`;
  const failure = (reason: string): ServeError =>
    new ServeError(
      'PORT_IN_USE',
      `cannot listen on ${formatAddress(address)} (${purpose}): ${reason}${advice}`,
    );
  const endMs = platform.clock.monotonicMs() + PORT_WAIT_MS;
  for (let error; (error = await listeningError(platform, address)) !== null;) {
    if (error.code !== 'EADDRINUSE' || platform.clock.monotonicMs() > endMs)
      throw failure(systemErrorText(error));
    await delay(platform.timers, PORT_RETRY_MS);
  }
  if (await hasListener(platform, address.host, address.port))
    throw failure('another process accepts connections there');
}

/** Briefly listens on the address. Resolves to the error, or to null on success. */
export async function listeningError(
  { network }: Platform,
  address: HostAndPort,
): Promise<NodeJS.ErrnoException | null> {
  const { error, listener } = await tryListen(network, address);
  listener?.close();
  return error;
}

/** The path must be unused or a stale socket, because listening replaces whatever is there. @throws ServeError */
export async function checkSocket({ disk, network }: Platform, path: string): Promise<void> {
  const isInUse = await new Promise<boolean>((resolve) => {
    const onConnect = (): void => {
      resolve(true);
      connection.destroy();
    };
    const handler = { ...IGNORING_HANDLER, onConnect, onClose: () => resolve(false) };
    const connection = network.connect({ path }, {}, handler);
  });
  if (isInUse) throw new ServeError('PORT_IN_USE', `--socket ${path} is in use by another process`);
  const status = disk.statusSync(path);
  if (status !== null && (status.isFile || status.isDirectory))
    throw new ServeError('BAD_SETTING', `--socket ${path} exists, and is not a socket`);
}
