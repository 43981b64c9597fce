/** Parsers for option values on the command line of `vedette`. */
import { InvalidArgumentError } from 'commander';
import { parseAddress, type HostAndPort } from '../client/address.js';
import { LAST_PORT } from '../topologies/ports/ports.js';
import { STOCK_NAMES } from '../topologies/stock-programs.js';

export const SENTINEL_PORT = 26379;
export const SERVER_PORT = 6379;

export const ENGINE_NAMES = ['vedette', ...STOCK_NAMES] as const;
export type EngineName = (typeof ENGINE_NAMES)[number];

export function countFrom(least: number): (text: string) => number {
  return (text) => {
    const count = /^[0-9]{1,9}$/.test(text) ? Number(text) : NaN;
    if (!(count >= least)) throw new InvalidArgumentError(`It must be a number from ${least} on.`);
    return count;
  };
}

export function portNumber(text: string): number {
  const port = countFrom(1)(text);
  if (port > LAST_PORT) throw new InvalidArgumentError(`There are ${LAST_PORT} ports.`);
  return port;
}

export function engineName(text: string): EngineName {
  const name = ENGINE_NAMES.find((known) => known === text);
  if (name === undefined)
    throw new InvalidArgumentError('It is vedette or stock, or redis or valkey to choose one.');
  return name;
}

/** Parses an option that may be repeated. */
export function addressesWithPort(
  defaultPort: number,
): (text: string, earlier?: readonly HostAndPort[]) => readonly HostAndPort[] {
  return (text, earlier = []) => {
    const address = parseAddress(text, defaultPort);
    if (address === null) throw new InvalidArgumentError('It must be host:port.');
    return [...earlier, address];
  };
}
