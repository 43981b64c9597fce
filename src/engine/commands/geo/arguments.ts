/** The arguments of geo commands: positions and units. */
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { doubleAt } from '../arguments.js';
import { isOnGrid, type Position } from './geohash.js';

/** The longitude and the latitude from an index on; null after an error reply. */
export function positionAt(client: Client, request: Request, index: number): Position | null {
  const longitude = doubleAt(client, request, index);
  const latitude = Number.isNaN(longitude) ? NaN : doubleAt(client, request, index + 1);
  if (Number.isNaN(latitude)) return null;
  const position = { longitude, latitude };
  if (isOnGrid(position)) return position;
  client.reply.error(`ERR invalid longitude,latitude pair ${shown(longitude)},${shown(latitude)}`);
  return null;
}

function shown(degrees: number): string {
  return Number.isFinite(degrees) ? degrees.toFixed(6) : degrees > 0 ? 'inf' : '-inf';
}

/** The length of a unit in meters; NaN after an error reply. */
export function unitAt(client: Client, request: Request, index: number): number {
  if (request.isWord(index, 'm')) return 1;
  if (request.isWord(index, 'km')) return 1000;
  if (request.isWord(index, 'ft')) return 0.3048;
  if (request.isWord(index, 'mi')) return 1609.34;
  client.reply.error('ERR unsupported unit provided. please use M, KM, FT, MI');
  return NaN;
}
