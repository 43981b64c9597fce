/** Chooses how a replica loads the snapshot of its master (`repl-diskless-load`): through a file, or without the disk. */
import type { BeginSnapshotLoad } from './snapshot-load.js';
import type { SnapshotLoadContext } from './dataset-replacement.js';
import { DiskLoad } from './disk-load.js';
import { DisklessLoad } from './diskless-load.js';

export function beginLoadAsConfigured(context: SnapshotLoadContext): BeginSnapshotLoad {
  return (payload, listener) => {
    const { frame } = payload;
    const { log, config, keyspace } = context.server;
    const mode = config.values['repl-diskless-load'];
    const isDiskless = mode === 'on-empty-db' ? keyspace.size === 0 : mode !== 'disabled';
    const target = isDiskless ? 'to parser' : 'to disk';
    log.notice(
      frame.kind === 'mark'
        ? `MASTER <-> REPLICA sync: receiving streamed RDB from master with EOF ${target}`
        : `MASTER <-> REPLICA sync: receiving ${frame.bytes} bytes from master ${target}`,
    );
    return isDiskless
      ? new DisklessLoad(context, listener, payload, mode === 'swapdb')
      : new DiskLoad(context, listener);
  };
}
