/**
 * Finds the sentinels of a server from their hello messages. Any client that may publish can forge one, so an address gets no
 * credentials unless the server confirms it.
 */
import type { Platform } from '../../../base/platform/platform.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import { ClientConnection } from '../../../client/connection.js';
import type { Reply } from '../../../client/reply.js';
import { HELLO_CHANNEL } from '../../../engine/server/hello-channel.js';
import type { SourceConnections } from '../../backup/taking/source-connections.js';

/** How long to listen for hellos. Each sentinel announces itself every two seconds. */
const LISTEN_MS = 2600;
/** A sentinel names its connections after the beginning of its id. */
const ID_PREFIX_LENGTH = 8;
const MAX_HELLOS = 10_000;

export interface Hello {
  readonly address: HostAndPort;
  readonly idPrefix: string;
  readonly masterName: string;
}

/**
 * A hello is confirmed if the server has a connection of that sentinel from that host, with a user who may promote replicas, and
 * if no other hello gives that sentinel another address. The real sentinel would contradict a forged port in this way.
 */
export async function confirmedHellos(
  platform: Platform,
  servers: SourceConnections,
  server: HostAndPort,
): Promise<Hello[]> {
  const hellos = await listen(platform, servers, server);
  const [list, self] = await servers.pipeline(server, [
    ['CLIENT', 'LIST', 'TYPE', 'pubsub'],
    ['ACL', 'WHOAMI'],
  ]);
  const confirmed: Hello[] = [];
  for (const line of typeof list === 'string' ? list.split('\n') : []) {
    const [, host, idPrefix] =
      /^id=\d+ addr=\[?(\S+?)\]?:\d+ (?:\w+=\S* )*?name=sentinel-(\w+)-pubsub /.exec(line) ?? [];
    const [hello, ...others] = hellos.filter((each) => each.idPrefix === idPrefix);
    if (
      hello === undefined ||
      others.some(({ address }) => formatAddress(address) !== formatAddress(hello.address))
    )
      continue;
    // Redis 5 has no users, so every client may promote replicas.
    const user = / user=(\S+)/.exec(line)?.[1];
    const [permission] =
      user === undefined || user === self
        ? ['OK']
        : await servers.pipeline(server, [['ACL', 'DRYRUN', user, 'SLAVEOF', 'NO', 'ONE']]);
    if (permission === 'OK' && (await resolved(platform, hello.address.host)) === host) confirmed.push(hello);
  }
  return confirmed;
}

function resolved({ network }: Platform, host: string): Promise<string | null> {
  return new Promise((resolve) =>
    network.resolve(host, (error, address) => resolve(error === null ? address : null)),
  );
}

/** Collects hello messages. Resolves to none if the connection breaks or is flooded, because a contradicting hello may then be missing. */
function listen(
  platform: Platform,
  { credentials }: SourceConnections,
  address: HostAndPort,
): Promise<Hello[]> {
  return new Promise((resolve) => {
    const connection = new ClientConnection(platform, { address, isOptional: true, ...credentials });
    const hellos: Hello[] = [];
    const limit = platform.timers.after(LISTEN_MS, () => {
      resolve(hellos);
      connection.close();
    });
    connection.on('ready', () => connection.subscribe([HELLO_CHANNEL]));
    connection.on('message', (message: Reply) => {
      if (!Array.isArray(message) || message[0] !== 'message') return;
      const [host, port, id, , name] = String(message[2]).split(',');
      if (name === undefined || !(Number(port) > 0 && Number(port) < 65536)) return;
      const hello = { address: { host, port: Number(port) }, idPrefix: id.slice(0, ID_PREFIX_LENGTH) };
      if (hellos.push({ masterName: textFromBytes(name), ...hello }) > MAX_HELLOS) connection.close();
    });
    connection.on('close', () => {
      limit.cancel();
      resolve([]);
    });
  });
}
