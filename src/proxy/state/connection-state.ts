/** The state of a client's connection at its server, as far as the server has confirmed it. Each new link gets this state. */
import { BytesSet } from '../../base/resp/bytes-map.js';
import type { PubSubBacklogPosition } from '../messages/pubsub-backlog-position.js';
import type { ServerIncarnation } from '../servers/monitored-server.js';
import type { BlockedCommand } from './blocked-command.js';
import type { Transaction } from './transaction.js';

export type SubscribeCommand = 'subscribe' | 'psubscribe' | 'ssubscribe';

export class ConnectionState {
  /** The arguments of AUTH; null without a login. */
  login: readonly string[] | null = null;
  protocol = 2;
  database = '0';
  name = '';
  /** Commands such as CLIENT NO-TOUCH, by the name of their setting. */
  readonly settings = new Map<string, readonly string[]>();
  /** CLIENT CACHING, and the number of the command that it applies to. */
  caching: { readonly args: readonly string[]; readonly number: number } | null = null;
  readonly subscriptions: Readonly<Record<SubscribeCommand, BytesSet>> = {
    subscribe: new BytesSet(),
    psubscribe: new BytesSet(),
    ssubscribe: new BytesSet(),
  };
  /** The subscriber's position in the message backlog; null if its links request no positions. */
  messagePosition: PubSubBacklogPosition | null = null;
  isMonitor = false;
  /** The proxy applies CLIENT REPLY itself. The server always replies, because only a reply proves that a command has run. */
  replyMode: 'on' | 'off' | 'skip' = 'on';
  transaction: Transaction | null = null;
  isWatching = false;
  /** The last blocking command whose turn has come. */
  blocking: BlockedCommand | null = null;
  /** Whether an earlier link has had a write since the last WAIT. */
  hasWrittenElsewhere = false;
  /** The number of the last WAIT or WAITAOF that has its reply. */
  lastWait = -1;
  /**
   * The incarnation that has acknowledged writes on an earlier link since the last WAIT; null if there were none, or the next master has
   * them.
   */
  doubtedIncarnation: ServerIncarnation | null = null;

  get isSubscribed(): boolean {
    const { subscribe, psubscribe, ssubscribe } = this.subscriptions;
    return subscribe.size + psubscribe.size + ssubscribe.size > 0;
  }

  /** Whether the replies to ordinary commands need no inspection. */
  get isPlain(): boolean {
    return (
      this.transaction === null &&
      this.replyMode === 'on' &&
      !this.isMonitor &&
      (this.protocol === 3 || !this.isSubscribed)
    );
  }

  endTransaction(): void {
    this.transaction?.free();
    this.transaction = null;
    this.isWatching = false;
  }

  /** Resets the state as RESET does, which keeps the name and version of the client's library. */
  reset(): void {
    this.endTransaction();
    this.login = null;
    this.protocol = 2;
    this.database = '0';
    this.name = '';
    this.settings.delete('no-evict');
    this.settings.delete('no-touch');
    for (const names of Object.values(this.subscriptions)) names.clear();
    this.isMonitor = false;
    this.replyMode = 'on';
  }
}
