/** The connections over which a backup asks servers about their state. */
import { formatAddress, type HostAndPort } from '../../client/address.js';
import { ClientConnection, type ClientPlatform } from '../../client/connection.js';
import type { Credentials } from '../../client/credentials.js';
import { ReplyError, type Reply } from '../../client/reply.js';
import { WireConnection } from '../../client/wire/wire-connection.js';
import { printable } from '../../monitoring/reading/member-text.js';
import { systemErrorText } from '../../platform/system-errors.js';
import { BackupError } from '../errors.js';

/** A server sends a line feed each second while it prepares a snapshot. A large payload keeps it busy for some time. */
const SILENCE_LIMIT_MS = 60_000;

export type Words = readonly string[];

export class Servers {
  private readonly connections = new Map<string, ClientConnection>();
  private isClosed = false;

  constructor(
    readonly platform: ClientPlatform,
    readonly credentials: Credentials,
    readonly timeoutMs: number,
  ) {}

  /** Sends commands in one pipeline. An error reply is a reply. @throws BackupError */
  async pipeline(
    address: HostAndPort,
    commands: readonly Words[],
    timeoutMs = this.timeoutMs,
  ): Promise<Reply[]> {
    if (this.isClosed) throw sourceError(address, 'the backup has ended');
    const connection = this.connectionTo(address);
    const ask = (words: Words): Promise<Reply> =>
      new Promise((resolve, reject) => {
        const settle = (error: Error | null, reply: Reply): void =>
          error === null ? resolve(reply) : reject(sourceError(address, systemErrorText(error)));
        connection.ask(words, settle, timeoutMs);
      });
    return await Promise.all(commands.map(ask));
  }

  /** @throws BackupError also for an error reply */
  async call(address: HostAndPort, ...commands: readonly Words[]): Promise<Reply[]> {
    const replies = await this.pipeline(address, commands);
    const refusal = replies.flat().find((reply) => reply instanceof ReplyError);
    if (refusal !== undefined) throw sourceError(address, refusal.message);
    return replies;
  }

  /** Opens a connection for the caller alone, and logs in. If the server refuses that, the next command says so. @throws BackupError */
  async openOwn(address: HostAndPort): Promise<WireConnection> {
    const { platform, credentials, timeoutMs } = this;
    const { username, password, formerPassword } = credentials;
    try {
      const connection = await WireConnection.open(platform, address, SILENCE_LIMIT_MS);
      const limit = platform.timers.after(4 * timeoutMs, () => connection.lose('it does not answer'));
      try {
        for (const word of [password, formerPassword].filter((given) => given !== undefined))
          if (
            (await connection.ask(['AUTH', ...(username === undefined ? [] : [username]), word])).type !==
            'error'
          )
            break;
      } finally {
        limit.cancel();
      }
      return connection;
    } catch (error) {
      throw sourceError(address, systemErrorText(error));
    }
  }

  close(): void {
    this.isClosed = true;
    for (const connection of [...this.connections.values()]) connection.close();
  }

  private connectionTo(address: HostAndPort): ClientConnection {
    const name = formatAddress(address);
    const known = this.connections.get(name);
    if (known !== undefined) return known;
    const options = {
      ...this.credentials,
      isOptional: true,
      address,
      connectTimeoutMs: this.timeoutMs,
    } as const;
    const connection = new ClientConnection(this.platform, options);
    connection.on('close', () => this.connections.delete(name));
    this.connections.set(name, connection);
    return connection;
  }
}

export function sourceError(address: HostAndPort, reason: string): BackupError {
  return new BackupError('SOURCE', `${formatAddress(address)}: ${printable(reason)}`);
}
