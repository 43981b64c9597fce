/**
 * Refuses the commands that need keys of an incomplete restore, because a missing key would give a wrong reply, and the restore
 * would overwrite a write. Only connections that have sent `MIGRATION RESTORE` pass.
 */
import { matchesGlob } from '../../base/resp/glob.js';
import { keySlot } from '../../base/resp/key-slot.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command, CommandSpec } from '../../engine/server/dispatch/command.js';
import { GateRank, type Gate } from '../../engine/server/dispatch/command-gates.js';
import { INFO_ORDER } from '../../engine/server/info.js';
import type { Server } from '../../engine/server/server.js';
import { MIGRATION_COMMAND, SLOT_MOVES } from './migration-record.js';
import {
  describeScope,
  isEntireDataset,
  parseMarks,
  type RestoreMark,
} from './incomplete-restore-markers.js';

const RESTORING_ERROR =
  'RESTORING The data are unavailable until their restore is complete. See `vedette status`.';

export class IncompleteRestoreGate implements Gate {
  readonly rank = GateRank.Restore;
  private text = '';
  private marks: readonly RestoreMark[] = [];
  /** The restore marks that each connection has seen. A restore that supersedes another one has a new id, and so locks the old one out. */
  private readonly admitted = new WeakMap<Client, readonly string[]>();

  /** @param store writes the marks into the migration record, from which they come back through {@link install} */
  constructor(
    private readonly server: Server,
    private readonly store: (client: Client, text: string) => void,
  ) {
    server.info.add(INFO_ORDER.restore, {
      name: 'restore',
      title: 'Restore',
      isDefault: true,
      inAll: true,
      isPresent: () => this.marks.length > 0,
      write: (info) => {
        const mark = this.marks.find(isEntireDataset) ?? this.marks[0];
        const isRunning = [...server.clients.all()].some((client) => this.passes(client, mark));
        info.field('restore_incomplete', this.marks.length);
        info.field('restore_running', Number(isRunning));
        info.field('restore_source', onOneLine(mark.source));
        info.field('restore_scope', onOneLine(describeScope(mark)));
      },
    });
  }

  install(text: string): void {
    const { server } = this;
    if (text === this.text) return;
    this.text = text;
    this.marks = parseMarks(text) ?? [];
    if (this.marks.length === 0) return server.gates.remove(this);
    server.gates.add(this);
    // Unblocks waiting clients, because a blocked BLPOP or XREAD has already passed the gate.
    for (const client of [...server.clients.all()]) {
      const { blocked } = client;
      if (blocked?.kind !== 'keys') continue;
      if (this.marks.some((mark) => blocked.keys.some((key) => isIncomplete(mark, client, key))))
        server.blocking.unblock(client, RESTORING_ERROR);
    }
  }

  refusal(client: Client, command: Command, request: Request): string | null {
    if (command.parent?.name === MIGRATION_COMMAND) return null;
    const queued = command.name === 'exec' ? client.transaction : null;
    for (const mark of this.marks) {
      if (this.passes(client.caller ?? client, mark)) continue;
      if (needsKeys(mark, client, command, request)) return RESTORING_ERROR;
      if (queued?.commands.some((each, at) => needsKeys(mark, client, each, queued.requestAt(at))))
        return RESTORING_ERROR;
    }
    return null;
  }

  commandSpec(): CommandSpec {
    return {
      name: 'restore',
      syntax: '[expected marks [EMPTY]]',
      summary:
        'Returns the marks of incomplete restores, and lets this connection use their keys. It first replaces the expected marks.',
      since: '7.2.0',
      group: 'server',
      arity: -2,
      // Any user who may send RESTORE and FLUSHALL may send this command.
      flags: ['write', 'noscript', 'no_multi', 'skip_slowlog'],
      categories: ['keyspace', 'dangerous'],
      handler: (client, request) => this.execute(client, request),
    };
  }

  private execute(client: Client, request: Request): void {
    const { reply } = client;
    if (request.count > 2) {
      const needsEmpty = request.count === 5 && request.isWord(4, 'empty');
      if ((request.count !== 4 && !needsEmpty) || parseMarks(request.text(3)) === null)
        return reply.error('ERR syntax error');
      if (request.text(2) !== this.text || (needsEmpty && this.server.keyspace.size > 0))
        return reply.error('CONFLICT Another client has changed the target of the restore.');
      this.store(client, request.text(3));
    }
    this.admitted.set(
      client,
      this.marks.map(({ id }) => id),
    );
    reply.bulk(this.text);
  }

  private passes(client: Client, { id }: RestoreMark): boolean {
    return this.admitted.get(client)?.includes(id) === true;
  }
}

function needsKeys(mark: RestoreMark, client: Client, command: Command, request: Request): boolean {
  // Slot moves are refused, because the moved keys would leave their restore mark behind.
  if (SLOT_MOVES.has(command.fullName)) return true;
  // DBSIZE is allowed, because it shows the progress of the restore, as INFO does.
  if (command.name === 'dbsize') return false;
  const usesData = command.isWrite || command.isReadOnly;
  if (usesData && isEntireDataset(mark)) return true;
  if (!usesData && command.spec.group !== 'scripting') return false;
  const { positions, count } = command.keys.find(request);
  return positions.slice(0, count).some((at) => isIncomplete(mark, client, request.text(at)));
}

function isIncomplete(
  { pattern, slots, keepsKeys }: RestoreMark,
  { database }: Client,
  key: string,
): boolean {
  if (pattern !== null && !matchesGlob(pattern, key)) return false;
  const slot = keySlot(key);
  if (slots?.some(([first, last]) => first <= slot && slot <= last) === false) return false;
  return !keepsKeys || !database.exists(key);
}

function onOneLine(text: string): string {
  return text.replace(/[\r\n]/g, ' ');
}
