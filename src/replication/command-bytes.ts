/** Encodes the commands that replication sends itself: handshake, acknowledgements, SELECT. */
import { encodeCommand } from '../server/dispatch/propagation.js';

/** Encodes commands as consecutive RESP arrays. */
export function encodeCommands(commands: readonly (readonly string[])[]): Buffer {
  let bound = 0;
  for (const command of commands) {
    bound += 24;
    for (const argument of command) bound += argument.length + 26;
  }
  const bytes = Buffer.allocUnsafe(bound);
  let end = 0;
  for (const command of commands) end = encodeCommand(bytes, end, command);
  return bytes.subarray(0, end);
}
