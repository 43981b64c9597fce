/** The connections over which a backup asks servers about their state. */
import { formatAddress, type HostAndPort } from '../../../client/address.js';
import type { ClientPlatform } from '../../../client/connection.js';
import { loginCommand, loginWith, type Credentials } from '../../../client/credentials.js';
import { infoFields, type InfoFields } from '../../../client/info.js';
import { ReusableConnection } from '../../../client/reusable-connection.js';
import { QueryConnectionPool } from '../../../client/query-connection-pool.js';
import { ReplyError, type Reply } from '../../../client/reply.js';
import { WireConnection } from '../../../client/wire/wire-connection.js';
import { printable } from '../../../client/printable-text.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import { BackupError } from '../errors.js';

/**
 * The read timeout. A server sends a line feed each second while it prepares a snapshot, but a large payload keeps it busy for some time.
 */
const SILENCE_LIMIT_MS = 60_000;

/** Before Redis 7.0 INFO takes one section at most, and a managed service may know none. */
export const SECTIONS_REFUSED = /^ERR .*(syntax|wrong number|section|support|invalid|unknown)/i;

export type Args = readonly string[];

export class SourceConnections {
  /** A migration also reads services whose INFO has no role or replication id. */
  acceptsPartialInfo = false;
  /** The user that dedicated connections switch to after their login, with the same password, where it exists. */
  preferredUser: string | null = null;
  /** The addresses that only get INFO without sections. */
  readonly withoutSections = new Set<string>();
  private readonly connections = new QueryConnectionPool(
    (address) =>
      new ReusableConnection(
        this.platform,
        address,
        loginWith(this.credentials, { isOptional: true }),
        this.timeoutMs,
      ),
  );
  private isClosed = false;

  constructor(
    readonly platform: ClientPlatform,
    readonly credentials: Credentials,
    readonly timeoutMs: number,
  ) {}

  /**
   * An error reply is returned, and not thrown.
   * @throws BackupError
   */
  async pipeline(
    address: HostAndPort,
    commands: readonly Args[],
    timeoutMs = this.timeoutMs,
  ): Promise<Reply[]> {
    if (this.isClosed) throw sourceError(address, 'the backup has ended');
    const connection = this.connections.of(address).open();
    const request = (args: Args): Promise<Reply> =>
      new Promise((resolve, reject) => {
        const settle = (error: Error | null, reply: Reply): void =>
          error === null
            ? resolve(reply)
            : reject(sourceError(address, systemErrorText(error), { cause: error }));
        connection.ask(args, settle, timeoutMs);
      });
    return await Promise.all(commands.map(request));
  }

  /** @throws BackupError also for an error reply */
  async call(address: HostAndPort, ...commands: readonly Args[]): Promise<Reply[]> {
    const replies = await this.pipeline(address, commands);
    const refusal = replies.flat().find((reply) => reply instanceof ReplyError);
    if (refusal !== undefined) throw sourceError(address, refusal.message);
    return replies;
  }

  /** A server that refuses the sections returns its default ones. */
  async info(address: HostAndPort, sections: Args): Promise<InfoFields> {
    if (sections.length < 2 || !this.withoutSections.has(formatAddress(address))) {
      const [reply] = await this.pipeline(address, [['INFO', ...sections]]);
      if (!(reply instanceof ReplyError)) return infoFields(reply);
      if (!SECTIONS_REFUSED.test(reply.message)) throw sourceError(address, reply.message);
      this.withoutSections.add(formatAddress(address));
    }
    return infoFields((await this.call(address, ['INFO']))[0]);
  }

  /**
   * Opens a connection for the caller alone, logs in, and lets the caller greet the server within the same timeout. If the server refuses
   * the login, the next command says so.
   * @throws BackupError
   */
  async openDedicated<Link>(
    address: HostAndPort,
    greet: (dedicated: WireConnection) => Link | Promise<Link>,
  ): Promise<Link> {
    const { platform, credentials, timeoutMs } = this;
    const { password, formerPassword } = credentials;
    const connection = await WireConnection.open(platform, address, SILENCE_LIMIT_MS).catch(
      (error: unknown) => Promise.reject(sourceError(address, systemErrorText(error))),
    );
    const limit = platform.timers.after(4 * timeoutMs, () => connection.lose('it does not answer'));
    const passwords = formerPassword === undefined ? [password] : [password, formerPassword];
    try {
      for (const login of passwords.map((arg) => loginCommand(credentials, arg)))
        if (login !== null && (await connection.ask(login)).type !== 'error') break;
      if (this.preferredUser !== null) await connection.ask(['AUTH', this.preferredUser, password ?? '']);
      return await greet(connection);
    } catch (error) {
      connection.close();
      throw error instanceof BackupError ? error : sourceError(address, systemErrorText(error));
    } finally {
      limit.cancel();
    }
  }

  close(): void {
    this.isClosed = true;
    this.connections.close();
  }
}

export function sourceError(address: HostAndPort, reason: string, options?: ErrorOptions): BackupError {
  return new BackupError('SOURCE', `${formatAddress(address)}: ${printable(reason)}`, options);
}
