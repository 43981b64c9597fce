/** Keyspace notifications: publishes events of keys, as `notify-keyspace-events` selects them. */
import { KeyspaceEvents } from '../../../base/config/keyspace-events.js';
import type { ServerConfig } from '../../../base/config/server-config.js';
import type { Entry } from '../../../data/keyspace/entry.js';
import { KEY_MISS, type KeyEvent } from '../../../data/keyspace/key-events.js';
import type { Keyspace } from '../../../data/keyspace/keyspace.js';
import { MAX_STRING_BYTES } from '../../../base/resp/string-limits.js';
import { Origin, type PubSub } from '../pubsub.js';

const MAX_KEY_LENGTH_IN_CHANNEL = MAX_STRING_BYTES - 64;

const CHANNELS = KeyspaceEvents.Keyspace | KeyspaceEvents.Keyevent;

export class Notifications {
  private isMoving = false;

  constructor(
    private readonly pubsub: PubSub,
    config: ServerConfig,
    private readonly keyspace: Keyspace,
    /** Whether another shard serves the key, so that this node has only a leftover of a move. */
    private readonly isForeign: (key: string) => boolean,
  ) {
    config.follow(['notify-keyspace-events'], ({ 'notify-keyspace-events': classes }) => {
      keyspace.notifiedClasses = (classes & CHANNELS) === 0 ? 0 : classes;
    });
  }

  /** Runs a change that moves a key between nodes. The clients of a cluster's proxy see one server, so they get no event of it. */
  asMove(change: () => void): void {
    this.isMoving = true;
    try {
      change();
    } finally {
      this.isMoving = false;
    }
  }

  publish(entry: Entry, event: KeyEvent): void {
    const { pubsub } = this;
    if (!pubsub.hasListeners && pubsub.retained?.isOn !== true) return;
    const classes = this.keyspace.notifiedClasses;
    const { key, database } = entry;
    // The events of a hidden slot, or of a slot that has migrated away, are published by the slot's owner.
    const isOfMove = this.isMoving || this.keyspace.hiddenSlots?.hasKey(key) === true || this.isForeign(key);
    // A key miss is not retained, because a read must add nothing to the replication stream.
    let origin = event === KEY_MISS ? Origin.Unretained : Origin.Retained;
    if (isOfMove && this.keyspace.slotIndex !== null) origin = Origin.Move;
    // For a key of nearly the maximum length the name of the channel would exceed the maximum length of a string.
    if ((classes & KeyspaceEvents.Keyspace) !== 0 && key.length <= MAX_KEY_LENGTH_IN_CHANNEL)
      this.send(`__keyspace@${database.index}__:${key}`, event.name, origin);
    if ((classes & KeyspaceEvents.Keyevent) !== 0)
      this.send(`__keyevent@${database.index}__:${event.name}`, key, origin);
  }

  /** @param origin `Retained` if the event may be retained */
  private send(channel: string, text: string, origin: Origin): void {
    const { retained } = this.pubsub;
    const isUnretained =
      origin === Origin.Retained && !(retained?.isOn === true && retained.retainEvent(channel, text));
    this.pubsub.publish(channel, text, isUnretained ? Origin.Unretained : origin);
  }
}
