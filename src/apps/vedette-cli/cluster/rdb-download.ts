/** Saves a node's snapshot to a file. It uses SYNC, like a replica. */
import { formatAddress } from '../../../client/address.js';
import type { Credentials } from '../../../client/credentials.js';
import type { Platform } from '../../../base/platform/platform.js';
import { systemErrorText } from '../../../base/platform/system-errors.js';
import type { PayloadFrame } from '../../../base/resp/snapshot-framing.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import { WireConnection, ConnectionLost } from '../../../client/wire/wire-connection.js';
import { SnapshotFile } from '../snapshot-file.js';
import { SnapshotError, transferSnapshot } from '../../../client/wire/snapshot-transfer.js';
import { ClusterManagerError } from './errors.js';

export type DownloadPlatform = Pick<Platform, 'network' | 'timers' | 'disk' | 'processes' | 'random'>;

export interface RdbSource {
  readonly host: string;
  readonly port: number;
  readonly credentials: Credentials;
  /** The timeout for connecting and for the node's silence; null for no timeout. */
  readonly timeoutMs: number | null;
}

/**
 * @param onStarted called when the master starts to send
 * @returns the size in bytes
 * @throws ClusterManagerError when the master refuses, the connection is lost, or the file cannot be written
 */
export async function downloadRdb(
  platform: DownloadPlatform,
  { host, port, credentials, timeoutMs }: RdbSource,
  path: string,
  onStarted: (frame: PayloadFrame) => void,
): Promise<number> {
  const file = await written(path, SnapshotFile.create(platform, path));
  let connection: WireConnection | null = null;
  try {
    connection = await WireConnection.open(platform, { host, port }, timeoutMs);
    await introduce(connection, credentials);
    const snapshot = await transferSnapshot(connection, ['SYNC'], file, { onFrame: onStarted });
    await written(path, file.publish());
    return snapshot?.sizeBytes ?? 0;
  } catch (error) {
    file.discard();
    throw asManagerError(error, formatAddress({ host, port }), path);
  } finally {
    connection?.close();
  }
}

async function introduce(connection: WireConnection, { username, password }: Credentials): Promise<void> {
  if (password !== undefined) {
    const reply = await connection.ask(['AUTH', ...(username === undefined ? [] : [username]), password]);
    if (reply.type === 'error') throw new Refused(reply.text);
  }
  // With this option the master keeps no stream after the snapshot. The error of a master that lacks the option is ignored.
  await connection.ask(['REPLCONF', 'rdb-only', '1']);
}

class Refused extends Error {
  override readonly name = 'Refused';
}

function asManagerError(error: unknown, where: string, path: string): ClusterManagerError {
  if (error instanceof ClusterManagerError) return error;
  if (error instanceof Refused) {
    return new ClusterManagerError(`Node ${where} replied with error:\n${error.message}`, 'errors');
  }
  if (error instanceof SnapshotError && error.kind === 'refused') {
    return new ClusterManagerError(`Node ${where}: SYNC with master failed: ${error.message}`, 'errors');
  }
  if (error instanceof SnapshotError && error.kind === 'unwritable') {
    return new ClusterManagerError(
      `Error writing data to file ${bytesFromText(path)}: ${error.message}`,
      'errors',
    );
  }
  const isReadable = error instanceof SnapshotError || error instanceof ConnectionLost;
  const reason = isReadable ? error.message : systemErrorText(error as Error);
  return new ClusterManagerError(`I/O Error reading RDB payload from ${where}: ${reason}`, 'errors');
}

/** Waits for a file operation. @throws ClusterManagerError with the system's reason */
async function written<Result>(path: string, operation: Promise<Result>): Promise<Result> {
  try {
    return await operation;
  } catch (error) {
    const reason = systemErrorText(error as Error);
    throw new ClusterManagerError(`Error writing '${bytesFromText(path)}': ${reason}`, 'errors');
  }
}
