/**
 * When a slot moves, a node ends the subscriptions to its shard channels with a push that looks exactly like the reply to SUNSUBSCRIBE.
 * If both cross, the real reply would go to the next command. So the proxy adds a marker channel to each SUNSUBSCRIBE, and only the
 * marker's confirmation, or an error, answers the command.
 */
import type { BytesSet } from '../../base/resp/bytes-map.js';
import { argumentsOf } from '../framing/command-scanner.js';

/** The channel of a SUNSUBSCRIBE; null for any other command. The router sends one SUNSUBSCRIBE for each channel. */
export function unsubscribedChannelOf(command: Buffer): string | null {
  const args = argumentsOf(command, 3);
  return args.length === 2 && args[0] === 'sunsubscribe' ? args[1] : null;
}

/** A channel of the same slot that the connection has not subscribed to. Leading zero bytes change no CRC16 and no hash tag. */
export function markerFor(channel: string, subscribed: BytesSet): string {
  let marker = `\0${channel}`;
  while (subscribed.has(marker)) marker = `\0${marker}`;
  return marker;
}
