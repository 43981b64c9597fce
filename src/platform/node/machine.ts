/** Facts and settings of the real machine that only `vedette serve` needs. */
import { hostname } from 'node:os';

export function machineName(): string {
  return hostname();
}

/** Files that this process and its children create from now on can be read by their user only. */
export function keepFilesPrivate(): void {
  process.umask(0o077);
}
