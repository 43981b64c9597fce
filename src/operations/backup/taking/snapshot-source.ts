/** Begins a snapshot of a shard that has every write which its master had before. */
import { formatAddress } from '../../../client/address.js';
import { infoFields, keyCountIn, type InfoFields } from '../../../client/info.js';
import { delay } from '../../../base/platform/delay.js';
import { joinShards, type DatasetIdentity } from '../../../replication/dataset/identity.js';
import { labelInInfo, positionInStream } from '../../../replication/dataset/info-fields.js';
import { writeSnapshot } from '../format/snapshots.js';
import type { SnapshotFile } from '../format/types.js';
import type { BackupLocation } from '../backup-location.js';
import { beginDownload, type Download } from './download.js';
import { successesOf } from './source-masters.js';
import { currentReplica } from './replica-choice.js';
import type { ServerState } from './server-state.js';
import { sourceError, type SourceConnections } from './source-connections.js';
import { identityOf } from './source-identity.js';
import { withoutSessions } from './strip-proxy-sessions.js';

const SAVE_POLL_MS = 200;
/** The limit of snapshots to wait for, because each replica that joins may start one just before this one. */
const MAX_EARLIER_SNAPSHOTS = 20;

export interface ShardSnapshot extends Download {
  readonly server: string;
  /** The number of keys; undefined if the server does not respond meanwhile. */
  readonly keys: number | undefined;
  readonly expectedBytes: number;
  readonly identity: DatasetIdentity;
}

/**
 * @param tried the replicas that were asked for a snapshot in vain; the chosen one is added. So a series of attempts reaches
 * the master.
 * @throws BackupError
 */
export async function beginShardSnapshot(
  servers: SourceConnections,
  master: ServerState,
  tried: Set<string>,
  signal: AbortSignal,
): Promise<ShardSnapshot> {
  // A writable replica may have other data than its master.
  const isUsable = ({ address, info }: ServerState): boolean =>
    info.get('slave_read_only') !== '0' && !tried.has(formatAddress(address));
  const source = (await currentReplica(servers, master, isUsable)) ?? master;
  const { address } = source;
  const readInfo = async (): Promise<InfoFields> =>
    infoFields((await servers.call(address, ['INFO', 'memory', 'persistence', 'keyspace', 'dataset']))[0]);
  tried.add(formatAddress(address));
  for (let earlier = 0; ; earlier++) {
    const download = await beginDownload(servers, source, signal);
    const { replid, offset } = download.position;
    // A master without a backlog begins a new history with its first snapshot.
    const isOther = master.backlogFrom !== null && replid !== master.replid;
    if (!isOther && (replid !== master.replid || offset >= master.offset)) {
      const info = (await successesOf([readInfo()])).at(0);
      const expectedBytes = Number(info?.get('used_memory') ?? 0);
      const keys = info && keyCountIn(info);
      const before = identityOf([master]);
      const shards = before.shards.map((shard) => ({
        ...positionInStream(shard, replid, offset),
        keyCount: keys,
      }));
      // A restore may have started since the master was read. Its data must not be mistaken for those that it replaces.
      const { label } = joinShards([before, { label: labelInInfo(info ?? new Map()), shards: [] }]);
      return {
        ...download,
        server: formatAddress(address),
        keys,
        expectedBytes,
        identity: { label, shards },
      };
    }
    download.close();
    if (isOther) throw sourceError(address, 'its history changed before the snapshot began');
    if (earlier === MAX_EARLIER_SNAPSHOTS)
      throw sourceError(address, 'it is always busy with the snapshots of replicas');
    // The server has offered the file that it is writing for a replica, which lacks the last writes.
    do await delay(servers.platform.timers, SAVE_POLL_MS, signal);
    while (!signal.aborted && (await readInfo()).get('rdb_bgsave_in_progress') === '1');
  }
}

/** Stores all keys of a snapshot, so that a stream can continue it, and ends its download. */
export async function storeUnfiltered(
  location: BackupLocation,
  id: string,
  snapshot: ShardSnapshot,
): Promise<SnapshotFile> {
  const { bytes, expectedBytes, position, keys } = snapshot;
  const writing = writeSnapshot(location, id, 'dump.rdb', withoutSessions(bytes), expectedBytes);
  return { ...(await writing.finally(() => snapshot.close())), position, slots: null, keys };
}
