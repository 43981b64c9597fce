/**
 * Describes a master that accepts writes without a replica, with only a witness's vote. Its member logs that state, and `vedette status`
 * shows it.
 */
import type { Fields } from '../../client/printable-text.js';

export const ONLY_COPY_RISK = 'If it fails, the group waits until it is back.';
export const OUTDATED_ADVICE = 'If you have newer ones, restart it with those.';

/** @param info the INFO fields of a leading master */
export function isOnlyCopy(info: Fields | undefined): boolean {
  return info?.get('durable_copies') === '1' && info.get('durable_witnesses') === '1';
}

export function onlyCopyTitle(name: string): string {
  return `Only ${name} has the current data`;
}

export function outdatedTitle(name: string): string {
  return `The files of ${name} are outdated or truncated`;
}
