/**
 * Gates that depend on the role: a read-only replica refuses writes, a stale replica refuses most commands, and a master
 * with too few replicas refuses writes. Each gate is registered only while it can refuse something (see command-gates.ts).
 */
import type { ServerConfig } from '../../base/config/server-config.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import { GateRank, type Gate } from '../../engine/server/dispatch/command-gates.js';
import type { Server } from '../../engine/server/server.js';
import type { Replicas } from '../master/replicas.js';

export const READONLY = "READONLY You can't write against a read only replica.";
const MASTERDOWN = "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
export const NOREPLICAS = 'NOREPLICAS Not enough good replicas to write.';

/** Whether a command changes keys, or is the EXEC of a transaction that does. PUBLISH, for example, changes no keys. */
export function writesKeys(client: Client, command: Command): boolean {
  if (command.isWrite) return true;
  return command.name === 'exec' && client.transaction?.writesKeys === true;
}

/** Outside a cluster, a replica sends clients with CLIENT CAPA REDIRECT to its master. After READONLY they may read here. */
export function redirectGate(server: Server): Gate {
  return {
    rank: GateRank.Redirect,
    refusal: (client, command) => {
      if (!client.followsRedirects) return null;
      const { replicaof: master, 'cluster-enabled': isInCluster } = server.config.values;
      const queued = command.name === 'exec' ? client.transaction : null;
      const reads = command.isReadOnly || queued?.commands.some(({ isReadOnly }) => isReadOnly) === true;
      const needsMaster = writesKeys(client, command) || (reads && !client.isReadOnlyMode);
      if (master === null || isInCluster || !needsMaster) return null;
      // Discard the transaction, so that EXEC gets this error itself instead of EXECABORT.
      if (queued !== null) server.discardTransaction(client);
      return `REDIRECT ${master.host}:${master.port}`;
    },
  };
}

export function readOnlyGate(config: ServerConfig): Gate {
  return {
    rank: GateRank.ReadOnlyReplica,
    refusal: (client, command) =>
      config.values['replica-read-only'] && writesKeys(client, command) ? READONLY : null,
  };
}

/** `replica-serve-stale-data no`, while the link is down. */
export function staleGate(config: ServerConfig, isLinkUp: () => boolean): Gate {
  return {
    rank: GateRank.StaleReplica,
    refusal: (client, command) => {
      if (config.values['replica-serve-stale-data'] || isLinkUp()) return null;
      const queued = command.name === 'exec' ? client.transaction : null;
      return command.allowedWhenStale && queued?.allowedWhenStale !== false ? null : MASTERDOWN;
    },
  };
}

/** `min-replicas-to-write` and `min-replicas-max-lag`. The caller registers this gate only if both are set. */
export function enoughReplicasGate(server: Server, replicas: Replicas): Gate {
  return {
    rank: GateRank.NotEnoughReplicas,
    refusal: (client, command) => {
      if (!writesKeys(client, command)) return null;
      const { values } = server.config;
      const good = replicas.countGood(values['min-replicas-max-lag'], server.steadyNowMs);
      return good < values['min-replicas-to-write'] ? NOREPLICAS : null;
    },
  };
}
