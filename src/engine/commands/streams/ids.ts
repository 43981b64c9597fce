/** Stream ids as arguments. Each reader fills an id and returns true, or returns false after the error reply. */
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { MAX_ID, MIN_ID, StreamId } from '../../../data/value-types/stream/stream-id.js';

export const INVALID_ID = 'ERR Invalid stream ID specified as stream command argument';

const checked = new StreamId();

export function refuse(client: Client, error: string): false {
  client.reply.error(error);
  return false;
}

/** Reads an id, whose sequence number may be omitted. It sends no reply. */
export function parseId(request: Request, index: number, into: StreamId): boolean {
  return into.parse(request.buffer, request.startOf(index), request.endOf(index));
}

export function idAt(client: Client, request: Request, index: number, into: StreamId): boolean {
  return parseId(request, index, into) || refuse(client, INVALID_ID);
}

/** Checks the ids in a range of arguments, so that a command changes either all entries or none. */
export function areIds(client: Client, request: Request, from: number, to = request.count): boolean {
  for (let i = from; i < to; i++) if (!idAt(client, request, i, checked)) return false;
  return true;
}

/** Reads `-` or `+` as the lowest or highest id. It sends no reply. */
export function parseEdge(request: Request, index: number, into: StreamId): boolean {
  const isMin = request.is(index, '-');
  if (!isMin && !request.is(index, '+')) return false;
  into.set(isMin ? MIN_ID : MAX_ID);
  return true;
}

/** An end of an interval: `-`, `+`, an id, or `(id` to exclude that id. */
export function boundAt(
  client: Client,
  request: Request,
  index: number,
  into: StreamId,
  side: 'start' | 'end',
): boolean {
  if (parseEdge(request, index, into)) return true;
  const isExclusive = request.startsWith(index, '(');
  const start = request.startOf(index) + (isExclusive ? 1 : 0);
  if (!into.parse(request.buffer, start, request.endOf(index), side === 'end'))
    return refuse(client, INVALID_ID);
  return (
    !isExclusive ||
    into.step(side === 'end' ? -1 : 1) ||
    refuse(client, `ERR invalid ${side} ID for the interval`)
  );
}
