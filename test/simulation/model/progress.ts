/** When a group must serve, by the table in docs/guarantees.md, and whether it can. */
import type { Group } from './group.js';
import {
  bit,
  cached,
  forgetFiles,
  keyOfServers,
  nameOf,
  namesIn,
  NOBODY,
  placesIn,
  type Place,
  type State,
} from './state.js';

export class Progress {
  private readonly results = new Map<string, boolean>();

  constructor(private readonly group: Group) {}

  /** Tries each server as the one that never returns. Null if the others can serve wherever they must. */
  violationIn(state: State): string | null {
    const { servers } = state;
    const plain = forgetFiles(state);
    const wiped = servers.findIndex(({ kind }) => kind === 'wiped');
    for (const missing of wiped === NOBODY ? [NOBODY, ...servers.keys()] : [NOBODY]) {
      if (!mustServe(state, missing)) continue;
      const reachable = othersThan(state, missing);
      if (!cached(this.results, keyOfServers(plain, reachable), () => this.canServe(plain, reachable)))
        return `${namesIn(reachable)} cannot serve${missing === NOBODY ? '' : ` without ${nameOf(missing)}`}`;
    }
    return null;
  }

  /** The state when a master and these servers have done all that they can; null unless it acknowledges writes then. */
  settled(start: State, master: Place, reachable: number): State | null {
    const { group } = this;
    const followers = placesIn(reachable & ~bit(master)).filter(
      (each) => start.servers[each].kind !== 'wiped',
    );
    const present = followers.reduce((bits, place) => bits | bit(place), 0);
    let state: State | null = start;
    for (;;) {
      for (const place of followers) {
        state = group.follow(state, place, master, 'saves');
        if (state === null) return null;
      }
      const next: State | null = group.append(state, master) ?? group.propose(state, master, present);
      if (next === null) return group.canAcknowledge(state, master, present) ? state : null;
      state = next;
    }
  }

  /** A master whose term none of these servers ignores must go on by itself. Otherwise one of them must win an election. */
  private canServe(state: State, reachable: number): boolean {
    const { servers } = state;
    const places = placesIn(reachable);
    const term = Math.max(...places.map((place) => servers[place].promised));
    const master = places.find(
      (place) => servers[place].leading !== null && servers[place].promised === term,
    );
    if (master !== undefined) return this.settled(state, master, reachable) !== null;
    return places.some((candidate) => {
      const elected = this.group.elect(state, candidate, reachable);
      return elected !== null && this.settled(elected, candidate, reachable) !== null;
    });
  }
}

export function othersThan({ servers }: State, missing: Place): number {
  return (bit(servers.length) - 1) & ~(missing === NOBODY ? 0 : bit(missing));
}

/** The table. A server that has lost its disk answers as an empty one, and no other server is missing then. */
function mustServe({ servers, longAway, leftOut }: State, missing: Place): boolean {
  const isLeft = (place: Place): boolean => place !== missing && servers[place].kind === 'copy';
  const copies = [...servers.keys()].filter(isLeft);
  const isCertain =
    (missing !== NOBODY && missing === longAway) || copies.every((place) => !servers[place].isInDoubt);
  const hasWitness = servers.some(({ kind }) => kind === 'witness');
  if (!hasWitness) return missing === NOBODY || isCertain;
  if (copies.length === servers.length - 1) return true;
  return copies.every((place) => !(leftOut & bit(place))) && isCertain;
}
