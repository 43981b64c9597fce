/**
 * Maintains the same pub/sub message backlog on all servers of a durable group, while any proxy has subscribers.
 *
 * Each stored message is in the replication stream, in the execution unit of its command. Output waits for the replicas, so no subscriber
 * gets a message that the next master lacks. A group's PUBLISH is in the stream anyway. Keyspace events and a cluster's messages are added
 * as records that only fill the backlog, because a replica's own events differ from its master's, and a node gets messages over the cluster
 * bus.
 *
 * The record `message backlog <id> <former id> <position>` gives the replicas the master's position, and `message backlog` alone ends the
 * backlog.
 */
import type { Backlog } from '../../../replication/stream/backlog.js';
import { MESSAGE_BACKLOG_RECORD } from '../../../replication/replconf-records.js';
import type { Replication } from '../../../replication/replication.js';
import { CommandWriter } from '../../../base/resp/command-writer.js';
import { isEventChannel, keyOfEvent } from '../../../base/resp/keyspace-event-channels.js';
import { payloadText, type Payload } from '../../../base/resp/pubsub-payload.js';
import type { Request } from '../../../base/resp/request.js';
import { BeforeRepliesRank } from '../../../engine/server/pre-reply-hooks.js';
import type { Client } from '../../../engine/server/clients/client.js';
import { HELLO_CHANNEL } from '../../../engine/server/hello-channel.js';
import type { RetainedMessages } from '../../../engine/server/retained-pubsub-messages.js';
import type { Server } from '../../../engine/server/server.js';
import { writeRecord } from '../session-records.js';
import { ProxySubscribers, notifyRank } from './proxy-subscribers.js';
import { MessageBacklog, messageRecordHead } from './message-backlog.js';

/** A backlog id begins with this many characters of its master's replication id, and ends with random ones. */
const REPLID_CHARACTERS = 12;

export class MessageBacklogController implements RetainedMessages {
  isOn = false;
  rank = '';
  readonly listeners: ProxySubscribers;
  private current: MessageBacklog | null = null;
  /** The replication id under which this master started its part of the backlog. */
  private replid = '';
  /** The backlog id that the replicas have, if this master continues that backlog. */
  private formerId = '-';
  /** The replicas that have been sent the state of the backlog. */
  private notifiedReplicas: Replication['replicas']['list'] | null = null;
  /**
   * The replication backlog through which the messages have arrived. A full resynchronization replaces it, and leaves a gap in the
   * messages.
   */
  private stream: Backlog | null = null;
  private onlineReplicas = 0;
  private neededAtMs = 0;
  private readonly writer: CommandWriter;

  constructor(
    private readonly server: Server,
    private readonly replication: Replication,
  ) {
    this.listeners = new ProxySubscribers(server);
    this.writer = new CommandWriter(undefined, server.buffers);
    server.cronTasks.push(() => this.tick());
    server.beforeReplies.add(BeforeRepliesRank.KeptMessages, () => this.endTurn());
    server.config.follow(['message-backlog-size'], () => this.current?.resize(this.sizeBytes));
    replication.datasetListeners.push(() => {
      if (replication.history.stream.backlog !== this.stream) this.replace(null);
    });
  }

  get memoryBytes(): number {
    return this.current?.memoryBytes ?? 0;
  }

  retainPublished(client: Client, request: Request, isSharded: boolean): boolean {
    const { propagation, role, buffers } = this.server;
    const cluster = this.server.ports.cluster?.messaging ?? null;
    // Sentinels' hello messages are not stored, because sentinels also publish during a switchover, when the replication stream must not
    // grow.
    if (request.is(1, HELLO_CHANNEL) || (role === 'replica' && client.kind !== 'master')) return false;
    if (role === 'master') {
      if (cluster !== null || propagation.audience === 'log' || propagation.audience === 'nobody')
        return this.record(isSharded, request.text(1), request.payload(2, buffers.minSharedBytes));
      this.announce();
    }
    this.current?.append(request.buffer, request.start, request.end);
    return true;
  }

  retainEvent(channel: string, text: string): boolean {
    return this.server.role === 'master' && this.record(false, channel, text);
  }

  beforeChange(client: Client): void {
    if (this.mayKeep && this.current === null) this.begin(null);
    const cluster = this.server.ports.cluster?.messaging ?? null;
    const isNew = !this.listeners.has(client);
    this.listeners.add(client, this.backlogAsMaster());
    if (cluster !== null && isNew) notifyRank(client, cluster.rankOf(null));
  }

  /** SESSION REPLAY. Returns the reason if messages may be missing. */
  replay(client: Client, position: string, deliveredCount: number): string | null {
    return this.listeners.replay(client, this.backlogAsMaster(), position, deliveredCount);
  }

  /** A new master keeps storing messages until the subscribers of the former master have had time to reconnect. */
  roleChanged(): void {
    this.neededAtMs = this.server.steadyNowMs;
    this.listeners.closeAll();
  }

  private get sizeBytes(): number {
    return this.server.config.values['message-backlog-size'];
  }

  private get mayKeep(): boolean {
    return this.server.role === 'master' && this.replication.group.isEnabled;
  }

  private replace(backlog: MessageBacklog | null): void {
    this.current = backlog;
    this.isOn = backlog !== null;
  }

  /** The backlog of this master; null on a replica. After a promotion the backlog gets a new id. */
  private backlogAsMaster(): MessageBacklog | null {
    const { current } = this;
    if (current === null || this.server.role !== 'master') return null;
    const { replid, previous } = this.replication.history.identity;
    if (replid === this.replid) return current;
    // A stock master may have been in between, and has recorded no events.
    const isComplete =
      previous !== null && current.id.startsWith(previous.replid.slice(0, REPLID_CHARACTERS));
    this.begin(isComplete ? current : null);
    return this.current;
  }

  private begin(former: MessageBacklog | null): void {
    const { server } = this;
    this.replid = this.replication.history.identity.replid;
    const id = this.replid.slice(0, REPLID_CHARACTERS) + server.platform.random.hex(8);
    this.formerId = former?.id ?? '-';
    former?.continueUnder(id);
    this.replace(former ?? new MessageBacklog(id, 0, this.sizeBytes));
    this.notifiedReplicas = null;
    this.neededAtMs = server.steadyNowMs;
  }

  private record(isSharded: boolean, channel: string, payload: Payload): boolean {
    this.announce();
    this.rank = this.rankOf(isSharded, channel, payload);
    if (channel.length + payload.length <= this.sizeBytes) {
      this.propagate(messageRecordHead(isSharded, this.rank, channel), payload, this.current);
    } else {
      // Starts a new backlog, because no earlier position can be replayed across a message that is too large to store.
      this.begin(null);
      this.announce();
    }
    return true;
  }

  private rankOf(isSharded: boolean, channel: string, payload: Payload): string {
    const cluster = this.server.ports.cluster?.messaging ?? null;
    if (cluster === null) return '';
    if (!isSharded && !isEventChannel(channel)) return '';
    const key = isSharded ? channel : keyOfEvent(channel, payloadText(payload));
    return key === null ? '' : cluster.rankOf(key);
  }

  /** Sends the state of the backlog to the replicas if it is new, or if one of them may have just started. Returns whether it has. */
  private announce(): boolean {
    const backlog = this.backlogAsMaster();
    const { list } = this.replication.replicas;
    if (backlog === null || list === this.notifiedReplicas) return false;
    this.notifiedReplicas = list;
    this.stream = this.replication.history.stream.backlog;
    this.propagate(`${MESSAGE_BACKLOG_RECORD} ${backlog.id} ${this.formerId} ${backlog.end}`);
    return true;
  }

  /** @param backlog if given, the record is appended to it too */
  private propagate(head: string, rest: Payload = '', backlog: MessageBacklog | null = null): void {
    const { buffer, length } = writeRecord(this.writer, head, rest);
    this.server.propagation.addForReplicas(buffer, length);
    backlog?.append(buffer, 0, length);
    this.writer.clear();
    this.server.scheduleTurnEnd();
  }

  apply(request: Request): void {
    const { current } = this;
    if (!request.startsWith(2, MESSAGE_BACKLOG_RECORD))
      return current?.append(request.buffer, request.start, request.end);
    const [, , id, formerId, positionText] = request.text(2).split(' ');
    const position = Number(positionText);
    this.stream = this.replication.history.stream.backlog;
    if (!Number.isSafeInteger(position) || position < 0) this.replace(null);
    else if (current?.end === position && current.id === formerId) current.continueUnder(id);
    else if (current?.end !== position || current.id !== id)
      this.replace(new MessageBacklog(id, position, this.sizeBytes));
  }

  private endTurn(): void {
    if (!this.isOn) return;
    const { dispatcher, pause, propagation } = this.server;
    if (dispatcher.isExecuting) return this.listeners.holdUntilUnitEnds();
    // Counts only online replicas that do not read from disk, because a full resynchronization's stream begins only with its snapshot, and
    // the stream from the disk has no messages.
    let onlineReplicas = 0;
    for (const { isOnline, readsDisk } of this.replication.replicas.list)
      if (isOnline && !readsDisk) onlineReplicas++;
    if (onlineReplicas > this.onlineReplicas) this.notifiedReplicas = null;
    this.onlineReplicas = onlineReplicas;
    if (pause.isActive || !this.announce()) return;
    propagation.endUnit(true);
    // Sends the subscribers a new position, because a new replica has no earlier messages.
    this.listeners.notifyAllPositions(this.current);
  }

  private tick(): void {
    const { server, listeners } = this;
    // Nothing is propagated during a pause, because a replica may be taking over, and must reach the end of the replication stream.
    if ((!this.isOn && listeners.isEmpty) || server.role !== 'master' || server.pause.isActive) return;
    if (!listeners.isEmpty) this.neededAtMs = server.steadyNowMs;
    const isNeeded =
      this.mayKeep && server.steadyNowMs - this.neededAtMs < server.config.values['session-timeout'] * 1000;
    if (isNeeded && !this.isOn) this.begin(null);
    if (!isNeeded && this.isOn) {
      this.replace(null);
      this.propagate(MESSAGE_BACKLOG_RECORD);
    }
    listeners.tick(this.backlogAsMaster());
  }
}
