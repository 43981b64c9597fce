/**
 * Client-side caching. It records which keys clients have read, or which prefixes they follow, and sends
 * invalidations when the keys change. It has no cost while no client uses it. The command itself is in
 * engine/commands/client/tracking.ts.
 */
import type { Entry } from '../../../data/keyspace/entry.js';
import type { ClientObservedKeys } from '../../../data/keyspace/client-observed-keys.js';
import { BytesMap } from '../../../base/resp/bytes-map.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../clients/client.js';
import { writeInvalidation, writeRedirectionBroken } from '../clients/push-messages.js';
import { SubscribedNames } from '../clients/subscriptions.js';
import type { Command } from '../dispatch/command.js';
import { GateRank, type Gate, type CommandGates } from '../dispatch/command-gates.js';

/**
 * The keys for which a client gets invalidations: keys that it read, those after an opt-in, those without an
 * opt-out, or all keys with its prefixes.
 */
export type TrackingMode = 'default' | 'broadcast' | 'opt-in' | 'opt-out';

export interface TrackingOptions {
  readonly mode: TrackingMode;
  /** The client gets no invalidation for its own changes. */
  readonly noLoop: boolean;
  /** The id of the client that receives the invalidations; 0: this client itself. */
  readonly redirectTo: number;
}

export class TrackingState {
  /** Set by CLIENT CACHING: the next command is the exception to the opt-in or opt-out. */
  caching = false;
  redirectionBroken = false;
  readonly prefixes = new SubscribedNames();

  constructor(public options: TrackingOptions) {}
}

/**
 * The clients that follow a prefix, and the keys that changed since the last broadcast, each with the client that
 * changed it (null: an expiry or eviction).
 */
interface Prefix {
  readonly clients: Set<Client>;
  readonly changed: BytesMap<Client | null>;
}

export interface TrackingContext {
  readonly gates: CommandGates;
  readonly observed: ClientObservedKeys;
  findClient(id: number): Client | undefined;
  allClients(): Iterable<Client>;
  /** `tracking-table-max-keys`; 0: no limit. */
  maxKeys(): number;
  scheduleTurnEnd(): void;
}

/** Number of keys removed in one round while the table is too large. It grows with each round that was not enough. */
const KEYS_EVICTED_PER_ROUND = 100;

export class ClientSideCaching implements Gate {
  /** This gate has the first rank, because it must see every command. It refuses none. */
  readonly rank = GateRank.Cluster;
  clientCount = 0;
  /** The ids of the clients that read each key. The entries of a closed client are removed when the keys change. */
  private readonly readers = new BytesMap<Set<number>>();
  private readonly prefixes = new BytesMap<Prefix>();
  private readerCount = 0;
  private hasChangedPrefixes = false;
  private roundsAboveLimit = 0;
  /** Yields the oldest keys. A new iterator for each command would first have to skip the slots of all removed keys. */
  private oldestKeys: Iterator<string, void> | null = null;
  /** The tracking client whose command is running. */
  private running: Client | null = null;

  constructor(private readonly server: TrackingContext) {}

  get keyCount(): number {
    return this.readers.size;
  }

  /** The number of pairs of key and reader. */
  get itemCount(): number {
    return this.readerCount;
  }

  get prefixCount(): number {
    return this.prefixes.size;
  }

  /** Whether a client follows a prefix of the key in an argument. */
  hasPrefixOf(entry: Entry): boolean {
    if (this.prefixes.size === 0) return false;
    for (const prefix of this.prefixes.keys()) if (entry.keyStartsWith(prefix)) return true;
    return false;
  }

  /** @param prefixes for broadcast mode, added to the client's existing ones; empty: all keys */
  enable(client: Client, options: TrackingOptions, prefixes: readonly string[]): void {
    if (client.tracking === null) {
      client.tracking = new TrackingState(options);
      if (this.clientCount++ === 0) this.server.gates.add(this);
    }
    client.tracking.options = options;
    client.tracking.redirectionBroken = false;
    if (options.mode !== 'broadcast') return;
    for (const prefix of prefixes.length === 0 ? [''] : prefixes) {
      client.tracking.prefixes.add(prefix);
      const listeners = this.prefixes.get(prefix);
      if (listeners === undefined)
        this.prefixes.set(prefix, { clients: new Set([client]), changed: new BytesMap() });
      else listeners.clients.add(client);
    }
  }

  disable(client: Client): void {
    const { tracking } = client;
    if (tracking === null) return;
    client.tracking = null;
    for (const prefix of tracking.prefixes) {
      const clients = this.prefixes.get(prefix)?.clients;
      clients?.delete(client);
      if (clients?.size === 0) this.prefixes.delete(prefix);
    }
    if (--this.clientCount === 0) this.server.gates.remove(this);
  }

  begin(client: Client): void {
    this.running = client;
  }

  /**
   * A tracking client has executed a command. Records the keys that it read.
   * @param isOutermost the command is not part of a transaction or script
   */
  end(client: Client, command: Command, request: Request, isOutermost: boolean): void {
    const { tracking } = client;
    // For a script the commands that it calls are recorded.
    const reads = command.isReadOnly && !command.isPubSub && command.spec.group !== 'scripting';
    if (tracking !== null && reads) this.remember(client, tracking, command, request);
    if (isOutermost) this.commandEnded(client, command);
  }

  /** Called after a whole command, transaction or script of a client. Ends the effect of CLIENT CACHING. */
  commandEnded(client: Client, command: Command | null): void {
    this.running = null;
    if (client.tracking === null || client.transaction !== null || command?.parent?.name === 'client') return;
    client.tracking.caching = false;
  }

  private remember(client: Client, tracking: TrackingState, command: Command, request: Request): void {
    const { mode } = tracking.options;
    if (mode === 'broadcast') return;
    if (mode === 'opt-in' && !tracking.caching) return;
    if (mode === 'opt-out' && tracking.caching) return;
    const keys = command.keys.find(request);
    for (let i = 0; i < keys.count; i++) {
      const key = request.text(keys.positions[i]);
      const readers = this.readers.get(key);
      if (readers === undefined) {
        this.readers.set(key, new Set([client.id]));
        this.server.observed.add(key);
        this.readerCount++;
      } else if (!readers.has(client.id)) {
        readers.add(client.id);
        this.readerCount++;
      }
    }
  }

  keyTouched(key: string): void {
    if (this.clientCount > 0 || this.readers.size > 0) this.invalidate(key, this.running);
  }

  keyExpired(key: string): void {
    if (this.clientCount > 0) this.invalidate(key, null);
  }

  private invalidate(key: string, by: Client | null): void {
    for (const [prefix, { changed }] of this.prefixes) {
      if (!key.startsWith(prefix)) continue;
      // An expiry must reach all clients, also the one that changed the key before.
      changed.set(key, changed.get(key) === null ? null : by);
      this.hasChangedPrefixes = true;
      this.server.scheduleTurnEnd();
    }
    this.invalidateReaders(key, by);
  }

  private invalidateReaders(key: string, by: Client | null): void {
    const readers = this.readers.get(key);
    if (readers === undefined) return;
    this.readers.delete(key);
    this.server.observed.remove(key);
    this.readerCount -= readers.size;
    for (const id of readers) {
      const client = this.server.findClient(id);
      const options = client?.tracking?.options;
      if (client === undefined || options === undefined || options.mode === 'broadcast') continue;
      if (!(options.noLoop && client === by)) this.sendTo(client, [key]);
    }
  }

  /** Called after FLUSHALL. Immediately notifies clients that all keys are invalid. */
  flushed(): void {
    if (this.clientCount > 0) {
      for (const client of this.server.allClients()) if (client.tracking !== null) this.sendTo(client, null);
    }
    for (const key of this.readers.keys()) this.server.observed.remove(key);
    this.readers.clear();
    this.oldestKeys = null;
    this.readerCount = 0;
  }

  /** Sends the changed keys to the clients that follow their prefixes. Called at the end of a turn. */
  broadcast(): void {
    if (!this.hasChangedPrefixes) return;
    this.hasChangedPrefixes = false;
    for (const { clients, changed } of this.prefixes.values()) {
      if (changed.size === 0) continue;
      const all = [...changed.keys()];
      for (const client of clients) {
        const noLoop = client.tracking?.options.noLoop === true;
        const keys = noLoop ? all.filter((key) => changed.get(key) !== client) : all;
        if (keys.length > 0) this.sendTo(client, keys);
      }
      changed.clear();
    }
  }

  /** Called before each command to keep the table within its limit. Removed keys are invalidated as if they had changed. */
  refusal(): null {
    this.forgetSurplus();
    return null;
  }

  /** Periodic work. It drops the iterator, because an idle one keeps every former table of its Map alive. */
  cron(): void {
    this.forgetSurplus();
    this.oldestKeys = null;
  }

  private forgetSurplus(): void {
    const maxKeys = this.server.maxKeys();
    let effort = KEYS_EVICTED_PER_ROUND * (this.roundsAboveLimit + 1);
    if (maxKeys === 0 || this.readers.size <= maxKeys) {
      this.roundsAboveLimit = 0;
      return;
    }
    const oldestKeys = (this.oldestKeys ??= this.readers.keys());
    while (this.readers.size > maxKeys && effort-- > 0)
      this.invalidateReaders(oldestKeys.next().value!, null);
    this.roundsAboveLimit = this.readers.size > maxKeys ? this.roundsAboveLimit + 1 : 0;
  }

  private sendTo(client: Client, keys: readonly string[] | null): void {
    const { tracking } = client;
    if (tracking === null) return;
    const { redirectTo } = tracking.options;
    if (redirectTo === 0) {
      if (client.reply.protocol === 3) this.deliver(client, () => writeInvalidation(client, keys));
      return;
    }
    const target = this.server.findClient(redirectTo);
    if (target === undefined || target.closeAfterReply) {
      tracking.redirectionBroken = true;
      if (client.reply.protocol === 3) {
        this.deliver(client, () => writeRedirectionBroken(client, redirectTo));
      }
    } else if (target.reply.protocol === 3 || target.subscriptions !== null) {
      this.deliver(target, () => writeInvalidation(target, keys));
    }
  }

  /** Sends a message, after the reply if a command of the client is running. */
  private deliver(client: Client, write: () => void): void {
    if (client.isReplying) client.messagesAfterReply.push(write);
    else write();
  }
}
