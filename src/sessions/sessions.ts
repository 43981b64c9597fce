/**
 * The sessions of a data server: composes the parts of this folder and registers them with the server.
 *
 * A session runs on one connection to one master. Every server that has its writes knows its state. When the connection has
 * broken, the proxy asks the present master for that state, and continues in a new session.
 */
import type { Persistence } from '../persistence/persistence.js';
import { SESSIONS_FIELD } from '../persistence/snapshot/snapshot-frame.js';
import type { Replication } from '../replication/replication.js';
import type { Client } from '../server/clients/client.js';
import { INFO_ORDER, type InfoSection } from '../server/info.js';
import type { Server } from '../server/server.js';
import { Recorder } from './recorder.js';
import {
  endedRecord,
  joinRecords,
  parseRecord,
  propagateRecord,
  recordCommand,
  splitRecords,
  StateEncoder,
} from './records.js';
import { sessionCommand } from './session-command.js';
import { SessionTable } from './session-table.js';
import type { Session } from './session.js';
import { hasPartedBefore, ID_LENGTH, type Token } from './token.js';

/** What has become of a session's commands. */
export interface Outcome {
  /** Commands with greater numbers have not run, and never will. */
  readonly last: number;
  readonly writes: number;
  /** The replies after the received ones, as far as they were kept. */
  readonly replies: readonly Buffer[];
}

export class Sessions {
  private readonly table: SessionTable;
  private readonly recorders = new Map<Client, Recorder>();
  /** Sessions that this master has dropped, and that its replicas still have. */
  private endedIds: string[] = [];
  /** A snapshot is being loaded, or its sessions have not been taken. */
  private awaitsSnapshot = true;
  private masterSinceMs = 0;
  private readonly counts = { opened: 0, resumed: 0, unknown: 0, expired: 0, evicted: 0 };

  constructor(
    private readonly server: Server,
    private readonly replication: Replication,
    { snapshots }: Persistence,
  ) {
    this.table = new SessionTable(server.config.values);
    server.commands.registerUnlisted(sessionCommand(this));
    server.info.add(INFO_ORDER.sessions, this.infoSection());
    server.cronTasks.push(() => this.tick());
    server.clientCloseListeners.push((client) => this.detach(client));
    replication.onSessionRecord = (record, isLive) => {
      this.takeLoaded();
      this.apply(record);
      // The log of a replica needs the record, too.
      if (isLive) propagateRecord(server.propagation, record);
    };
    replication.datasetListeners.push((event) =>
      event === 'synchronised' ? this.takeLoaded() : this.discard(),
    );
    snapshots.ownFields.set(SESSIONS_FIELD, () => joinRecords(this.records()));
    snapshots.baseCommands = () => this.records().map(recordCommand);
  }

  /** Returns null if the limit of memory leaves no room. */
  open(client: Client): Token | null {
    const { server, table } = this;
    const { identity, offset } = this.replication.history;
    this.takeLoaded();
    this.evict();
    if (table.isFull) return null;
    const session = table.add(server.platform.random.hex(ID_LENGTH), client.user.name);
    const recorder = new Recorder(client, session, table, () => this.end(session));
    session.client = client;
    client.session = recorder;
    this.recorders.set(client, recorder);
    this.counts.opened++;
    propagateRecord(server.propagation, new StateEncoder(session).whole());
    return { id: session.id, replid: identity.replid, offset };
  }

  /** Returns null if the outcome is not known. */
  resume(client: Client, token: Token, received: number): Outcome | null {
    const session = this.findOwn(client, token);
    if (session === undefined && !hasPartedBefore(this.replication.history.identity, token)) {
      this.counts.unknown++;
      return null;
    }
    this.counts.resumed++;
    if (session === undefined) return { last: 0, writes: 0, replies: [] };
    // Commands that are still on their way on the old connection must never run.
    session.client?.close();
    const { replies, writes } = session;
    return { last: replies.last, writes, replies: replies.repliesFrom(received + 1) };
  }

  forget(client: Client, token: Token): void {
    const session = this.findOwn(client, token);
    if (session?.client === null) this.end(session);
  }

  /** The connections of a former master are closed, because its stream can carry no marks. Their proxies resume elsewhere. */
  roleChanged(): void {
    this.masterSinceMs = this.server.steadyNowMs;
    for (const client of [...this.recorders.keys()]) {
      if (client.isReplying) client.closeAfterReply = true;
      else client.close();
    }
  }

  private findOwn({ user }: Client, { id }: Token): Session | undefined {
    this.takeLoaded();
    const session = this.table.find(id);
    return session?.userName === user.name ? session : undefined;
  }

  /** The client keeps its recorder, because it may have been closed in the middle of a command. */
  private detach(client: Client): void {
    const recorder = this.recorders.get(client);
    if (recorder === undefined) return;
    this.recorders.delete(client);
    this.table.detach(recorder.session, this.server.steadyNowMs);
  }

  private end(session: Session): void {
    const { client } = session;
    if (client !== null) {
      this.recorders.delete(client);
      client.session = null;
    }
    this.table.remove(session);
    if (this.server.role === 'master') this.endedIds.push(session.id);
  }

  private tick(): void {
    const { server } = this;
    if (server.persistenceStatus.loading !== null) return;
    this.takeLoaded();
    this.evict();
    if (server.role === 'master') this.expire();
    // During a pause a replica may be taking over, and must reach the end of the stream.
    if (this.endedIds.length === 0 || server.role !== 'master' || server.pause.isActive) return;
    propagateRecord(server.propagation, endedRecord(this.endedIds));
    this.endedIds = [];
    server.dispatcher.endUnit(true);
  }

  private expire(): void {
    const { server, table } = this;
    const limitMs = server.steadyNowMs - server.config.values['session-timeout'] * 1000;
    if (this.masterSinceMs > limitMs) return;
    for (let oldest; (oldest = table.oldestDetached) !== undefined && oldest.detachedAtMs <= limitMs;) {
      this.end(oldest);
      this.counts.expired++;
    }
  }

  private evict(): void {
    const { table } = this;
    for (let oldest; table.isFull && (oldest = table.oldestDetached) !== undefined;) {
      this.end(oldest);
      this.counts.evicted++;
    }
  }

  private records(): string[] {
    this.takeLoaded();
    for (const recorder of this.recorders.values()) recorder.beforeSnapshot();
    return Array.from(this.table.all(), (session) => new StateEncoder(session).whole());
  }

  private apply(text: string): void {
    const { table } = this;
    const record = parseRecord(text);
    if (record === null) {
      // The record may be the mark of a write, so no session is known to be complete.
      if (table.detachedCount > 0)
        this.server.log.warning('Dropping the sessions of proxies: a record is not readable.');
      this.dropDetached();
    } else if (record.kind === 'state') {
      table.apply(record, this.server.steadyNowMs);
    } else {
      for (const session of record.ids.map((id) => table.find(id)))
        if (session?.client === null) table.remove(session);
    }
  }

  /** Takes the sessions of the snapshot that was loaded last. */
  private takeLoaded(): void {
    const { loadedFields } = this.server.keyspace;
    if (!this.awaitsSnapshot) return;
    this.awaitsSnapshot = false;
    for (const record of splitRecords(loadedFields.get(SESSIONS_FIELD) ?? '')) this.apply(record);
    loadedFields.delete(SESSIONS_FIELD);
  }

  /** The dataset is about to be replaced. */
  private discard(): void {
    this.dropDetached();
    this.endedIds = [];
    this.server.keyspace.loadedFields.delete(SESSIONS_FIELD);
    this.awaitsSnapshot = true;
  }

  private dropDetached(): void {
    const { table } = this;
    for (let oldest; (oldest = table.oldestDetached) !== undefined;) table.remove(oldest);
  }

  private infoSection(): InfoSection {
    const { table, counts } = this;
    return {
      name: 'sessions',
      title: 'Sessions',
      isDefault: false,
      inAll: false,
      write: (info) => {
        info.field('sessions', table.size);
        info.field('sessions_connected', table.size - table.detachedCount);
        info.field('sessions_memory', table.usedBytes);
        for (const [name, count] of Object.entries(counts)) info.field(`sessions_${name}`, count);
        info.field('sessions_dropped_replies', table.droppedReplies);
      },
    };
  }
}
