/** Renews the snapshots of a source that restarts from them, so that a crash after a rollback does not lose its data. */
import { delay } from '../../../base/platform/delay.js';
import { fieldsOf, ReplyError } from '../../../client/reply.js';
import { printable } from '../../../client/printable-text.js';
import { DENIAL } from '../checking/denied-command-probes.js';
import type { MigrationContext } from '../context.js';
import { refuse } from '../errors.js';
import type { Inventory } from './server-inventory.js';
import type { SourceServer } from './source-server.js';

const POLL_MS = 20;
const BUSY = /in progress|child process/;

export class SnapshotRefresh {
  private constructor(
    private readonly context: MigrationContext,
    /** The servers with `save` rules and without an AOF. */
    readonly servers: readonly SourceServer[],
  ) {}

  static async of(context: MigrationContext, { servers }: Inventory): Promise<SnapshotRefresh> {
    const rules = await Promise.all(
      servers.map(({ address }) => context.source.servers.pipeline(address, [['CONFIG', 'GET', 'save']])),
    );
    // A server that hides its `save` rules is assumed to have some.
    const saves = ({ info }: SourceServer, index: number): boolean =>
      info.get('aof_enabled') !== '1' && fieldsOf(rules[index][0])?.get('save') !== '';
    return new SnapshotRefresh(context, servers.filter(saves));
  }

  async renew(): Promise<void> {
    await Promise.all(this.servers.map((server) => this.renewAt(server)));
  }

  private async renewAt({ address, name }: SourceServer): Promise<void> {
    const { platform, source, onEvent } = this.context;
    // A save that is already running may have only a part of the data.
    for (; ; await delay(platform.timers, POLL_MS)) {
      const [reply] = await source.servers.pipeline(address, [['BGSAVE']]);
      if (!(reply instanceof ReplyError)) break;
      if (BUSY.test(reply.message)) continue;
      if (!DENIAL.test(reply.message)) refuse(`${name} cannot save the data: ${printable(reply.message)}`);
      const text = `${name} refuses BGSAVE, so its snapshot may lack keys until it saves the next one.`;
      return onEvent({ event: 'warning', text });
    }
    for (; ; await delay(platform.timers, POLL_MS)) {
      const info = await source.info(address, 'persistence');
      if (info.get('rdb_bgsave_in_progress') === '1') continue;
      if (info.get('rdb_last_bgsave_status') === 'err')
        refuse(`${name} cannot save the data. Its log has the reason.`);
      return;
    }
  }
}
