/** Reports what this server's AOF would preserve across a restart (failover/durable/durability-claim.ts). */
import type { LogFacts } from '../../failover/durable/server-facts.js';
import type { Aof } from '../../engine/persistence/aof/aof.js';
import type { FileIdentity } from '../../base/platform/platform.js';
import type { Server } from '../../engine/server/server.js';

type ServerParts = Pick<Server, 'aofPosition' | 'config' | 'persistenceStatus' | 'platform'>;

export class AofDurability {
  private identity: { readonly path: string; readonly value: FileIdentity | null } | null = null;

  constructor(
    private readonly server: ServerParts,
    private readonly aof: Aof,
  ) {}

  get durability(): LogFacts['durability'] {
    const { values } = this.server.config;
    if (!values.appendonly || !this.aof.isReliable) return 'nothing';
    return values.appendfsync === 'always' && !values['no-appendfsync-on-rewrite'] ? 'synced' : 'written';
  }

  get facts(): LogFacts {
    const { server, aof, durability } = this;
    const isWanted = server.config.values.appendonly;
    const identity = durability === 'nothing' || !server.config.isDurable ? null : this.identityOfLog();
    return {
      durability,
      isBeingBuilt: isWanted && !aof.isComplete,
      isFailing: !server.persistenceStatus.aofLastWriteOk,
      isWritten: aof.writtenOffset === Infinity,
      awaitsMark: aof.awaitsMark,
      id: identity?.id ?? null,
      cacheId: identity?.cacheId ?? null,
      position: server.aofPosition,
      syncedPosition: aof.syncedPosition,
    };
  }

  private identityOfLog(): FileIdentity | null {
    const { path } = this.aof;
    if (this.identity?.path !== path)
      this.identity = { path, value: this.server.platform.disk.identitySync(path) };
    return this.identity.value;
  }
}
