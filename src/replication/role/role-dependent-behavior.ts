/**
 * The effects of the role on the rest of the server: which commands are rejected, who deletes expired keys, and whether local writes go
 * into the replication stream.
 */
import type { Aof } from '../../engine/persistence/aof/aof.js';
import type { Gate } from '../../engine/server/dispatch/command-gates.js';
import type { Server } from '../../engine/server/server.js';
import type { History } from '../stream/history.js';
import type { Replicas } from '../master/replicas.js';
import { DemotedMasterClients } from './demoted-master-clients.js';
import { WritableReplicaExpiry } from '../replica/writable-replica-expiry.js';
import type { ReplicaRole } from '../replica/replica-role.js';
import { enoughReplicasGate, readOnlyGate, redirectGate, staleGate } from './role-command-gates.js';

const UNBLOCKED =
  'UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)';

export class RoleDependentBehavior {
  readonly misdirectedClients: DemotedMasterClients;
  private readonly localExpiry: WritableReplicaExpiry;
  private gates: readonly Gate[] = [];

  constructor(
    private readonly server: Server,
    private readonly history: History,
    private readonly replicas: Replicas,
    private readonly log: Pick<Aof, 'isOpen'>,
    /** Null for a master. */
    private readonly replicaRole: () => ReplicaRole | null,
  ) {
    this.misdirectedClients = new DemotedMasterClients(server);
    this.localExpiry = new WritableReplicaExpiry(server);
    server.config.follow(['min-replicas-to-write', 'min-replicas-max-lag', 'replica-read-only'], () =>
      this.apply(),
    );
  }

  /** A replica hides expired keys until its master deletes them. */
  beginReplica(): void {
    this.server.role = 'replica';
    this.server.keyspace.expiryMode = 'hide';
  }

  beginMaster(): void {
    this.server.role = 'master';
    this.server.keyspace.expiryMode = 'delete';
  }

  /** Registers the gates of the present role, and starts or stops the local expiry. */
  apply(): void {
    const { server } = this;
    const replicaRole = this.replicaRole();
    for (const gate of this.gates) server.gates.remove(gate);
    this.gates = this.gatesFor(replicaRole);
    for (const gate of this.gates) server.gates.add(gate);
    this.localExpiry.setActive(replicaRole !== null && !server.config.values['replica-read-only']);
  }

  /** Called by the server's cron. */
  tick(): void {
    this.localExpiry.tick();
  }

  /** Feeds writes into the replication stream only if a replica or the AOF may need it. A replica forwards its master's stream instead. */
  updateSink(): void {
    const { propagation, role } = this.server;
    const { stream } = this.history;
    propagation.removeSink(stream);
    if (role === 'replica') return;
    if (stream.backlog !== null || this.log.isOpen) propagation.addSink(stream);
  }

  /** Disconnects blocked clients with an error, because the master's stream must not serve them. */
  unblockClients(): void {
    const { server } = this;
    for (const client of [...server.clients.all()]) {
      // A candidate that waits for this server's vote still gets it, and a shutdown goes on.
      const name = client.command?.name;
      if (client.blocked === null || name === 'replconf' || name === 'shutdown') continue;
      server.blocking.unblock(client, UNBLOCKED);
      client.closeAfterReply = true;
      client.scheduleFlush();
    }
  }

  private gatesFor(replicaRole: ReplicaRole | null): Gate[] {
    const { server } = this;
    const { values } = server.config;
    if (replicaRole !== null)
      return [
        redirectGate(server),
        this.misdirectedClients.around(readOnlyGate(server.config)),
        staleGate(server.config, () => replicaRole.link.isUp),
      ];
    const needsReplicas = values['min-replicas-to-write'] > 0 && values['min-replicas-max-lag'] > 0;
    return needsReplicas ? [enoughReplicasGate(server, this.replicas)] : [];
  }
}
