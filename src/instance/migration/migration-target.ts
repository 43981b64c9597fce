/**
 * A server as the target of `vedette migrate`. The migration's record travels with the dataset, in the replication stream, the AOF
 * and snapshots. So after any failover or restart it describes exactly the data that the server has.
 */
import { encodeCommands } from '../../base/resp/command-writer.js';
import { FORWARDED_ERROR } from '../../base/resp/migration-route.js';
import type { Request } from '../../base/resp/request.js';
import type { Persistence } from '../../engine/persistence/persistence.js';
import { KEEPS_EXPIRED_FIELD, MIGRATION_FIELD } from '../../engine/persistence/snapshot/snapshot-frame.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { CommandSpec } from '../../engine/server/dispatch/command.js';
import { NO_DATABASE } from '../../engine/server/dispatch/propagation.js';
import { INFO_ORDER } from '../../engine/server/info.js';
import type { Server } from '../../engine/server/server.js';
import { MIGRATION_RECORD_PREFIX, recordCommand } from '../../replication/replconf-records.js';
import type { Replication } from '../../replication/replication.js';
import { applyBatch } from './write-batch.js';
import {
  cleared,
  isForwarding,
  isInheritedRecord,
  MIGRATION_COMMAND,
  parseRecord,
  refusesClients,
  type MigrationRecord,
} from './migration-record.js';
import { ClosedTargetGate } from './closed-target-gate.js';
import { IncompleteRestoreGate } from './incomplete-restore-gate.js';
import { RoutePublisher } from './route-publisher.js';
import { Sweep, SWEEP_ACTIONS } from './previous-import-keys.js';

const IMPORTING_ERROR =
  'MIGRATING This server is the target of a migration, and serves clients after its cutover.';
const ROLLED_BACK_ERROR = 'MIGRATING This server serves no clients, because its migration is rolled back.';
const BATCH_TOO_LARGE_ERROR = 'ERR the batch is larger than 2 GB';
const BATCH_INDEX = 4;
const MAX_BATCH_BYTES = 2 ** 31 - 1;

export class MigrationTarget {
  record: MigrationRecord = {};
  private readonly gate: ClosedTargetGate;
  private readonly restores: IncompleteRestoreGate;
  private readonly routes: RoutePublisher;
  private applier: Client | null = null;
  /**
   * The sweep over the keys that is in progress, with the arguments of its command. Any other change of the record or the data aborts it.
   */
  private sweeping: { readonly args: string; readonly sweep: Sweep } | null = null;
  /** The chunks that each client has sent so far of its next batch. */
  private readonly parts = new WeakMap<Client, { readonly chunks: Buffer[]; bytes: number }>();

  constructor(
    private readonly server: Server,
    private readonly replication: Replication,
    { snapshots }: Persistence,
  ) {
    this.gate = new ClosedTargetGate(server, () => this.refusalText);
    this.routes = new RoutePublisher(() => {
      if (server.persistenceStatus.loading !== null || !replication.group.isLeading) return null;
      return this.isOwner ? this.record : {};
    });
    this.restores = new IncompleteRestoreGate(server, (client, restores) =>
      this.apply(client, Buffer.alloc(0), { restores }),
    );
    server.commands.registerUnlisted(this.commandSpec());
    // Gate and route are checked again at each tick, because the dataset's id and the leadership come only after the data are loaded.
    server.cronTasks.push(() => (server.isMigrating ? this.updateGate() : this.routes.publish()));
    server.info.add(INFO_ORDER.migration, {
      name: 'migration',
      title: 'Migration',
      isDefault: true,
      inAll: true,
      isPresent: () => server.isMigrating,
      write: (info) => {
        const { phase = '', source = '', failure = '', operation } = this.record;
        const fields = {
          phase,
          source,
          failure,
          switching: phase === 'importing' ? operation !== undefined : phase !== 'rolled-back',
          forwarding: this.forwards,
          proxy_problem: this.routes.problem.replaceAll(/[^ -~]/g, '?'),
        };
        for (const [name, value] of Object.entries(fields)) info.field(`migration_${name}`, value);
      },
    });
    replication.portTable.install('migration', {
      onRecord: (request, isLive) => {
        this.change(parseRecord(request.text(2).slice(MIGRATION_RECORD_PREFIX.length)) ?? {});
        // The AOF of a replica needs the record, too.
        if (isLive) server.propagation.addRequest(NO_DATABASE, request);
      },
    });
    replication.datasetListeners.push((event) => {
      this.sweeping = null;
      this.adoptLoadedRecord();
      if (event === 'given-up') this.install({});
    });
    const hasRecord = (): boolean => Object.keys(this.record).length > 0;
    snapshots.auxFields.set(MIGRATION_FIELD, () => (hasRecord() ? JSON.stringify(this.record) : ''));
    snapshots.auxFields.set(KEEPS_EXPIRED_FIELD, () => (server.isMigrating ? '1' : ''));
    snapshots.baseCommands.push(() => (hasRecord() ? [migrationCommand(this.record)] : []));
  }

  adoptLoadedRecord(): void {
    const { loadedFields } = this.server.keyspace;
    const json = loadedFields.get(MIGRATION_FIELD);
    loadedFields.delete(MIGRATION_FIELD);
    if (json !== undefined) this.install(parseRecord(json) ?? {});
  }

  private get refusalText(): string {
    if (this.forwards) return FORWARDED_ERROR;
    return this.record.phase === 'importing' ? IMPORTING_ERROR : ROLLED_BACK_ERROR;
  }

  private get state(): MigrationRecord {
    const { restores } = this.record;
    const record = this.isInherited ? (restores === undefined ? {} : { restores }) : this.record;
    return { keys: String(this.server.keyspace.size), ...record };
  }

  private get forwards(): boolean {
    return this.isOwner && isForwarding(this.record);
  }

  /** A clone of the target must not forward its clients, because the source is in production. */
  private get isOwner(): boolean {
    const datasetId = this.replication.ports.administration?.datasetId ?? null;
    return datasetId === null || datasetId === this.record.owner;
  }

  private get isInherited(): boolean {
    const { config } = this.server;
    const { administration } = this.replication.ports;
    return isInheritedRecord(
      this.record,
      administration?.datasetId ?? null,
      config.values['cluster-enabled'],
    );
  }

  private commandSpec(): CommandSpec {
    const common = { since: '7.2.0', group: 'server' };
    return {
      name: MIGRATION_COMMAND,
      summary: 'A container for the commands of `vedette migrate`.',
      arity: -2,
      flags: [],
      subcommands: [
        this.restores.commandSpec(),
        this.gate.commandSpec(),
        ...this.routes.commandSpecs(),
        {
          name: 'state',
          summary: 'Returns the record of the migration.',
          arity: 2,
          flags: ['readonly', 'admin', 'noscript'],
          handler: ({ reply }) => reply.bulk(JSON.stringify(this.state)),
          ...common,
        },
        {
          name: 'update',
          syntax: 'expected changes [batch]',
          summary: 'Applies a batch of writes and changes the record, if the record has the expected fields.',
          arity: -BATCH_INDEX,
          flags: ['write', 'admin', 'noscript', 'no_multi', 'skip_slowlog'],
          handler: (client, request) => this.update(client, request),
          ...common,
        },
        {
          name: 'part',
          syntax: 'bytes',
          summary: 'Adds bytes to the beginning of the next batch, which is too large for one request.',
          arity: 3,
          flags: ['write', 'admin', 'noscript', 'no_multi', 'skip_slowlog'],
          handler: (client, request) => this.addPart(client, request),
          ...common,
        },
        {
          name: 'sweep',
          syntax: 'expected changes action',
          summary:
            'Renames or deletes some keys of a copy. After the last one it changes the record, and returns 1.',
          arity: 5,
          flags: ['write', 'admin', 'noscript', 'no_multi', 'skip_slowlog'],
          handler: (client, request) => this.sweep(client, request),
          ...common,
        },
      ],
      ...common,
    };
  }

  private update(client: Client, request: Request): void {
    const { chunks = [], bytes = 0 } = this.parts.get(client) ?? {};
    this.parts.delete(client);
    if (bytes > MAX_BATCH_BYTES) return client.reply.error(BATCH_TOO_LARGE_ERROR);
    if (request.count > BATCH_INDEX + 1) return client.reply.error('ERR syntax error');
    const changes = this.changesIn(client, request, { parts: String(chunks.length || '') });
    if (changes === null) return;
    if (request.count > BATCH_INDEX) chunks.push(argumentOf(request, BATCH_INDEX));
    if (this.apply(client, chunks.length === 1 ? chunks[0] : Buffer.concat(chunks), changes))
      client.reply.ok();
  }

  private addPart(client: Client, request: Request): void {
    const parts = this.parts.get(client) ?? { chunks: [], bytes: 0 };
    const chunk = argumentOf(request, 2);
    this.parts.set(client, parts);
    parts.bytes += chunk.length;
    if (parts.bytes > MAX_BATCH_BYTES) return client.reply.error(BATCH_TOO_LARGE_ERROR);
    parts.chunks.push(Buffer.from(chunk));
    client.reply.ok();
  }

  private sweep(client: Client, request: Request): void {
    const action = SWEEP_ACTIONS.find((name) => request.isWord(4, name));
    if (action === undefined) return client.reply.error('ERR syntax error');
    const changes = this.changesIn(client, request);
    if (changes === null) return;
    const { retained, phase } = this.record;
    if (retained === undefined || phase !== 'importing') return client.reply.error('ERR no copy is retained');
    const args = request.texts().join();
    const sweep =
      this.sweeping?.args === args ? this.sweeping.sweep : new Sweep(this.server.keyspace, action, retained);
    const batch = encodeCommands(sweep.next());
    if (!this.apply(client, batch, sweep.isComplete ? changes : {})) return;
    if (!sweep.isComplete) this.sweeping = { args, sweep };
    client.reply.integer(Number(sweep.isComplete));
  }

  /** Parses the changes of a request. Replies with an error and returns null unless the migration record has the expected fields. */
  private changesIn(
    { reply }: Client,
    request: Request,
    extraFields: MigrationRecord = {},
  ): MigrationRecord | null {
    const [expected, changes] = [parseRecord(request.text(2)), parseRecord(request.text(3))];
    const present = new Map(Object.entries({ ...this.state, ...extraFields }));
    if (expected === null || changes === null || 'keys' in changes) reply.error('ERR syntax error');
    else if (Object.entries(expected).some(([name, value]) => (present.get(name) ?? '') !== value))
      reply.error('CONFLICT The state of the migration has changed.');
    else return changes;
    return null;
  }

  /** Replies with an error and returns false if a write fails. */
  private apply(client: Client, batch: Buffer, changes: MigrationRecord): boolean {
    const { server } = this;
    let failure: string | null = 'a write was interrupted';
    try {
      this.applier ??= server.clients.createInternal('normal');
      failure = applyBatch(client, this.applier, batch);
    } finally {
      // A failed batch is partly applied, so no stream position describes the data any more.
      const extraFields = failure === null ? changes : { failure };
      const outcome = this.isInherited ? { ...cleared(this.record, /^/), ...extraFields } : extraFields;
      this.change(outcome);
      server.keyspace.dirty++;
      server.dispatcher.suppressPropagation();
      server.propagation.add(NO_DATABASE, migrationCommand(outcome));
    }
    if (failure !== null) client.reply.error(`UNAPPLIED ${failure}`);
    return failure === null;
  }

  private change(changes: MigrationRecord): void {
    this.adoptLoadedRecord();
    this.install(
      Object.fromEntries(Object.entries({ ...this.record, ...changes }).filter(([, value]) => value !== '')),
    );
  }

  private install(record: MigrationRecord): void {
    this.record = record;
    this.restores.install(record.restores ?? '');
    this.sweeping = null;
    this.updateGate();
  }

  private updateGate(): void {
    const { server } = this;
    const isClosed = refusesClients(this.record) && !this.isInherited;
    this.routes.publish();
    if (server.isMigrating === isClosed) return;
    server.isMigrating = isClosed;
    server.keyspace.expiryPaused = server.isMigrating || server.pause.isActive;
    if (isClosed) this.gate.close();
    else this.gate.open();
  }
}

function argumentOf(request: Request, index: number): Buffer {
  return request.buffer.subarray(request.startOf(index), request.endOf(index));
}

/**
 * The command that replicates a change of the record. It is a REPLCONF capability, because stock replicas and backups ignore unknown ones.
 */
function migrationCommand(changes: MigrationRecord): string[] {
  return recordCommand(MIGRATION_RECORD_PREFIX + JSON.stringify(changes));
}
