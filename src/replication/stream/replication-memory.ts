/** The memory of the backlog, for INFO and for the limit `maxmemory`. */
import type { ReplicationMemory } from '../../engine/server/ports.js';
import type { History } from './history.js';
import type { Replicas } from '../master/replicas.js';

export function replicationMemory(
  history: History,
  translated: History | null,
  replicas: Replicas,
  /** The stream bytes that the backlog must keep until the next write to the AOF. */
  unrecordedBytes: number,
): ReplicationMemory {
  const { backlog } = history.stream;
  if (backlog === null) return { backlogBytes: 0, beyondBacklogBytes: 0 };
  // The backlog is trimmed by whole blocks, so it can exceed its size even if no replica lags.
  const isHeld = replicas.receivers.length > 0 || unrecordedBytes > backlog.sizeBytes;
  const backlogBytes = isHeld ? Math.min(backlog.memoryBytes, backlog.sizeBytes) : backlog.memoryBytes;
  const allBytes = backlog.memoryBytes + (translated?.stream.backlog?.memoryBytes ?? 0);
  return { backlogBytes, beyondBacklogBytes: allBytes - backlogBytes };
}
