/** Asks a node over a new connection whether it has certain slots. */
import type { Reply } from '../../client/reply.js';
import type { Timer } from '../../base/platform/platform.js';
import type { Server } from '../../engine/server/server.js';
import type { KnownNode } from '../view/node.js';
import { TargetNodeLink, type ImportLinkOwner } from './target-node-link.js';

const TIMEOUT_MS = 1000;

export class SlotOwnerQuery implements ImportLinkOwner {
  private readonly link: TargetNodeLink;
  private readonly timer: Timer;
  /**
   * Whether to verify the node's id. That is done only with shard elections, because elsewhere the replication user may not be allowed to
   * run CLUSTER MYID.
   */
  private readonly checksId: boolean;

  constructor(
    server: Server,
    private readonly node: KnownNode,
    /** The arguments of CLUSTER IMPORTSLOTS. */
    private readonly args: readonly string[],
    /** Receives undefined if the node refuses or does not respond. */
    private readonly onResponse: (reply: Reply | undefined) => void,
  ) {
    this.checksId = server.config.values['cluster-shard-elections'];
    this.timer = server.platform.timers.after(TIMEOUT_MS, () => {
      server.beginTurn();
      this.end(undefined);
      server.scheduleTurnEnd();
    });
    this.link = new TargetNodeLink(server, node, this);
  }

  close(): void {
    this.timer.cancel();
    this.link.close();
  }

  onReady(): void {
    // A new node at the same address would deny slots that the shard has.
    if (this.checksId)
      this.link.send(['CLUSTER', 'MYID'], (id) => {
        if (id !== this.node.id) this.end(undefined);
      });
    this.link.sendStep(this.args, (reply) => this.end(reply));
  }

  onRefused(): void {
    this.end(undefined);
  }

  onLost(): void {
    this.end(undefined);
  }

  onDrain(): void {}

  private end(reply: Reply | undefined): void {
    this.close();
    this.onResponse(reply);
  }
}
