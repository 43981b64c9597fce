/** The names that a client has subscribed to, with their memory. */
import { BytesSet } from '../../../base/resp/bytes-map.js';

/** The memory of a subscription without its name: an entry here, and one in the server's table. */
const SUBSCRIPTION_BYTES = 80;

/** Channels, patterns or prefixes. The memory is counted as they change, because every read from the client needs it. */
export class SubscribedNames extends BytesSet {
  memoryBytes = 0;

  override add(name: string): this {
    if (!this.has(name)) this.memoryBytes += SUBSCRIPTION_BYTES + name.length;
    return super.add(name);
  }

  override delete(name: string): boolean {
    const wasMember = super.delete(name);
    if (wasMember) this.memoryBytes -= SUBSCRIPTION_BYTES + name.length;
    return wasMember;
  }

  override clear(): void {
    super.clear();
    this.memoryBytes = 0;
  }
}

/** Created by a client's first SUBSCRIBE. */
export class Subscriptions {
  readonly channels = new SubscribedNames();
  readonly patterns = new SubscribedNames();
  readonly shardChannels = new SubscribedNames();

  get count(): number {
    return this.channels.size + this.patterns.size;
  }

  get isEmpty(): boolean {
    return this.channels.size + this.patterns.size + this.shardChannels.size === 0;
  }

  get memoryBytes(): number {
    return this.channels.memoryBytes + this.patterns.memoryBytes + this.shardChannels.memoryBytes;
  }
}
