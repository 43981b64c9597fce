/** The persistent connection from a member to its local server (instance/administration/member-protocol.ts). */
import type { ResponseCallback, ClientConnection } from '../../client/connection.js';
import type { Reply } from '../../client/reply.js';
import {
  changeNotice,
  SERVER_TOPICS,
  type ServerTopic,
} from '../../instance/administration/member-protocol.js';

export class ServerChannel {
  /** Called when the server pushes a change notice for a topic. A closed connection is treated as a change of the view. */
  readonly listeners: Partial<Record<ServerTopic, () => void>> = {};
  private connection: ClientConnection | null = null;

  constructor(private readonly connect: (handlesPush: (reply: Reply) => boolean) => ClientConnection) {}

  /** The command must never block at the server, because reads of the view would queue behind it. */
  request(command: readonly string[], callback: ResponseCallback): void {
    if (this.connection?.isClosed !== false) this.connection = this.open();
    this.connection.ask(command, callback);
  }

  close(): void {
    this.connection?.removeAllListeners().close();
  }

  private open(): ClientConnection {
    const connection = this.connect((reply) => {
      const topic = SERVER_TOPICS.find((each) => reply === changeNotice(each));
      if (topic !== undefined) this.listeners[topic]?.();
      return topic !== undefined;
    });
    connection.once('ready', () => {
      connection.once('close', () => this.listeners.view?.());
    });
    return connection;
  }
}
