/**
 * Asks one sentinel about one master: its address, the epoch of that configuration, and the other sentinels.
 *
 * The connection is kept for the next query; a failure closes it.
 */
import { isError } from '../base/platform/is-error.js';
import { textFromBytes } from '../base/resp/ascii.js';
import { parseSafeInteger } from '../base/resp/numbers.js';
import { formatAddress, type HostAndPort } from './address.js';
import type { ClientPlatform } from './connection.js';
import type { Credentials } from './credentials.js';
import { ClientError } from './errors.js';
import { ReusableConnection } from './reusable-connection.js';
import { fieldsOf, ReplyError, type Reply } from './reply.js';
import type { ReportedSentinel } from './sentinel-list.js';

export interface SentinelResponse {
  /** The announced address, before translation by an address map. */
  readonly master: HostAndPort;
  readonly configEpoch: number;
  /** Null before Redis 6.2. */
  readonly runId: string | null;
  /** The run id, or the address for lack of one. */
  readonly id: string;
  /** The ids of this sentinel and of all others that it knows for this master. */
  readonly groupIds: readonly string[];
  /** The other sentinels of this master, without those that are down or have no address. */
  readonly others: readonly ReportedSentinel[];
  /** The other sentinels of this master, including those that are down. */
  readonly peers: readonly ReportedSentinel[];
}

type ResponseCallback = (error: Error | null, response: SentinelResponse | null) => void;

export class SentinelQuery {
  /** Whether a query has timed out, and none has been answered since. */
  isSilent = false;
  private readonly connection: ReusableConnection;

  constructor(
    platform: ClientPlatform,
    address: HostAndPort,
    credentials: Credentials,
    /** The timeout for the connection and the replies together. */
    private readonly timeoutMs: number,
  ) {
    this.connection = new ReusableConnection(platform, address, credentials, timeoutMs);
  }

  /** Calls back exactly once. */
  query(masterName: string, callback: ResponseCallback): void {
    const connection = this.connection.open();
    const replies: Reply[] = [];
    let replyCount = false;
    const commands = [
      // The address is requested before the epoch. If the configuration changes in between, an old address may count as new until the next
      // query. The other order could make a new address look old, and an outdated sentinel would win over it.
      ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', masterName],
      ['SENTINEL', 'MASTER', masterName],
      ['SENTINEL', 'SENTINELS', masterName],
      ['SENTINEL', 'MYID'],
    ];
    for (const command of commands) {
      connection.ask(
        command,
        (error, reply) => {
          if (replyCount) return;
          if (error === null) replies.push(reply);
          if (error === null && replies.length < commands.length) return;
          replyCount = true;
          if (error === null) this.isSilent = false;
          else if (error instanceof ClientError && error.code === 'TIMEOUT') this.isSilent = true;
          const result = error ?? parseResponse(this.connection.address, masterName, replies);
          // Reconnect, because the next connection may be given a login (sentinel-logins.ts).
          if (result instanceof ReplyError && result.code === 'NOAUTH') connection.close();
          if (isError(result)) callback(result, null);
          else callback(null, result);
        },
        this.timeoutMs,
      );
    }
  }

  /** Calls back with the announced addresses; with none if the sentinel refuses or fails. */
  queryReplicas(masterName: string, callback: (replicas: readonly HostAndPort[]) => void): void {
    this.connection.open().ask(
      ['SENTINEL', 'REPLICAS', masterName],
      (error, reply) => {
        const entries = error === null && Array.isArray(reply) ? reply : [];
        callback(entries.flatMap(readInstance).map(({ address }) => address));
      },
      this.timeoutMs,
    );
  }

  close(): void {
    this.connection.close();
  }
}

function parseResponse(
  source: HostAndPort,
  masterName: string,
  replies: readonly Reply[],
): SentinelResponse | Error {
  const [address, master, others, runId] = replies as [Reply, Reply, Reply, Reply];
  if (address instanceof ReplyError) return address;
  if (address === null)
    return new ClientError('UNKNOWN_MASTER', `No master named ${textFromBytes(masterName)}`);
  if (master instanceof ReplyError) return master;
  const [host, port] = Array.isArray(address) ? address : [];
  const announced = typeof host === 'string' && typeof port === 'string' ? readAddress(host, port) : null;
  if (announced === null) return new ClientError('BAD_ANSWER', `No address in ${JSON.stringify(address)}`);
  const epochText = fieldsOf(master)?.get('config-epoch') ?? '';
  const configEpoch = parseSafeInteger(epochText);
  if (!(configEpoch >= 0)) {
    return new ClientError('BAD_ANSWER', `No config-epoch, but ${JSON.stringify(epochText)}`);
  }
  const id = typeof runId === 'string' ? runId : formatAddress(source);
  const peers = Array.isArray(others) ? others : [];
  return {
    master: announced,
    configEpoch,
    runId: typeof runId === 'string' ? runId : null,
    id,
    groupIds: [id, ...peers.map((peer) => fieldsOf(peer)?.get('runid') ?? '')],
    others: peers.filter((peer) => !isDown(peer)).flatMap(readInstance),
    peers: peers.flatMap(readInstance),
  };
}

function isDown(reply: Reply): boolean {
  return (fieldsOf(reply)?.get('flags') ?? '').split(',').includes('s_down');
}

function readInstance(reply: Reply): ReportedSentinel[] {
  const fields = fieldsOf(reply);
  const address = readAddress(fields?.get('ip') ?? '', fields?.get('port') ?? '');
  return address === null ? [] : [{ address, runId: fields?.get('runid') ?? '' }];
}

function readAddress(host: string, portText: string): HostAndPort | null {
  const port = parseSafeInteger(portText);
  return host !== '' && port > 0 && port <= 65535 ? { host, port } : null;
}
