/**
 * The links that proxies share among their clients (src/base/multiplexing/). Each virtual connection on them is accepted like a real one, and
 * inherits nothing from the login of its link. A link itself is no client, so CLIENT KILL and `timeout` spare it.
 */
import { IGNORING_HANDLER } from '../../../base/platform/ignoring-handler.js';
import type { Connection, ConnectionHandler, Timer } from '../../../base/platform/platform.js';
import { encodeCommand } from '../../../base/resp/command-writer.js';
import { Request } from '../../../base/resp/request.js';
import { SharedLink, type SharedLinkOwner } from '../../../base/multiplexing/shared-link.js';
import type { Subflow } from '../../../base/multiplexing/subflow.js';
import { VirtualConnection } from '../../../base/multiplexing/virtual-connection.js';
import type { User } from '../acl/user.js';
import type { Server } from '../server.js';
import type { Client } from './client.js';
import { addressOf } from './clients.js';

type ServerParts = Pick<
  Server,
  'acl' | 'clients' | 'commands' | 'config' | 'log' | 'platform' | 'propagation' | 'scheduleTurnEnd'
>;

/**
 * A link supplies the addresses that the logs show, so only a user who may run this administrative command may have one. A proxy's login
 * may run it.
 */
const REQUIRED_COMMAND = encodeCommand(['CLIENT', 'UNBLOCK', '0']);
/** The timeout for the response to a probe is counted in steps, so that a stall of this server does not use it up. */
const PROBE_STEPS = 6;
const PROBE_STEP_MS = 500;

export class MultiplexedProxyLinks {
  /** True while the frames of one read, or one turn of the run queue, are executed. The short writes among them share an execution unit. */
  isReading = false;
  private readonly links = new Set<SharedLink>();
  /** The connections of the links by the names that their proxies have given them, also before the first frame. */
  private readonly named = new Map<string, Connection>();
  private readonly started = new Map<string, SharedLink>();
  /** The links that have sent nothing since the last probe. */
  private readonly silent = new Set<SharedLink>();
  private probing: Timer | null = null;
  private readonly unflushed: SharedLink[] = [];
  private isEndingTurn = false;
  /** The input of paused clients. Their windows limit it, as the kernel does for sockets. */
  private readonly memory = { usedBytes: 0 };

  constructor(private readonly server: ServerParts) {}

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
    if (connection?.handler instanceof LinkUpgradeHandler || connection instanceof VirtualConnection)
      return 'ERR This connection is shared already';
    if (kind !== 'normal' || session !== null) return 'ERR This connection cannot be shared';
    return this.links.size < this.server.config.values.maxclients ? null : 'ERR max number of links reached';
  }

  /** Turns the client's connection into a shared link: its next input is frames. */
  share(client: Client, name: string): void {
    const { connection } = client;
    if (connection === null) return;
    const forget = (): void => {
      this.named.delete(name);
      this.started.delete(name);
    };
    this.named.set(name, connection);
    connection.handler = new LinkUpgradeHandler(
      client,
      () => this.add(connection, client.user, name, forget),
      forget,
    );
  }

  /** Adds the client's connection to a link as another subflow: its next input is frames. Returns false if there is no such link. */
  join(client: Client, name: string, index: number): boolean {
    const { connection } = client;
    const link = this.started.get(name);
    if (connection === null || link === undefined) return false;
    const enter = (): void => {
      const subflow = link.join(index, connection);
      connection.handler = subflow === null ? IGNORING_HANDLER : this.handlerOf(link, subflow);
    };
    connection.handler = new LinkUpgradeHandler(client, enter, () => undefined);
    return true;
  }

  /** Ends a link that its proxy has given up, and the clients on it. */
  unshare(name: string): void {
    (this.started.get(name) ?? this.named.get(name)?.handler)?.onClose(null);
  }

  /**
   * Probes the links when the server is full. The clients of a dead link may hold the connection slots that their proxy needs to report its
   * end.
   */
  probe(): void {
    const { links, silent } = this;
    if (this.probing !== null || links.size === 0) return;
    for (const link of links) {
      silent.add(link);
      link.probe();
    }
    let steps = 0;
    this.probing = this.server.platform.timers.every(PROBE_STEP_MS, () => {
      if (++steps < PROBE_STEPS && silent.size > 0) return;
      this.probing?.cancel();
      this.probing = null;
      for (const link of silent) link.onInvalidFrame('it does not answer, and the server is full');
    });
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
    this.probing?.cancel();
    for (const link of [...this.links]) {
      link.flush();
      link.onClose(null);
    }
  }

  private read(link: SharedLink, subflow: Subflow, chunk: Buffer): void {
    this.isReading = true;
    link.onData(chunk, subflow);
    this.isReading = false;
    this.server.propagation.endSharedUnit();
  }

  private permits(user: User): boolean {
    const { acl, commands } = this.server;
    const request = new Request();
    request.locate(REQUIRED_COMMAND, 0, REQUIRED_COMMAND.length);
    const command = commands.findRequested(request)?.calledBy(request);
    if (acl.find(user.name) !== user) return false;
    return user.allowsEverything || (command !== undefined && acl.check(user, command, request, 0) === null);
  }

  private add(connection: Connection, user: User, name: string, onClosed: () => void): void {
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
        this.silent.delete(link);
        onClosed();
        if (problem !== null) server.log.warning(`Closing the shared link of ${peer}: ${problem}`);
      },
    };
    const link = new SharedLink(connection, server.platform, this.memory, owner);
    this.links.add(link);
    this.started.set(name, link);
    connection.handler = this.handlerOf(link, link.first);
    link.start();
  }

  private handlerOf(link: SharedLink, subflow: Subflow): ConnectionHandler {
    return {
      onConnect: () => undefined,
      onData: (chunk) => {
        if (this.probing !== null) this.silent.delete(link);
        this.read(link, subflow, chunk);
      },
      onDrain: () => link.onDrain(),
      onEnd: () => link.onSubflowEnded(subflow, null),
      onClose: (error) => link.onSubflowEnded(subflow, error),
    };
  }
}

/** The client keeps the connection until the first frame, because its last replies may have to wait like any others. */
class LinkUpgradeHandler implements ConnectionHandler {
  constructor(
    private readonly client: Client,
    private readonly onEntered: () => void,
    private readonly onClosed: () => void,
  ) {}

  onConnect(): void {}

  onData(chunk: Buffer): void {
    const { client } = this;
    if (!client.detachConnection()) return client.close();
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
    this.onClosed();
    this.client.onClose();
  }
}
