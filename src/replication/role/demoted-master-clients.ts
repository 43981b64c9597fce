/**
 * Sentinels name the former master for a while after its demotion, so clients keep arriving there. Some libraries neither check ROLE nor
 * query the sentinels again while their connection is open. A replica therefore closes such a connection at its first write. Clients that
 * only read stay connected, because they may have chosen a replica.
 */
import type { Client } from '../../engine/server/clients/client.js';
import { GateRank, type Gate } from '../../engine/server/dispatch/command-gates.js';
import { HELLO_CHANNEL } from '../../engine/server/hello-channel.js';
import type { Server } from '../../engine/server/server.js';

/** The time from a sentinel's reply to the client's connection. It covers one lost SYN packet. */
const CONNECT_MS = 2000;

export class DemotedMasterClients {
  /** Clients that connected until this time may have been told that this server is the master. */
  private connectedUntilMs = -Infinity;
  private wasMaster = false;
  /** The client that has demoted this server. It knows the new role, and stays connected. */
  private demotingClientId = 0;

  constructor(private readonly server: Pick<Server, 'clients' | 'config' | 'mode' | 'steadyClock'>) {}

  onDemoted(): void {
    this.wasMaster = true;
    this.demotingClientId = [...this.server.clients.all()].find(({ isReplying }) => isReplying)?.id ?? 0;
    if (this.isDurable) this.onSentinelSwitched();
  }

  /** A sentinel, or a member's port for Sentinel clients, has named another master until now. */
  onSentinelSwitched(): void {
    if (this.server.mode === 'standalone')
      this.connectedUntilMs = this.server.steadyClock.nowMs() + CONNECT_MS;
  }

  /**
   * A new sentinel may have sent clients here, because its earlier replies are unknown. A durable master restarts as a replica, without a
   * demotion.
   */
  onSentinelFound(): void {
    if (this.wasMaster || this.isDurable) this.onSentinelSwitched();
  }

  /** Adds the disconnection to the gate that refuses writes. A replica accepts PUBLISH, but the master's subscribers miss it. */
  around(readOnly: Gate): Gate {
    return {
      rank: GateRank.ReadOnlyReplica,
      refusal: (client, command, request, writes) => {
        const refusal = readOnly.refusal(client, command, request, writes);
        if (refusal !== null || (writes && command.isPubSub && !request.is(1, HELLO_CHANNEL)))
          this.disconnectIfMisdirected(client.caller ?? client);
        return refusal;
      },
    };
  }

  private get isDurable(): boolean {
    return this.server.config.isDurable;
  }

  private disconnectIfMisdirected(client: Client): void {
    // A proxy follows the master by itself, and needs the replies to the rest of its pipeline.
    const isProxy = client.session !== null || client.proxiedAddress !== null || client.isHidden;
    if (!isProxy && client.createdAtMs <= this.connectedUntilMs && client.id !== this.demotingClientId)
      client.closeAfterReply = true;
  }
}
