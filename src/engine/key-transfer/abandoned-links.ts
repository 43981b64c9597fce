/**
 * Connections that MIGRATE closed before the target had replied to all commands. A RESTORE that the target has not read is still in its
 * socket. If the target reads a newer connection first, that RESTORE later replaces a newer value.
 *
 * Therefore MIGRATE has the target close the old connection with CLIENT KILL before it sends another key. Redis servers support that, too.
 * If the user of MIGRATE may not call CLIENT KILL, the key is sent nevertheless.
 */
import type { TargetLink } from './target-link.js';

export interface AbandonedLink {
  readonly host: string;
  readonly port: number;
  readonly killCommand: readonly string[];
}

export class AbandonedLinks {
  private links: readonly AbandonedLink[] = [];

  add({ host, port, identity }: TargetLink): void {
    // Without an identity no key was sent yet, or the target did not reply to CLIENT INFO.
    if (identity === null) return;
    const { id, address } = identity;
    // A restarted server assigns the same ids again, so the address is compared as well.
    const killCommand = ['CLIENT', 'KILL', 'ID', id, 'ADDR', address];
    this.links = [...this.links, { host, port, killCommand }];
  }

  get all(): readonly AbandonedLink[] {
    return this.links;
  }

  /** The links that a target may not have closed yet. */
  at(host: string, port: number): readonly AbandonedLink[] {
    return this.links.length === 0
      ? this.links
      : this.links.filter((link) => link.host === host && link.port === port);
  }

  /** Called after the target has replied to the link's CLIENT KILL. */
  remove(closed: AbandonedLink): void {
    this.links = this.links.filter((link) => link !== closed);
  }
}
