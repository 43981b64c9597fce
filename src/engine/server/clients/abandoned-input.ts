/**
 * The queued commands of a client that has disconnected. Its writes still run, because applications send and close. The reads after
 * the last write are skipped: otherwise clients that time out and retry would keep the server overloaded. Earlier reads run, because
 * a session numbers its commands without gaps.
 */
import { Request } from '../../../base/resp/request.js';
import type { Client } from './client.js';

/** The decoder's `consumedBytes` after the last command that may have an effect; Infinity if that cannot be told. */
export function endOfNeededInput({ decoder, server }: Client): number {
  const request = new Request();
  const start = decoder.nextPosition;
  let position = start;
  let neededBytes = 0;
  while (decoder.peek(request, position)) {
    position = request.end;
    const command = server.commands.findRequested(request);
    if (command?.isReadOnly !== true && command?.name !== 'session') neededBytes = position - start;
  }
  return position - start < decoder.unreturnedBytes ? Infinity : decoder.consumedBytes + neededBytes;
}
