/** The one lasting connection between a member and its server (instance/administration/protocol.ts). */
import type { AnswerCallback, ClientConnection } from '../../client/connection.js';
import type { Reply } from '../../client/reply.js';
import { changeNotice, SERVER_TOPICS, type ServerTopic } from '../../instance/administration/protocol.js';

export class ServerChannel {
  /** Called when the server pushes that one of these has changed. The end of the connection counts as a change of the view. */
  readonly listeners: Partial<Record<ServerTopic, () => void>> = {};
  private connection: ClientConnection | null = null;

  constructor(private readonly connect: (takesPush: (reply: Reply) => boolean) => ClientConnection) {}

  /** Only for commands that the server never makes wait, because the view would wait behind them. */
  ask(command: readonly string[], callback: AnswerCallback): void {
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
