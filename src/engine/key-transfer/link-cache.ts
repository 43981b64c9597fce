/** Keeps connections to targets for the next MIGRATE: 64 at most, each for ten seconds, as in Redis. */
import { AbandonedLinks } from './abandoned-links.js';
import { TargetLink } from './target-link.js';
import type { Network } from '../../base/platform/platform.js';

const MAX_IDLE_LINKS = 64;
const MAX_IDLE_MS = 10_000;

interface IdleLink {
  readonly link: TargetLink;
  readonly sinceMs: number;
}

export class LinkCache {
  readonly abandoned = new AbandonedLinks();
  /** The link that has been idle for the longest time comes first. */
  private idle: IdleLink[] = [];

  constructor(
    private readonly network: Network,
    private readonly monotonicMs: () => number,
  ) {}

  get size(): number {
    return this.idle.length;
  }

  /** Prefers the most recently used link in the cache, and otherwise opens a new one. */
  acquire(host: string, port: number): TargetLink {
    const position = this.idle.findLastIndex(({ link }) => link.host === host && link.port === port);
    if (position === -1) return this.open(host, port);
    return this.idle.splice(position, 1)[0].link;
  }

  open(host: string, port: number): TargetLink {
    return new TargetLink(this.network, host, port);
  }

  release(link: TargetLink): void {
    link.becomeIdle(() => {
      this.idle = this.idle.filter((other) => other.link !== link);
    });
    this.idle.push({ link, sinceMs: this.monotonicMs() });
    if (this.idle.length > MAX_IDLE_LINKS) this.idle.shift()?.link.close();
  }

  closeIdle(): void {
    const limitMs = this.monotonicMs() - MAX_IDLE_MS;
    while (this.idle.length > 0 && this.idle[0].sinceMs < limitMs) this.idle.shift()?.link.close();
  }

  closeAll(): void {
    for (const { link } of this.idle.splice(0)) link.close();
  }
}
