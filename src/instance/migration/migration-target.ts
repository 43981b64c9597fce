/**
 * A server as the target of `vedette migrate`. The migration's record travels with the dataset, in the replication stream, the AOF
 * and snapshots. So after any failover or restart it describes exactly the data that the server has.
 */
import type { Request } from '../../base/resp/request.js';
import type { Persistence } from '../../engine/persistence/persistence.js';
import { KEEPS_EXPIRED_FIELD, MIGRATION_FIELD } from '../../engine/persistence/snapshot/snapshot-frame.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command, CommandSpec } from '../../engine/server/dispatch/command.js';
import { GateRank, type Gate } from '../../engine/server/dispatch/gates.js';
import { NO_DATABASE } from '../../engine/server/dispatch/propagation.js';
import { INFO_ORDER } from '../../engine/server/info.js';
import type { Server } from '../../engine/server/server.js';
import { MIGRATION_RECORD_PREFIX } from '../../replication/stream-records.js';
import type { Replication } from '../../replication/replication.js';
import { writesKeys } from '../../replication/role-gates.js';
import { applyBatch } from './batch.js';
import { MIGRATION_COMMAND, parseRecord, refusesClients, type MigrationRecord } from './record.js';

const IMPORTING = 'MIGRATING This server is the target of a migration, and accepts writes after its cutover.';
const ROLLED_BACK = 'MIGRATING This server accepts no writes, because its migration is rolled back.';
const SLOT_MOVES: ReadonlySet<string> = new Set(['cluster|migrateslots', 'cluster|importslots']);
const BATCH_INDEX = 4;

export class MigrationTarget implements Gate {
  readonly rank = GateRank.Migration;
  record: MigrationRecord = {};
  private applier: Client | null = null;

  constructor(
    private readonly server: Server,
    replication: Replication,
    { snapshots }: Persistence,
  ) {
    server.commands.registerUnlisted(this.commandSpec());
    server.info.add(INFO_ORDER.migration, {
      name: 'migration',
      title: 'Migration',
      isDefault: true,
      inAll: true,
      isPresent: () => server.isMigrating,
      write: (info) => {
        for (const name of ['phase', 'source', 'failure'] as const)
          info.field(`migration_${name}`, this.record[name] ?? '');
      },
    });
    replication.onMigrationRecord = (request, isLive) => {
      this.change(parseRecord(request.text(2).slice(MIGRATION_RECORD_PREFIX.length)) ?? {});
      // The AOF of a replica needs the record, too.
      if (isLive) server.propagation.addRequest(NO_DATABASE, request);
    };
    replication.datasetListeners.push((event) => {
      this.takeLoaded();
      if (event === 'given-up') this.install({});
    });
    const hasRecord = (): boolean => Object.keys(this.record).length > 0;
    snapshots.ownFields.set(MIGRATION_FIELD, () => (hasRecord() ? JSON.stringify(this.record) : ''));
    snapshots.ownFields.set(KEEPS_EXPIRED_FIELD, () => (server.isMigrating ? '1' : ''));
    const { baseCommands } = snapshots;
    snapshots.baseCommands = () => [...baseCommands(), ...(hasRecord() ? [recordCommand(this.record)] : [])];
  }

  refusal(client: Client, command: Command): string | null {
    if (command.parent?.name === MIGRATION_COMMAND) return null;
    return writesKeys(client, command) || SLOT_MOVES.has(command.fullName) ? this.refusalText : null;
  }

  /** Takes the record of the snapshot that was loaded last. */
  takeLoaded(): void {
    const { loadedFields } = this.server.keyspace;
    const json = loadedFields.get(MIGRATION_FIELD);
    loadedFields.delete(MIGRATION_FIELD);
    if (json !== undefined) this.install(parseRecord(json) ?? {});
  }

  private get refusalText(): string {
    return this.record.phase === 'importing' ? IMPORTING : ROLLED_BACK;
  }

  private get state(): MigrationRecord {
    return { keys: String(this.server.keyspace.size), ...this.record };
  }

  private commandSpec(): CommandSpec {
    const common = { since: '7.2.0', group: 'server' };
    return {
      name: MIGRATION_COMMAND,
      summary: 'A container for the commands of `vedette migrate`.',
      arity: -2,
      flags: [],
      subcommands: [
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
      ],
      ...common,
    };
  }

  private update(client: Client, request: Request): void {
    const { server } = this;
    const [expected, changes] = [parseRecord(request.text(2)), parseRecord(request.text(3))];
    if (expected === null || changes === null || 'keys' in changes || request.count > BATCH_INDEX + 1)
      return client.reply.error('ERR syntax error');
    const present = new Map(Object.entries(this.state));
    if (Object.entries(expected).some(([name, value]) => (present.get(name) ?? '') !== value))
      return client.reply.error('CONFLICT The state of the migration has changed.');
    let failure: string | null = 'a write was interrupted';
    try {
      this.applier ??= server.clients.createInternal('normal');
      failure =
        request.count === BATCH_INDEX
          ? null
          : applyBatch(
              client,
              this.applier,
              request.buffer,
              request.startOf(BATCH_INDEX),
              request.endOf(BATCH_INDEX),
            );
    } finally {
      // Part of a failed batch is applied, so no position describes the data any more.
      const outcome = failure === null ? changes : { failure };
      this.change(outcome);
      server.keyspace.dirty++;
      server.dispatcher.suppressPropagation();
      server.propagation.add(NO_DATABASE, recordCommand(outcome));
    }
    if (failure === null) client.reply.ok();
    else client.reply.error(`UNAPPLIED ${failure}`);
  }

  private change(changes: MigrationRecord): void {
    this.takeLoaded();
    this.install(
      Object.fromEntries(Object.entries({ ...this.record, ...changes }).filter(([, value]) => value !== '')),
    );
  }

  private install(record: MigrationRecord): void {
    const { server } = this;
    this.record = record;
    if (server.isMigrating === refusesClients(record)) return;
    server.isMigrating = refusesClients(record);
    server.keyspace.expiryPaused = server.isMigrating || server.pause.isActive;
    if (!server.isMigrating) return server.gates.remove(this);
    server.gates.add(this);
    // A waiting BLPOP has passed the gate already, and would consume copied elements.
    for (const client of [...server.clients.all()])
      if (client.blocked?.kind === 'keys' && client.command?.isWrite === true)
        server.blocking.unblock(client, this.refusalText);
  }
}

/** Stock replicas and backups ignore an unknown capability. */
function recordCommand(changes: MigrationRecord): string[] {
  return ['REPLCONF', 'CAPA', MIGRATION_RECORD_PREFIX + JSON.stringify(changes)];
}
