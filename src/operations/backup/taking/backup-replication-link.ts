/**
 * Opens a connection on which a server sends its snapshot or its stream to a backup.
 *
 * Vedette does not count such a follower as a replica. Redis and Valkey do, so the follower announces the port -1. Sentinels
 * ignore a replica with an invalid port, and so never list or promote it.
 */
import type { WireConnection } from '../../../client/wire/wire-connection.js';
import { ALL_DIALECTS_CAPABILITY } from '../../../replication/master/replica-capabilities.js';
import type { ServerState } from './server-state.js';
import { sourceError, type SourceConnections } from './source-connections.js';

const CAPABILITIES = ['eof', 'psync2', ALL_DIALECTS_CAPABILITY].flatMap((name) => ['capa', name]);

export interface BackupReplicationLink {
  readonly connection: WireConnection;
  /** The server does not count this link as a replica. */
  readonly isHidden: boolean;
}

/**
 * The caller sends PSYNC next.
 * @throws BackupError
 */
export async function openFollowerLink(
  servers: SourceConnections,
  { address, info }: ServerState,
  purpose: 'snapshot' | 'stream' | 'snapshot and stream',
): Promise<BackupReplicationLink> {
  return await servers.openDedicated(address, async (connection) => {
    const accepts = async (...args: string[]): Promise<boolean> =>
      (await connection.ask(args)).type !== 'error';
    const requireSuccess = async (args: string[]): Promise<void> => {
      const reply = await connection.ask(args);
      if (reply.type === 'error') throw sourceError(address, reply.text);
    };
    await requireSuccess(['REPLCONF', 'listening-port', '-1', ...CAPABILITIES]);
    const isHidden = info.has('vedette_version') && (await accepts('REPLCONF', 'follower', '1'));
    if (purpose === 'snapshot') await requireSuccess(['REPLCONF', 'rdb-only', '1']);
    if (purpose !== 'stream') {
      // Valkey needs the version to send its newest format. On a stream it would make CLUSTER SETSLOT wait for this link.
      const version = info.get('valkey_version');
      if (version !== undefined) await accepts('REPLCONF', 'version', version);
    }
    return { connection, isHidden };
  });
}
