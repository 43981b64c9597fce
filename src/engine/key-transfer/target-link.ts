/**
 * One connection to a target of MIGRATE. It remembers its credentials, its selected database and its client id at the
 * target, so that the next MIGRATE over it need not send these commands again. It knows nothing of keys.
 *
 * A link has one user at a time, and no user while it is in the cache.
 */
import { ReplyError, type Reply } from '../../client/reply.js';
import { ReplyParser } from '../../client/reply-parser.js';
import type { Connection, ConnectionHandler, Network } from '../../base/platform/platform.js';
import { isNameRefusal } from '../../base/platform/tls.js';
import type { Dialect } from '../../data/rdb/dialect.js';
import { encodeCommand } from '../../base/resp/command-writer.js';
import type { Credentials } from './migrate-arguments.js';

/** With this many unsent bytes a link is congested, because further bytes would only use memory on this server. */
const CONGESTION_BYTES = 256 * 1024;

export interface LinkFailure {
  /** The host name could not be resolved. */
  readonly isUnreachable: boolean;
  /** Why this server has refused the name in the target's certificate; null if it has not. */
  readonly nameRefusal: string | null;
}

export interface LinkUser {
  onConnected(): void;
  /** The connection is established, authenticated, and the database selected. */
  onReady(): void;
  /** The target refused the credentials or the database. The link can be used again. */
  onRefused(error: ReplyError): void;
  /** The target no longer accepts credentials that it accepted before. It may or may not refuse the next commands. */
  onOutdatedCredentials(error: ReplyError): void;
  /** Replies to the commands that the user has written, in order. */
  onReplies(replies: readonly Reply[]): void;
  /** The kernel has accepted bytes, so more can be written. */
  onDrain(): void;
  /** The link is closed. No other method is called afterwards. */
  onFailed(failure: LinkFailure): void;
}

/** How the target identifies a connection. */
export interface LinkIdentity {
  readonly id: string;
  /** This side's address as the target sees it. With NAT it differs from the local address. */
  readonly address: string;
}

/** A command that is sent before the first key. */
interface SetupCommand {
  readonly args: readonly string[];
  readonly onAccepted: (reply: Reply) => void;
  /** Keys can be moved even if the target replies with an error. */
  readonly isOptional?: true;
}

export class TargetLink implements ConnectionHandler {
  /** The dialect of the RDB format that the target has not refused so far. */
  dialect: Dialect = 'redis';
  private readonly connection: Connection;
  private readonly parser = new ReplyParser();
  private user: LinkUser | null = null;
  private onIdleLoss: () => void = () => undefined;
  private state: 'connecting' | 'setup' | 'ready' | 'closed' = 'connecting';
  private credentials: Credentials | null = null;
  private databaseIndex = 0;
  private name: string | null = null;
  private knownIdentity: LinkIdentity | null = null;
  private setupCommands: SetupCommand[] = [];
  private refusal: ReplyError | null = null;
  private wasConnected = false;
  private isReauthenticating = false;

  constructor(
    network: Network,
    readonly host: string,
    readonly port: number,
  ) {
    this.connection = network.connect({ host, port }, {}, this);
  }

  get hasConnected(): boolean {
    return this.wasConnected;
  }

  /** Null until the target has replied to CLIENT INFO. */
  get identity(): LinkIdentity | null {
    return this.knownIdentity;
  }

  /** Bytes written that have not reached the kernel. */
  get unwrittenBytes(): number {
    return this.connection.bufferedBytes;
  }

  get isCongested(): boolean {
    return this.connection.bufferedBytes > CONGESTION_BYTES;
  }

  /** Gives the link a user and prepares it. Calls `onReady` or `onRefused`, possibly before this method returns. */
  begin(
    user: LinkUser,
    credentials: Credentials | null,
    databaseIndex: number,
    name: string | null = null,
  ): void {
    this.user = user;
    this.refusal = null;
    this.setupCommands = [];
    if (credentials !== null && isSame(credentials, this.credentials)) {
      // AUTH is sent again, as Redis does, but nothing waits for the reply.
      this.isReauthenticating = true;
      this.connection.write(encodeCommand(['AUTH', ...credentials]));
    } else if (credentials !== null) {
      this.setupCommands.push({
        args: ['AUTH', ...credentials],
        onAccepted: () => (this.credentials = credentials),
      });
    }
    if (databaseIndex !== this.databaseIndex) {
      this.setupCommands.push({
        args: ['SELECT', String(databaseIndex)],
        onAccepted: () => (this.databaseIndex = databaseIndex),
      });
    }
    if (name !== null && name !== this.name) {
      this.name = name;
      this.setupCommands.push({
        args: ['CLIENT', 'SETNAME', name],
        onAccepted: () => undefined,
        isOptional: true,
      });
    }
    if (this.state !== 'connecting') {
      this.sendSetupCommands();
      return;
    }
    this.setupCommands.push({
      args: ['CLIENT', 'INFO'],
      onAccepted: (reply) => (this.knownIdentity = identityIn(String(reply))),
      isOptional: true,
    });
  }

  /** All commands on the link must have received their replies. */
  becomeIdle(onLoss: () => void): void {
    this.user = null;
    this.onIdleLoss = onLoss;
  }

  /** The caller must not change the bytes afterwards. */
  write(bytes: Buffer): void {
    if (this.state === 'ready') this.connection.write(bytes);
  }

  /** Closes the link immediately, without a call to its user. */
  close(): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.connection.destroy();
  }

  onConnect(): void {
    this.wasConnected = true;
    this.user?.onConnected();
    if (this.state === 'connecting') this.sendSetupCommands();
  }

  onData(chunk: Buffer): void {
    const { replies, error } = this.parser.feed(chunk);
    let first = 0;
    if (this.isReauthenticating && replies.length > 0) this.reauthenticated(replies[first++]);
    while (this.state === 'setup' && first < replies.length) this.replied(replies[first++]);
    if (error !== null) this.fail(false);
    if (first === replies.length) return;
    // An idle link got a reply without a command, so later replies could not be assigned to commands.
    if (this.user === null) this.fail(false);
    else this.user.onReplies(first === 0 ? replies : replies.slice(first));
  }

  onDrain(): void {
    this.user?.onDrain();
  }

  onEnd(): void {
    this.fail(false);
  }

  onClose(error: Error | null): void {
    this.fail(
      this.state === 'connecting' && isResolutionError(error),
      isNameRefusal(error) ? error.message : null,
    );
  }

  private sendSetupCommands(): void {
    if (this.setupCommands.length === 0) {
      this.state = 'ready';
      this.user?.onReady();
      return;
    }
    this.state = 'setup';
    this.connection.write(Buffer.concat(this.setupCommands.map(({ args }) => encodeCommand(args))));
  }

  private replied(reply: Reply): void {
    const command = this.setupCommands.shift();
    if (!(reply instanceof ReplyError)) command?.onAccepted(reply);
    else if (command?.isOptional !== true) this.refusal ??= reply;
    if (this.setupCommands.length > 0) return;
    this.state = 'ready';
    if (this.refusal === null) this.user?.onReady();
    else this.user?.onRefused(this.refusal);
  }

  private reauthenticated(reply: Reply): void {
    this.isReauthenticating = false;
    if (!(reply instanceof ReplyError)) return;
    this.credentials = null;
    this.user?.onOutdatedCredentials(reply);
  }

  private fail(isUnreachable: boolean, nameRefusal: string | null = null): void {
    if (this.state === 'closed') return;
    this.close();
    if (this.user === null) this.onIdleLoss();
    else this.user.onFailed({ isUnreachable, nameRefusal });
  }
}

function identityIn(line: string): LinkIdentity | null {
  const [, id, address] = /^id=([0-9]+) addr=(\S+) /.exec(line) ?? [];
  return id === undefined || address === undefined ? null : { id, address };
}

function isSame(first: Credentials, second: Credentials | null): boolean {
  return second !== null && first.length === second.length && first.every((word, i) => word === second[i]);
}

function isResolutionError(error: Error | null): boolean {
  const code = error !== null && 'code' in error ? error.code : '';
  return code === 'ENOTFOUND' || code === 'EAI_AGAIN' || code === 'EAI_FAIL';
}
