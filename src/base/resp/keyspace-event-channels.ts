/** The channels of keyspace events. Each node has its own events, so the proxy of a cluster subscribes to them at every master. */

export const EVENT_PREFIXES: readonly string[] = ['__keyspace@', '__keyevent@'];

export function isEventChannel(channel: string): boolean {
  return EVENT_PREFIXES.some((prefix) => channel.startsWith(prefix));
}

/** The key of a keyspace event; null if the message is not such an event. */
export function keyOfEvent(channel: string, text: string): string | null {
  if (!isEventChannel(channel)) return null;
  return channel.startsWith('__keyspace@') ? channel.slice(channel.indexOf(':') + 1) : text;
}
