/**
 * A place belongs to one system. No server has a name that lasts, so a system is known by its histories, runs and addresses.
 *
 * A source that has none of them may be the same server after a move, or another one. It is refused if the place's system is
 * still there. Otherwise it counts as a further system, whose retention does not apply to the earlier backups.
 */
import { formatAddress, parseAddress, type HostAndPort } from '../../client/address.js';
import { delay } from '../../base/platform/delay.js';
import type { Platform } from '../../base/platform/platform.js';
import { BackupError } from './errors.js';
import { readCatalog, type Catalog } from './format/catalog.js';
import { Histories } from './format/histories.js';
import { recipientsOf } from './format/snapshots.js';
import type { Origin, SegmentHeader } from './format/types.js';
import type { Place } from './place.js';
import { answersOf, type Masters } from './taking/masters.js';
import { isNode, readServer, type ServerState } from './taking/server-state.js';
import { Servers } from './taking/servers.js';

/** A follower that runs stores a segment within this time. */
const FOLLOWER_PAUSE_MS = 6000;
const PROBE_LIMIT_MS = 3000;
const LOOPBACK = /^(localhost|127\..*|::1|0\.0\.0\.0)$/;

export interface Claimant {
  readonly machine: Pick<Platform, 'clock' | 'timers' | 'random'>;
  readonly masters: Masters;
  readonly place: Place;
}

export interface Claim {
  /** The id of the source's system in this place. */
  readonly system: string;
  readonly warning: string | null;
}

/** What a manifest tells of its source. */
export function originOf(
  masters: Masters,
  states: readonly ServerState[],
  system: string,
  keepMs: number | null,
): Origin {
  // Each machine has its own loopback address.
  const nameOf = (address: HostAndPort): string =>
    formatAddress(address) + (LOOPBACK.test(address.host) ? `@${masters.machineName}` : '');
  const addresses = [...masters.seeds, ...states.flatMap(({ address, replicas }) => [address, ...replicas])];
  return {
    ...masters.description,
    system,
    keepMs,
    masters: states.map(({ address }) => formatAddress(address)),
    addresses: [...new Set(addresses.map(nameOf))],
    ids: states.flatMap(idsOf),
  };
}

/**
 * @param follows the source is followed. Only then may it be a replica that was promoted while its master runs on.
 * @throws BackupError `FOREIGN` if another system has the place, `KEY` if plain data would come into an encrypted place
 */
export async function claimPlace(
  claimant: Claimant,
  catalog: Catalog,
  follows: boolean,
  signal: AbortSignal,
): Promise<Claim> {
  const { machine, masters, place } = claimant;
  const recipients = catalog.manifests.map(recipientsOf).findLast(({ length }) => length > 0);
  if (recipients !== undefined && place.encryptor === undefined)
    throw new BackupError(
      'KEY',
      `${place.description} is encrypted for ${recipients.join(', ')}. Pass public keys with ` +
        '--encrypt-to (--backup-encrypt-to for members), or use a new location for unencrypted backups.',
    );
  const states = await masters.read();
  const own = originOf(masters, states, '', null);
  const known = originsIn(catalog);
  const refuse = (owner: string): never => {
    throw foreignPlace(place, owner);
  };
  const newestMs = newestForeignMs(catalog, states);
  if (newestMs !== null && machine.clock.nowMs() - newestMs <= FOLLOWER_PAUSE_MS) {
    await delay(machine.timers, FOLLOWER_PAUSE_MS, signal);
    if ((newestForeignMs(await readCatalog(place), await masters.read()) ?? 0) > newestMs)
      refuse('its continuous backup is running');
  }

  const byId = known.findLast(({ ids }) => overlap(ids, own.ids));
  const byAddress = known.findLast(({ addresses }) => overlap(addresses, own.addresses));
  const parents = states.flatMap(({ parent }) => parent?.replid ?? []);
  const match = byId ?? byAddress ?? known.findLast(({ ids }) => overlap(ids, parents));
  // The system that came first keeps the place. A copy of its data is another system, although it has its history.
  const systems = [...new Set(known.map(({ system }) => system))];
  const mayBeFailover = byAddress !== undefined && (follows || own.kind !== 'server');
  const rivalCount =
    match === undefined
      ? systems.length
      : systems.indexOf(match.system) + Number(byId === undefined && !mayBeFailover);
  for (const system of systems.slice(0, rivalCount)) {
    const origins = known.filter((origin) => origin.system === system);
    const living = await livingMaster(masters, origins, own, byId === undefined && byAddress === undefined);
    if (living !== null) refuse(`its master ${living} still runs`);
    if (system !== match?.system && hasOutlasted(known, system, match?.system))
      refuse(`${origins[0].masters.join(', ')}, which is still backed up`);
  }

  const last = known.at(-1);
  // Earlier releases noted too little to tell a restart from another server.
  const system = match?.system ?? (last?.addresses.length === 0 ? last.system : undefined);
  if (system !== undefined || last === undefined)
    return { system: system ?? machine.random.hex(16), warning: null };
  const warning =
    `The earlier backups in ${place.description} are from ${last.masters.join(', ')}, and nothing ` +
    'shows that this is the same deployment. The last of them is kept, and the others expire by their ' +
    'own --keep';
  return { system: machine.random.hex(16), warning };
}

export function foreignPlace(place: Place, owner: string): BackupError {
  return new BackupError(
    'FOREIGN',
    `${place.description} holds the backups of another deployment: ${owner}. Use a separate location for each deployment.`,
  );
}

/** Whether a segment has a history of these masters. */
export function isSegmentOf(
  { pieces, checkpoints, forks }: SegmentHeader,
  states: readonly ServerState[],
): boolean {
  const positions = [...pieces, ...checkpoints.flatMap(({ shards }) => shards)];
  return overlap(
    [...positions.map(({ replid }) => replid), ...forks.map(({ parent }) => parent)],
    historiesOf(states),
  );
}

function historiesOf(states: readonly ServerState[]): string[] {
  return states.flatMap(({ replid, parent }) => [replid, parent?.replid ?? replid]);
}

/** Oldest first. */
function originsIn({ manifests, summaries, source }: Catalog): Origin[] {
  const ends = summaries.flatMap(({ spans }) => spans).at(-1)?.ends ?? [];
  return manifests
    .toSorted((a, b) => a.atMs - b.atMs)
    .map(({ origin, files }, at) => {
      const ids = files.flatMap(({ position }) => position?.replid ?? []);
      const noted = origin ?? { ...source, system: '', keepMs: null, masters: [], addresses: [], ids: [] };
      if (at < manifests.length - 1 || origin !== undefined) return { ...noted, ids: [...noted.ids, ...ids] };
      return {
        ...noted,
        masters: ends.map(({ master }) => master),
        ids: [...ids, ...ends.map(({ replid }) => replid)],
      };
    });
}

function idsOf(state: ServerState): string[] {
  return [
    state.replid,
    state.info.get('run_id') ?? state.replid,
    ...(isNode(state) ? [state.myself.id] : []),
  ];
}

function overlap(first: readonly string[], second: readonly string[]): boolean {
  return first.some((item) => second.includes(item));
}

/**
 * A master of the system's last backup that still runs, and is none of the source's.
 * @param logsIn the address may be another server's by now, so only the first backup of a source sends its password there
 */
async function livingMaster(
  { servers }: Masters,
  origins: readonly Origin[],
  own: Origin,
  logsIn: boolean,
): Promise<string | null> {
  const { masters, ids } = origins[origins.length - 1];
  const addresses = masters
    .filter((name) => !own.masters.includes(name))
    .flatMap((name) => parseAddress(name, 0) ?? []);
  const probes = new Servers(servers.platform, logsIn ? servers.credentials : {}, PROBE_LIMIT_MS);
  const states = await answersOf(addresses.map((address) => readServer(probes, address))).finally(() =>
    probes.close(),
  );
  const living = states.find(
    (state) => state.isMaster && overlap(idsOf(state), ids) && !overlap(idsOf(state), own.ids),
  );
  return living === undefined ? null : formatAddress(living.address);
}

/** Whether one run of a system was backed up both before and after a backup of another one. */
function hasOutlasted(known: readonly Origin[], system: string, other: string | undefined): boolean {
  const idsIn = (origins: readonly Origin[]): string[] =>
    origins.flatMap((origin) => (origin.system === system ? origin.ids : []));
  return known.some(
    (origin, at) =>
      origin.system === other &&
      known[at + 1]?.system === system &&
      overlap(idsIn(known.slice(0, at)), idsIn(known.slice(at))),
  );
}

/** The newest time of the stream, if its histories are not related to those of the masters. */
function newestForeignMs(catalog: Catalog, states: readonly ServerState[]): number | null {
  const span = catalog.summaries.flatMap(({ spans }) => spans).at(-1);
  const histories = new Histories(catalog);
  const own = historiesOf(states);
  const isOwn = span?.ends.some(({ replid }) => own.some((id) => histories.sharedUntil(replid, id) >= 0));
  return span === undefined || isOwn ? null : span.toMs;
}
