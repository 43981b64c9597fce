/**
 * MIGRATE: moves keys to other servers. Redis serves no other client meanwhile; this server does. The client that sent
 * MIGRATE is blocked until the end, and writers of a key wait while the key is in transit.
 *
 * Owns the running transfers and the cached connections. MIGRATE is refused inside MULTI and in scripts, because a command
 * cannot block there.
 */
import { DumpEncoder, type DumpOptions } from '../persistence/rdb/dump-payload.js';
import { configuredBackLengths } from '../persistence/snapshot/rdb-version-choice.js';
import { BytesSet } from '../../base/resp/bytes-map.js';
import type { Client } from '../server/clients/client.js';
import type { Server } from '../server/server.js';
import { migrateCommand } from './migrate-command.js';
import { LinkCache } from './link-cache.js';
import { credentialsOf } from './peer-credentials.js';
import {
  DEFAULT_TIMEOUT_MS,
  parseRequest,
  secretPositions,
  type MigrateRequest,
} from './migrate-arguments.js';
import { RestoreCommandEncoder } from './restore-command-encoder.js';
import type { MigrationContext } from './key-sender.js';
import { KeyTransfer, SHUTTING_DOWN } from './key-transfer.js';

const CANNOT_WAIT = 'ERR MIGRATE waits for the target, which is not possible here';
const ROLE_CHANGED =
  'UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)';

export class Migration {
  private readonly transfers = new Set<KeyTransfer>();
  private readonly links: LinkCache;
  private readonly context: MigrationContext;
  private removal: KeyTransfer | null = null;

  constructor(server: Server) {
    const { platform, config } = server;
    this.links = new LinkCache(server.tls.clusterNetwork, () => platform.clock.monotonicMs());
    const dumpOptions = (): DumpOptions => ({
      compression: config.values.rdbcompression,
      backLengths: configuredBackLengths(config),
    });
    let dumps: DumpEncoder;
    config.follow(
      ['rdbcompression', 'rdb-dialect', 'rdb-back-lengths'],
      () => (dumps = new DumpEncoder(dumpOptions())),
    );
    this.context = {
      server,
      links: this.links,
      dumpOptions,
      get dumps() {
        return dumps;
      },
      messages: new RestoreCommandEncoder(server.mode === 'cluster' ? 'RESTORE-ASKING' : 'RESTORE'),
    };
    server.commands.register([migrateCommand((client, request) => this.migrate(client, request.texts()))]);
    server.portTable.install('keyTransfer', { cachedLinks: () => this.links.size });
    server.cronTasks.push(
      () => this.links.closeIdle(),
      () => this.removeCopies(),
    );
    server.pause.onRelease(() => {
      for (const transfer of this.transfers) transfer.pauseChanged();
      this.removal?.pauseChanged();
    });
    server.shutdown.addParticipant({
      isReady: () => this.transfers.size === 0,
      waitingStarted: () => {
        for (const transfer of this.transfers) transfer.stop();
      },
      finish: (_options, done) => {
        this.close();
        done(true);
      },
    });
  }

  get runningCount(): number {
    return this.transfers.size;
  }

  /** Running transfers end, because they belong to the server's former role. */
  roleChanged(): void {
    for (const transfer of this.transfers) transfer.abort(ROLE_CHANGED);
    this.removal?.abort(ROLE_CHANGED);
  }

  /** Unacknowledged keys stay on this server. */
  close(): void {
    for (const transfer of this.transfers) transfer.abort(SHUTTING_DOWN);
    this.removal?.abort(SHUTTING_DOWN);
    this.links.closeAll();
  }

  /** Deletes the copies that failed transfers may have left at their targets, one slot at a time. */
  private removeCopies(): void {
    const { server } = this.context;
    const removal = this.removal === null ? (server.ports.cluster?.targetCopies.nextRemoval() ?? null) : null;
    if (removal === null) return;
    const { host, port, keys } = removal;
    const request: MigrateRequest = {
      host,
      port,
      keys,
      databaseIndex: 0,
      timeoutMs: DEFAULT_TIMEOUT_MS,
      copies: false,
      removesCopies: true,
      replaces: true,
      credentials: credentialsOf(server),
      secretPositions: [],
    };
    const [database] = server.keyspace.databases;
    this.removal = new KeyTransfer(this.context, request, keys, database, null, (errorText, wasReached) => {
      this.removal = null;
      if (errorText === null) removal.onRemoved();
      else removal.onFailed(errorText, wasReached);
    });
    this.removal.begin();
  }

  private migrate(client: Client, args: readonly string[]): void {
    const { server, reply, database } = client;
    const request = parseRequest(args);
    if (typeof request === 'string') {
      for (const position of secretPositions(args)) client.hideArgument(position);
      return reply.error(request);
    }
    for (const position of request.secretPositions) client.hideArgument(position);
    if (!server.blocking.mayBlock(client)) return reply.error(CANNOT_WAIT);
    const keys = [...new BytesSet(request.keys)];
    const copies = request.copies ? null : (server.ports.cluster?.targetCopies ?? null);
    // The search stops at the first existing key. The transfer looks up the others when it sends them.
    const first = keys.findIndex(
      (key) => database.named(key).forInspection().exists || copies?.isPinned(key) === true,
    );
    if (first === -1) {
      reply.simple('NOKEY');
      return;
    }
    const transfer = new KeyTransfer(this.context, request, keys.slice(first), database, client, () => {
      this.transfers.delete(transfer);
      server.shutdown.recheck();
    });
    this.transfers.add(transfer);
    server.blocking.block(client, 0, null, () => transfer.forgetClient());
    transfer.begin();
  }
}
