/** Facts and settings of the real machine that only `vedette serve` needs. */
import { existsSync, readFileSync } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';
import { isError } from '../is-error.js';

export function machineName(): string {
  return hostname();
}

/** The addresses of the interfaces that are up. None if a sandbox hides them. */
export function interfaceAddresses(): string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((each) => each?.map(({ address }) => address) ?? []);
  } catch (error) {
    if (isError(error) && 'syscall' in error) return [];
    throw error;
  }
}

/** Whether Linux lets a process listen on addresses of other machines. */
export function mayBindAnyAddress(): boolean {
  return ['ipv4', 'ipv6']
    .map((family) => `/proc/sys/net/${family}/ip_nonlocal_bind`)
    .some((path) => existsSync(path) && readFileSync(path, 'latin1').trim() !== '0');
}

/** Files that this process and its children create from now on can be read by their user only. */
export function keepFilesPrivate(): void {
  process.umask(0o077);
}
