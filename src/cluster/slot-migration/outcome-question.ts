/** Asks a node over a new connection whether it has the slots of a migration. */
import { parseEpoch, type Epoch } from '../../failover/epoch.js';
import type { Timer } from '../../base/platform/platform.js';
import type { Server } from '../../engine/server/server.js';
import type { KnownNode } from '../view/node.js';
import { ImportLink, type ImportLinkOwner } from './import-link.js';

const TIMEOUT_MS = 1000;

/** The configuration epoch of the node's claim; `none`: it does not have the slots; null: it did not answer. */
export type Outcome = Epoch | 'none' | null;

export class OutcomeQuestion implements ImportLinkOwner {
  private readonly link: ImportLink;
  private readonly timer: Timer;

  constructor(
    server: Server,
    node: KnownNode,
    private readonly migration: { readonly name: string; readonly ranges: string },
    private readonly onAnswer: (outcome: Outcome) => void,
  ) {
    this.timer = server.platform.timers.after(TIMEOUT_MS, () => {
      server.beginTurn();
      this.end(null);
      server.scheduleTurnEnd();
    });
    this.link = new ImportLink(server, node, this);
  }

  close(): void {
    this.timer.cancel();
    this.link.close();
  }

  onReady(): void {
    const { name, ranges } = this.migration;
    this.link.ask(['OUTCOME', name, ...ranges.split(' ')], (reply) =>
      this.end(reply === null ? 'none' : parseEpoch(String(reply))),
    );
  }

  onRefused(): void {
    this.end(null);
  }

  onLost(): void {
    this.end(null);
  }

  onDrain(): void {}

  private end(outcome: Outcome): void {
    this.close();
    this.onAnswer(outcome);
  }
}
