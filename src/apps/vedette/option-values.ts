/** Parsers for option values on the command line of `vedette`. */
import { InvalidArgumentError } from 'commander';
import { durationMs } from '../vedette-cli/durations.js';
import { parseAddress, type HostAndPort } from '../../client/address.js';
import { parseMemorySize } from '../../base/config/memory-units.js';
import { LAST_PORT } from '../topologies/ports/port-availability.js';
import { STOCK_NAMES } from '../topologies/stock-executables.js';
import { parseAddressArguments } from './address-argument.js';

export const SENTINEL_PORT = 26379;
export const SERVER_PORT = 6379;

/** A little less than half of the maximum delay of a Node timer. */
const MAX_DURATION_MS = 999_999_999;

export const ENGINE_NAMES = ['vedette', ...STOCK_NAMES] as const;
export type EngineName = (typeof ENGINE_NAMES)[number];

export function countFrom(min: number): (text: string) => number {
  return (text) => {
    const count = /^[0-9]{1,9}$/.test(text) ? Number(text) : NaN;
    if (!(count >= min)) throw new InvalidArgumentError(`It must be a number of at least ${min}.`);
    return count;
  };
}

/** Parses a time with a unit, or a number of milliseconds. */
export function millisecondsFrom(minMs: number): (text: string) => number {
  return (text) => {
    const ms = durationMs(text) ?? (/^[0-9]+$/.test(text) ? Number(text) : NaN);
    if (ms >= minMs && ms <= MAX_DURATION_MS) return ms;
    throw new InvalidArgumentError(
      `It must be a time such as 3s, or a number of milliseconds, from ${minMs}ms to 11d.`,
    );
  };
}

/** Returns milliseconds. The unit is required. */
export function parseDuration(text: string): number {
  const ms = durationMs(text) ?? 0;
  if (ms === 0) throw new InvalidArgumentError('It must be a duration such as 30m, 6h or 7d.');
  return ms;
}

/** Whether the value of an environment variable turns its flag off. */
export function isNo(value: string): boolean {
  return /^(|0|no|false|off)$/i.test(value);
}

export function portNumber(text: string): number {
  return portFrom(1, text);
}

/** 0 means any free port. */
export function portOrFree(text: string): number {
  return portFrom(0, text);
}

function portFrom(min: number, text: string): number {
  const port = countFrom(min)(text);
  if (port > LAST_PORT) throw new InvalidArgumentError(`There are ${LAST_PORT} ports.`);
  return port;
}

export function engineName(text: string): EngineName {
  const name = ENGINE_NAMES.find((known) => known === text);
  if (name === undefined)
    throw new InvalidArgumentError(
      'It must be vedette, redis, valkey, or stock for whichever of the two is installed.',
    );
  return name;
}

/** Parses an option that may be repeated, and may have a list with commas. */
export function addressesWithPort(
  defaultPort: number,
): (text: string, earlier?: readonly HostAndPort[]) => readonly HostAndPort[] {
  return (text, earlier = []) => {
    const addresses = parseAddressArguments(text).map(({ address }) => parseAddress(address, defaultPort));
    if (addresses.length > 0 && addresses.every((address) => address !== null))
      return [...earlier, ...addresses];
    throw new InvalidArgumentError('It must be host:port, or a URL, or a list of them with commas.');
  };
}

export function oneAddressWithPort(defaultPort: number): (text: string) => readonly HostAndPort[] {
  return (text) => {
    const addresses = addressesWithPort(defaultPort)(text);
    if (addresses.length > 1) throw new InvalidArgumentError('It must be one address.');
    return addresses;
  };
}

export function memorySize(text: string): number {
  const bytes = parseMemorySize(text);
  if (!(bytes >= 1)) throw new InvalidArgumentError('It must be a size such as 65536, 512kb or 32mb.');
  return bytes;
}
