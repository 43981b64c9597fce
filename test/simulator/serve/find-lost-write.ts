/** Judges the list of a {@link ServedClient}. */
import { listAt } from '../checkers/each-command-once.js';
import type { ServedClient } from './served-client.js';
import type { ServedWorld } from './served-world.js';

/**
 * The reason why the masters do not have each acknowledged write once; null: they have.
 * @param mayBeLost whether the operator has accepted the loss of the writes from this time
 */
export function findLostWrite(
  world: ServedWorld,
  client: ServedClient,
  mayBeLost: (atMs: number) => boolean,
): string | null {
  const list = world.masters
    .flatMap((host) => world.serverOf(host) ?? [])
    .flatMap((server) => listAt(server, client.key));
  const numbers = new Set(list);
  if (numbers.size < list.length) return `${client.key} has a write twice`;
  const lost = [...client.acknowledged].filter(([number, atMs]) => !numbers.has(number) && !mayBeLost(atMs));
  if (lost.length === 0) return null;
  return `${client.key} lacks ${lost.length} of ${client.acknowledged.size} acknowledged writes, the first from ${Math.round(lost[0][1])} ms`;
}
