/** Carries out PSYNC and SYNC: makes a client a replica, by a partial or a full resynchronization. */
import type { Client } from '../../engine/server/clients/client.js';
import type { Server } from '../../engine/server/server.js';
import type { DiskBacklog } from '../disk-backlog/disk-backlog.js';
import type { FullSync } from './full-sync.js';
import type { History } from '../stream/history.js';
import { NO_REPLICATION_ID, type Offset } from '../ids-and-offsets.js';
import type { TranslatedReplicationStream } from '../stream/translated-replication-stream.js';
import type { FullResyncReason, PsyncRequest } from './psync-decision.js';
import { kindOf } from './replica-capabilities.js';
import { ReplconfOptions, ReplicaSession } from './replica-session.js';
import type { Replicas } from './replicas.js';

export interface SyncServiceContext {
  readonly server: Pick<Server, 'config' | 'log' | 'statistics' | 'steadyNowMs'>;
  readonly history: History;
  readonly translated: TranslatedReplicationStream;
  readonly replicas: Replicas;
  readonly fullSync: FullSync;
  readonly diskBacklog: DiskBacklog;
  readonly refusal: (options: ReplconfOptions) => string | null;
  /** A backlog was created, so writes must be appended to the stream from now on. */
  readonly onBacklogCreated: () => void;
  /** A replica is online, and the backlog may contain bytes for it. */
  readonly onOnline: () => void;
}

export class SyncService {
  private readonly replconfOptions = new WeakMap<Client, ReplconfOptions>();

  constructor(private readonly context: SyncServiceContext) {}

  replconfOptionsOf(client: Client): ReplconfOptions {
    const known = this.replconfOptions.get(client);
    if (known !== undefined) return known;
    const options = new ReplconfOptions();
    this.replconfOptions.set(client, options);
    return options;
  }

  /** Whether the client may synchronize now. If not, it gets an error, unless it is a replica already. */
  mayServe(client: Client): boolean {
    if (client.connection === null || this.context.replicas.of(client) !== undefined) return false;
    const options = this.replconfOptionsOf(client);
    const { filter, supportsEof } = options;
    let error = this.context.refusal(options);
    if (error === null && client.pendingOutputBytes > 0) {
      error = 'ERR SYNC and PSYNC are invalid with pending output';
    }
    if (error === null && (!filter.data || !filter.functions) && !supportsEof) {
      error = 'ERR Filtered replica requires EOF capability';
    }
    if (error !== null) client.reply.error(error);
    return error === null;
  }

  /** PSYNC: continues the stream if possible, or begins a full resynchronization. */
  handlePsync(client: Client, request: PsyncRequest): void {
    const { server, translated } = this.context;
    const history =
      translated.history?.identity.replid === request.replid ? translated.history : this.context.history;
    // A restarted replica has no backlog in memory yet.
    if (this.replconfOptionsOf(client).catchUpPosition !== null) history.keepBacklog();
    const decision = history.decide(request);
    if (decision.kind === 'continue') {
      const barrier = history.stream.barriers.after(
        kindOf(this.replconfOptionsOf(client)),
        decision.from - 1,
      );
      if (barrier === null) return this.continueStream(client, history, decision.from);
      server.log.notice(
        `Partial resynchronization not accepted: the replica cannot execute ${barrier.description}.`,
      );
    } else {
      this.logRefusal(client, request, decision.reason);
    }
    if (decision.kind === 'continue' || decision.reason !== 'requested') server.statistics.syncPartialError++;
    this.beginFullResync(client, false);
  }

  /** SYNC, or a PSYNC that cannot continue the stream: the client waits for a snapshot. */
  beginFullResync(client: Client, isLegacy: boolean): void {
    const { server, history, fullSync, onBacklogCreated } = this.context;
    const session = this.openSession(client, isLegacy);
    if (session === null) return;
    server.statistics.syncFull++;
    if (server.config.values['repl-disable-tcp-nodelay']) session.connection.setNoDelay(false);
    // A restarted replica stays in its master's history.
    if (session.options.catchUpPosition !== null) history.keepBacklog();
    if (history.stream.backlog === null) {
      history.beginBacklog();
      onBacklogCreated();
      server.log.notice(
        `Replication backlog created, my new replication IDs are '${history.identity.replid}' and ` +
          `'${NO_REPLICATION_ID}'`,
      );
    }
    fullSync.request(session);
  }

  private continueStream(client: Client, history: History, from: Offset): void {
    const { server, diskBacklog, onOnline } = this.context;
    const { backlog } = history.stream;
    const session = this.openSession(client, false);
    if (session === null || backlog === null) return;
    server.statistics.syncPartialOk++;
    const reply = session.options.supportsPsync2 ? `+CONTINUE ${history.identity.replid}` : '+CONTINUE';
    session.send(Buffer.from(`${reply}\r\n`, 'latin1'));
    const cursor = from < backlog.first ? diskBacklog.open(session, backlog, from - 1) : backlog.open(from);
    server.log.notice(
      `Partial resynchronization request from ${session.name} accepted. ` +
        `Sending ${backlog.offset + 1 - from} bytes of backlog starting from offset ${from}` +
        `${cursor.isOnDisk ? ', from the append-only log' : ''}.`,
    );
    session.history = history;
    // A replica that is far behind must not join the write quorum at an old record, because writes could then wait for it.
    session.resumedOffset = cursor.isOnDisk ? null : from - 1;
    session.goOnline(cursor, false, server.steadyNowMs);
    onOnline();
  }

  private openSession(client: Client, isLegacy: boolean): ReplicaSession | null {
    const { server, replicas } = this.context;
    const { connection } = client;
    if (connection === null) return null;
    const options = this.replconfOptionsOf(client);
    const session = new ReplicaSession(client, connection, options, isLegacy, server.steadyNowMs);
    server.log.notice(`Replica ${session.name} asks for synchronization`);
    if (server.config.isDurable && options.memberId === null && !options.isFollower) {
      server.log.warning(
        `Replica ${session.name} is not in durable mode, so it does not count toward the write quorum.`,
      );
    }
    replicas.add(session);
    this.context.history.forgetLoaded();
    return session;
  }

  private logRefusal(client: Client, request: PsyncRequest, reason: FullResyncReason): void {
    const { log } = this.context.server;
    const { replid, previous } = this.context.history.identity;
    const options = this.replconfOptionsOf(client);
    const port = options.listeningPort;
    const name = port === 0 ? `client id #${client.id}` : `${options.addressOn(client.connection)}:${port}`;
    switch (reason) {
      case 'requested':
        log.notice(`Full resync requested by replica ${name}`);
        return;
      case 'unknown-history':
        log.notice(
          'Partial resynchronization not accepted: Replication ID mismatch (Replica asked for ' +
            `'${request.replid}', my replication IDs are '${replid}' and ` +
            `'${previous?.replid ?? NO_REPLICATION_ID}')`,
        );
        return;
      case 'diverged':
        log.notice(
          'Partial resynchronization not accepted: Requested offset for second ID was ' +
            `${request.offset}, but I can reply up to ${this.context.history.sharedEnd(request.replid) ?? -1}`,
        );
        return;
      case 'out-of-backlog':
      case 'ahead':
        log.notice(
          `Unable to partial resync with replica ${name} for lack of backlog ` +
            `(Replica request was: ${request.offset}).`,
        );
        if (reason === 'ahead') {
          log.warning(
            `Warning: replica ${name} tried to PSYNC with an offset that is greater than the master ` +
              'replication offset.',
          );
        }
    }
  }
}
