/** Begins a snapshot of a shard that has every write which its master had before. */
import { formatAddress } from '../../client/address.js';
import { beginDownload, type Download } from './download.js';
import { currentReplica } from './replica-choice.js';
import type { ServerState } from './server-state.js';
import { sourceError, type Servers } from './servers.js';

export interface ShardSnapshot extends Download {
  readonly server: string;
}

/**
 * @param tried the replicas that were asked for a snapshot in vain; the chosen one is added. So a series of attempts reaches
 * the master.
 * @throws BackupError
 */
export async function beginShardSnapshot(
  servers: Servers,
  master: ServerState,
  tried: Set<string>,
  signal: AbortSignal,
): Promise<ShardSnapshot> {
  // A replica that takes writes of its own may have other data than its master.
  const isUsable = ({ address, info }: ServerState): boolean =>
    info.get('slave_read_only') !== '0' && !tried.has(formatAddress(address));
  const replica = await currentReplica(servers, master, isUsable);
  const { address } = replica ?? master;
  tried.add(formatAddress(address));
  const download = await beginDownload(servers, replica ?? master, signal);
  const { replid, offset } = download.position;
  // A master without a backlog begins a new history with its first snapshot.
  if (master.backlogFrom !== null && (replid !== master.replid || offset < master.offset)) {
    download.close();
    throw sourceError(address, 'its history changed before the snapshot began');
  }
  return { ...download, server: formatAddress(address) };
}
