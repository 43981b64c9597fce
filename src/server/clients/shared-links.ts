/**
 * The links that proxies share among their clients (src/sharing/). Each virtual connection on them is accepted like a real one, and
 * inherits nothing from the login of its link. A link itself is no client, so CLIENT KILL and `timeout` spare it.
 */
import type { Connection, ConnectionHandler } from '../../platform/platform.js';
import { encodeCommand } from '../../resp/command-writer.js';
import { Request } from '../../resp/request.js';
import { SharedLink, type SharedLinkOwner } from '../../sharing/shared-link.js';
import { VirtualConnection } from '../../sharing/virtual-connection.js';
import type { User } from '../acl/user.js';
import type { Server } from '../server.js';
import type { Client } from './client.js';
import { addressOf } from './clients.js';

/**
 * A link names the addresses that the logs show, so not every user may have one. The right to this command stands for that: it is
 * administrative, the login of a proxy has it, and earlier releases can read it in an ACL file.
 */
const REQUIRED_COMMAND = encodeCommand(['CLIENT', 'UNBLOCK', '0']);

export class SharedLinks {
  /** True while the frames of one read are executed. The short writes among them share an execution unit. */
  isReading = false;
  private readonly links = new Set<SharedLink>();
  private readonly unflushed: SharedLink[] = [];
  private isEndingTurn = false;
  /** The input of paused clients. Their windows limit it, as the kernel does for sockets. */
  private readonly memory = { usedBytes: 0 };

  constructor(private readonly server: Server) {}

  get count(): number {
    return this.links.size;
  }

  get clientCount(): number {
    let count = 0;
    for (const link of this.links) count += link.size;
    return count;
  }

  /** Why this client's connection cannot become a shared link, as an error; null if it can. */
  refusalFor({ user, connection, kind, session }: Client): string | null {
    if (!this.permits(user)) return "NOPERM Only a user that may run 'client|unblock' can share a link";
    if (connection?.handler instanceof Entrance || connection instanceof VirtualConnection)
      return 'ERR This connection is shared already';
    if (kind !== 'normal' || session !== null) return 'ERR This connection cannot be shared';
    return this.links.size < this.server.config.values.maxclients ? null : 'ERR max number of links reached';
  }

  /** The next input of this client is frames. */
  share(client: Client): void {
    const { connection } = client;
    if (connection === null) return;
    connection.handler = new Entrance(client, () => this.add(connection, client.user));
  }

  /** Output from now on is written by {@link endTurn}. */
  beginTurnEnd(): void {
    this.isEndingTurn = true;
  }

  endTurn(): void {
    this.isEndingTurn = false;
    for (let link; (link = this.unflushed.pop()) !== undefined;) link.flush();
  }

  closeAll(): void {
    for (const link of [...this.links]) {
      link.flush();
      link.onClose(null);
    }
  }

  private permits(user: User): boolean {
    const { acl, commands } = this.server;
    const request = new Request();
    request.locate(REQUIRED_COMMAND, 0, REQUIRED_COMMAND.length);
    const command = commands.findRequested(request)?.calledBy(request);
    if (acl.find(user.name) !== user) return false;
    return user.allowsEverything || (command !== undefined && acl.check(user, command, request, 0) === null);
  }

  private add(connection: Connection, user: User): void {
    const { server } = this;
    const peer = addressOf(connection, 'remote');
    const owner: SharedLinkOwner = {
      onOutput: () => {
        this.unflushed.push(link);
        if (!this.isEndingTurn) server.scheduleTurnEnd();
      },
      onOpened: (opened) => {
        if (this.permits(user)) server.clients.accept(opened);
        else link.onInvalidFrame(`the user ${user.name} may not share a link any more`);
      },
      onLinkClosed: (problem) => {
        this.links.delete(link);
        if (problem !== null) server.log.warning(`Closing the shared link of ${peer}: ${problem}`);
      },
    };
    const link = new SharedLink(connection, server.platform.timers, this.memory, owner);
    this.links.add(link);
    connection.handler = {
      onConnect: () => undefined,
      onData: (chunk) => {
        this.isReading = true;
        link.onData(chunk);
        this.isReading = false;
        server.propagation.endSharedUnit();
      },
      onDrain: () => link.onDrain(),
      onEnd: () => link.onEnd(),
      onClose: (error) => link.onClose(error),
    };
    link.start();
  }
}

/** The client keeps the connection until the first frame, because its last replies may have to wait like any others. */
class Entrance implements ConnectionHandler {
  constructor(
    private readonly client: Client,
    private readonly onEntered: () => void,
  ) {}

  onConnect(): void {}

  onData(chunk: Buffer): void {
    const { client } = this;
    if (!client.giveUpConnection()) return client.close();
    this.onEntered();
    client.connection?.handler.onData(chunk);
  }

  onDrain(): void {
    this.client.onDrain();
  }

  onEnd(): void {
    this.client.onEnd();
  }

  onClose(): void {
    this.client.onClose();
  }
}
