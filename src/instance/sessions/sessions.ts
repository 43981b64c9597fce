/**
 * Sessions: the server's half of the guarantee that a proxy executes each command exactly once. This class composes the components of this
 * directory, and registers them with the server.
 *
 * When a proxy's connection breaks, the proxy cannot know which commands in flight have run. Resending a write could apply it twice, and
 * the master that knew may be dead. So the answer has to be replicated with the data.
 *
 * The invariant is that a server's state of a session may be forgotten, but is never older than its dataset. A forgotten session only makes
 * the proxy report an unknown outcome.
 *
 * 1. The proxy opens a session on one connection to one master, and keeps each command until its reply arrives (proxy/links/). Both ends
 *    number the commands in order.
 * 2. The master stores each reply until the proxy confirms it (session-recorder.ts, reply-log.ts).
 * 3. Each execution unit with a write ends with a *mark*: a record of the session's last command number and its replies, inside the same
 *    MULTI and EXEC (session-records.ts). Marks travel in the replication stream, the AOF and snapshots, so every server that has a write also has
 *    its mark.
 * 4. After a broken connection the proxy sends SESSION RESUME to the current master. That closes the old connection, so that no late
 *    command can run, and returns the last executed number and the stored replies.
 * 5. The proxy resends the later commands in a new session, so two histories never give different commands the same number.
 */
import { recordCommand } from '../../replication/replconf-records.js';
import { NO_BYTES } from '../../base/resp/buffer-operations.js';
import type { Persistence } from '../../engine/persistence/persistence.js';
import { SESSIONS_FIELD } from '../../engine/persistence/snapshot/snapshot-frame.js';
import type { Replication } from '../../replication/replication.js';
import type { Client } from '../../engine/server/clients/client.js';
import { NO_DATABASE } from '../../engine/server/dispatch/propagation.js';
import { INFO_ORDER, type InfoSection } from '../../engine/server/info.js';
import type { Server } from '../../engine/server/server.js';
import { MessageBacklogController } from './messages/backlog-controller.js';
import { SharedExecutionUnit } from './shared-execution-unit.js';
import { SessionRecorder, type RecorderOwner } from './session-recorder.js';
import {
  endedRecord,
  joinRecords,
  parseRecord,
  propagateRecord,
  readRecord,
  splitRecords,
  StateEncoder,
  withEntries,
  type SessionRecord,
} from './session-records.js';
import { ReplyValueReferences } from './reply-value-references.js';
import { ReplyTagger } from './reply-tagger.js';
import { SessionTable } from './session-table.js';
import type { Session } from './session.js';
import { applySharedMark, isSharedMark, SharedMarkWriter } from './shared-session-mark.js';
import { DemotedNodeSession } from './demoted-node-session.js';
import { handleOf, hasDivergedBefore, ID_LENGTH, type SessionToken } from './session-token.js';

export interface SessionOutcome {
  /** Commands with greater numbers have not run, and never will. */
  readonly last: number;
  readonly writes: number;
  /** The replies after the received ones, as far as they were kept. An empty one stands for a missing one. */
  readonly replies: readonly Buffer[];
}

export class Sessions implements RecorderOwner {
  readonly table: SessionTable;
  readonly references: ReplyValueReferences;
  readonly unit: SharedExecutionUnit;
  readonly messages: MessageBacklogController;
  /** The connections that have named the supported version of sessions. */
  readonly versionedClients = new WeakSet<Client>();
  /** The sessions for which the replicas store many bytes of replies. */
  private readonly largeRecorders = new Set<SessionRecorder>();
  private readonly recorders = new Map<Client, SessionRecorder>();
  /** Sessions that this master has dropped, and that its replicas still have: their ids by their handles. */
  private readonly ended = new Map<number, string>();
  /** Whether a snapshot is being loaded, or its sessions have not been adopted yet. */
  private awaitsSnapshot = true;
  private masterSinceMs = 0;
  private readonly counts = { opened: 0, resumed: 0, unknown: 0, expired: 0, evicted: 0 };

  constructor(
    readonly server: Server,
    private readonly replication: Replication,
    { snapshots }: Persistence,
  ) {
    this.table = new SessionTable(server.config.values);
    this.references = new ReplyValueReferences(server);
    this.unit = new SharedExecutionUnit(
      server.propagation,
      new SharedMarkWriter(server.knobs.sessionSharedMarkBytes),
    );
    this.messages = new MessageBacklogController(server, replication);
    server.portTable.install('sessions', { unit: this.unit, messages: this.messages });
    server.info.add(INFO_ORDER.sessions, this.infoSection());
    server.cronTasks.push(() => this.tick());
    server.clientCloseListeners.push((client) => this.detach(client));
    replication.portTable.install('sessions', {
      onRecord: (request, isLive) => {
        this.adoptLoadedSessions();
        this.read(request.buffer, request.startOf(2), request.endOf(2));
        // The AOF of a replica needs the session record too.
        if (isLive) server.propagation.addRequest(NO_DATABASE, request);
      },
      onMessageRecord: (request) => this.messages.apply(request),
    });
    replication.datasetListeners.push((event) =>
      event === 'given-up' ? this.discard() : this.adoptLoadedSessions(),
    );
    snapshots.auxFields.set(SESSIONS_FIELD, () => joinRecords(this.records()));
    snapshots.baseCommands.push(() => this.records().map(recordCommand));
  }

  onEnded(session: Session): void {
    this.end(session);
  }

  onLargeMark(recorder: SessionRecorder): void {
    this.largeRecorders.add(recorder);
  }

  /** Returns null if `session-max-memory` leaves no room. */
  open(client: Client): SessionToken | null {
    const { server, table } = this;
    const { identity, offset } = this.replication.history;
    this.adoptLoadedSessions();
    this.evict();
    if (table.isFull) return null;
    const session = table.add(this.newId(), client.user.name);
    const recorder = new SessionRecorder(client, session, this, new ReplyTagger(client));
    session.client = client;
    client.session = recorder;
    this.recorders.set(client, recorder);
    this.counts.opened++;
    propagateRecord(server.propagation, new StateEncoder(session).fullState());
    return { id: session.id, replid: identity.replid, offset };
  }

  /** Closes a session's connection, and returns the outcome of its commands; null if that is unknown. */
  resume(client: Client, token: SessionToken, received: number): SessionOutcome | null {
    const session = this.findForUser(client, token);
    if (session === undefined && !hasDivergedBefore(this.replication.history.identity, token)) {
      this.counts.unknown++;
      return null;
    }
    this.counts.resumed++;
    if (session === undefined) return { last: 0, writes: 0, replies: [] };
    // Commands that are still on their way on the old connection must never run.
    session.client?.close();
    const { replies, writes } = session;
    const kept = replies.repliesFrom(received + 1);
    return { last: replies.last, writes, replies: kept.map((reply) => reply ?? NO_BYTES) };
  }

  forget(client: Client, token: SessionToken): void {
    const session = this.findForUser(client, token);
    if (session?.client === null) this.end(session);
  }

  /**
   * Closes the session connections of a former master, because its replication stream can no longer carry marks. Their proxies resume at
   * the new master.
   */
  roleChanged(): void {
    this.masterSinceMs = this.server.steadyNowMs;
    this.messages.roleChanged();
    for (const client of [...this.recorders.keys()]) {
      if (client.isReplying) client.closeAfterReply = true;
      else if (client.fence !== null && client.heldBytes === 0) this.refuseFurtherCommands(client);
      else client.close();
    }
  }

  private refuseFurtherCommands(client: Client): void {
    this.detach(client);
    client.session = new DemotedNodeSession(client);
  }

  /** The id gets an unused handle. Handles of sessions that have just ended are avoided too, because the replicas still have them. */
  private newId(): string {
    const id = this.server.platform.random.hex(ID_LENGTH);
    const handle = handleOf(id);
    const isTaken = this.table.findByHandle(handle) !== undefined || this.ended.has(handle);
    return isTaken ? this.newId() : id;
  }

  private findForUser({ user }: Client, { id }: SessionToken): Session | undefined {
    this.adoptLoadedSessions();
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
      session.client = null;
    }
    this.table.remove(session);
    if (this.server.role === 'master') this.ended.set(session.handle, session.id);
  }

  private tick(): void {
    const { server } = this;
    if (server.persistenceStatus.loading !== null) return;
    this.adoptLoadedSessions();
    this.table.trim();
    this.evict();
    if (server.role === 'master') this.expire();
    // Nothing is propagated during a pause, because a replica may be taking over, and must reach the end of the replication stream.
    if (server.role !== 'master' || server.pause.isActive) return;
    const records = this.confirmedStates();
    if (this.ended.size > 0) records.push(endedRecord([...this.ended.values()]));
    this.ended.clear();
    if (records.length === 0) return;
    for (const record of records) propagateRecord(server.propagation, record);
    server.dispatcher.endUnit(true);
  }

  /** The state records that let replicas drop large replies which a proxy has confirmed. */
  private confirmedStates(): string[] {
    const states: string[] = [];
    for (const recorder of this.largeRecorders) {
      const { session } = recorder;
      if (session.client !== null && session.replies.sizeBytes > 0) continue;
      this.largeRecorders.delete(recorder);
      if (session.client !== null) states.push(new StateEncoder(session).fullState());
    }
    return states;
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
    this.adoptLoadedSessions();
    return Array.from(this.table.all(), (session) => {
      const recorder = session.client === null ? undefined : this.recorders.get(session.client);
      return recorder?.stateForSnapshot() ?? new StateEncoder(session).fullState();
    });
  }

  private read(bytes: Buffer, start: number, end: number): void {
    if (!isSharedMark(bytes, start, end)) this.apply(this.expanded(readRecord(bytes, start, end)));
    else if (!applySharedMark(this.table, bytes, start, end)) this.apply(null);
  }

  /** Resolves the references in a record. The dataset must be in the same state as when the record was made. */
  private expanded(record: SessionRecord | null): SessionRecord | null {
    if (record?.kind !== 'state' || !record.hasPlaceholders) return record;
    return parseRecord(withEntries(record, (entries) => this.references.expand(entries)));
  }

  private apply(record: SessionRecord | null): void {
    const { table } = this;
    if (record === null) {
      // An unreadable record may be the mark of a write, so any session could now be older than the dataset.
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

  private adoptLoadedSessions(): void {
    const { loadedFields } = this.server.keyspace;
    if (!this.awaitsSnapshot) return;
    this.awaitsSnapshot = false;
    for (const record of splitRecords(loadedFields.get(SESSIONS_FIELD) ?? ''))
      this.apply(parseRecord(record));
    loadedFields.delete(SESSIONS_FIELD);
  }

  /** Drops all sessions, because the dataset is about to be replaced. */
  private discard(): void {
    // A client of the former master may still be reading its last reply.
    for (const client of [...this.recorders.keys()]) client.close();
    this.dropDetached();
    this.ended.clear();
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
        info.field('message_backlog_memory', this.messages.memoryBytes);
        info.field('shared_links', this.server.proxyLinks.count);
        info.field('shared_link_clients', this.server.proxyLinks.clientCount);
      },
    };
  }
}
