/**
 * Opens the access gate of a master whose member hangs, or cannot reach the other members. The master queries its replicas for their
 * changes of users and settings. A majority of the servers has applied each acknowledged change, so the replicas that can acknowledge a
 * write have all that the master lacks.
 */
import { sameAddress } from '../../client/address.js';
import type { CommandLink } from '../../client/command-link.js';
import { parseJson } from '../../base/platform/json-schemas.js';
import { openPeerLink } from '../../replication/peer-link.js';
import type { Replication } from '../../replication/replication.js';
import { textFromBytes } from '../../base/resp/ascii.js';
import type { Server } from '../../engine/server/server.js';
import type { AclSyncGate } from './acl-sync-gate.js';
import { changesShape, type Changes } from './config-changes.js';
import { isInternalClient } from './command-guards.js';
import { MEMBER_COMMAND } from './member-protocol.js';
import { REACTION_TIMEOUT_MS } from './timeouts.js';

export class ReplicaConfigQuery {
  private links: CommandLink[] = [];
  private closureId = 0;
  private dueAtMs = 0;

  constructor(
    private readonly server: Server,
    private readonly replication: Replication,
    private readonly gate: AclSyncGate,
    private readonly onChanges: (changes: Changes) => void,
  ) {
    server.closeListeners.push(() => this.close());
  }

  /** @param isInformed this server's own changes count toward the majority, because it is not on a new disk */
  tick(isInformed: boolean): void {
    const { server } = this;
    const closureId = this.replication.group.isLeading ? this.gate.closureId : 0;
    const isNew = closureId !== this.closureId;
    if (!isNew && (closureId === 0 || server.steadyNowMs < this.dueAtMs)) return;
    this.close();
    this.closureId = closureId;
    this.dueAtMs = server.steadyNowMs + REACTION_TIMEOUT_MS;
    if (!isNew)
      this.queryReplicas(
        closureId,
        server.config.values['min-replicas-to-acknowledge'] + Number(!isInformed),
      );
  }

  private queryReplicas(closureId: number, neededCount: number): void {
    const { server } = this;
    const peers = server.config.values['durable-peers'];
    // Only listed peers are queried, because a new member that the others do not list yet may lack a change.
    const addresses = this.replication.replicas.list
      .filter(({ client }) => isInternalClient(client))
      .map(({ address, port }) => ({ host: address, port }))
      .filter((address) => peers.length === 0 || peers.some((peer) => sameAddress(peer, address)));
    let count = 0;
    this.links = addresses.map((address) => openPeerLink(server, address, () => undefined));
    for (const link of this.links)
      link.send([MEMBER_COMMAND, 'CHANGES', 'ALL'], (reply) => {
        const changes = typeof reply === 'string' ? parseJson(textFromBytes(reply), changesShape) : null;
        if (changes === null) return;
        server.beginTurn();
        this.onChanges(changes);
        if (++count === neededCount) this.gate.open(closureId);
      });
  }

  private close(): void {
    for (const link of this.links.splice(0)) link.close();
  }
}
