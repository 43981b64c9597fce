/** Keyspace notifications: publishes events of keys, as `notify-keyspace-events` selects them. */
import { KeyspaceEvents } from '../../config/keyspace-events.js';
import type { ServerConfig } from '../../config/server-config.js';
import { LONGEST_STRING_BYTES } from '../../resp/string-limits.js';
import type { PubSub } from '../pubsub.js';

const LONGEST_KEY_IN_CHANNEL = LONGEST_STRING_BYTES - 64;

/** The classes of events, one bit each. */
export const EventClass = KeyspaceEvents;
export type EventClass = number;

export class Notifications {
  /** The enabled classes. They are copied here because every write checks them. */
  private classes: EventClass;

  constructor(
    private readonly pubsub: PubSub,
    config: ServerConfig,
  ) {
    this.classes = config.values['notify-keyspace-events'];
    config.onChange('notify-keyspace-events', (classes) => (this.classes = classes));
  }

  get areEnabled(): boolean {
    return (this.classes & (EventClass.Keyspace | EventClass.Keyevent)) !== 0;
  }

  /** Publishes an event of a key on the enabled channels. */
  publish(eventClass: EventClass, event: string, key: string, databaseIndex: number): void {
    const { classes } = this;
    if ((classes & eventClass) === 0) return;
    // For a key of nearly the maximum length the name of the channel would exceed the maximum length of a string.
    if ((classes & EventClass.Keyspace) !== 0 && key.length <= LONGEST_KEY_IN_CHANNEL) {
      this.pubsub.publish(`__keyspace@${databaseIndex}__:${key}`, event);
    }
    if ((classes & EventClass.Keyevent) !== 0) {
      this.pubsub.publish(`__keyevent@${databaseIndex}__:${event}`, key);
    }
  }
}
