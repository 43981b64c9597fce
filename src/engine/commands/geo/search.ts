/** Finds the members of a sorted set that lie in an area on the map. */
import { searched } from '../../../data/value-types/sorted-set/range-boundary.js';
import type { SortedSet } from '../../../data/value-types/sorted-set/sorted-set.js';
import type { ScoredList } from '../sorted-sets/scored-list.js';
import { Polygon, type Area } from './areas.js';
import {
  boundsOf,
  cellOf,
  codeOf,
  MAX_STEP,
  neighborOf,
  positionOf,
  type Bounds,
  type Cell,
} from './geohash.js';

/** Half the earth's circumference in meters, as Web Mercator defines it. */
const MERCATOR_MAX = 20037726.37;

/** The directions of a cell's neighbors, in search order. */
const EAST = [0, 0, 0, 1, -1, 1, -1, 1, -1] as const;
const NORTH = [0, 1, -1, 0, 0, 1, 1, -1, -1] as const;
const EVERYWHERE: Bounds = { west: -Infinity, east: Infinity, south: -Infinity, north: Infinity };

const candidate = { longitude: NaN, latitude: NaN };

/**
 * Adds the members in an area to a list, with their distances as scores.
 * @param limit the maximum number of results
 * @param scores receives the members' original scores, by item
 */
export function search(
  set: SortedSet,
  area: Area,
  limit: number,
  found: ScoredList,
  scores: number[] | null,
): void {
  const { bounds } = area;
  const { west, east, south, north } = outerBoundsOf(bounds);
  const cell = centerCellOf(area);
  const centerBounds = boundsOf(cell);
  const side = 1 << (MAX_STEP - cell.step);
  const visited: number[] = [];
  found.expect(set.size);
  set.rewind();
  for (let i = 0; i < EAST.length && found.size < limit; i++) {
    if (cell.step >= 2 && isOutOfReach(centerBounds, bounds, EAST[i], NORTH[i])) continue;
    const code = codeOf(neighborOf(cell, EAST[i], NORTH[i]));
    // On a grid of few cells, several directions lead to the same neighbor.
    if (cell.step < 2 && visited.includes(code)) continue;
    visited.push(code);
    const endScore = (code + 1) * side * side;
    let rank = set.countBefore(searched.atScore(code * side * side, false));
    for (const { size } = set; rank < size && found.size < limit; rank++) {
      const score = set.scoreAt(rank);
      if (score >= endScore) break;
      const position = positionOf(score, candidate);
      const { longitude, latitude } = position;
      if (longitude < west || longitude > east || latitude < south || latitude > north) continue;
      const distance = area.distanceOf(position);
      if (distance < 0) continue;
      set.seek(rank);
      found.add(set.bytes, set.start, set.end, distance);
      scores?.push(score);
    }
  }
}

/**
 * Bounds outside of which no distance needs to be computed. The bounds of an area are an estimate, which is off by less than
 * the margin if the area is small and does not cross the 180th meridian.
 */
function outerBoundsOf({ west, east, south, north }: Bounds): Bounds {
  const width = east - west;
  const height = north - south;
  if (!(width >= 0 && width < 20 && height < 20 && west > -179 && east < 179)) return EVERYWHERE;
  const margin = (width + height) / 100 + 1e-9;
  return { west: west - margin, east: east + margin, south: south - margin, north: north + margin };
}

/** The cell of the center, at the finest step at which it covers the area together with its neighbors. */
function centerCellOf(area: Area): Cell {
  const { center, bounds } = area;
  let cell = cellOf(center, estimatedStep(area.reachMeters, Math.abs(center.latitude)));
  if (cell.step > 1 && !covers(neighborOf(cell, -1, -1), neighborOf(cell, 1, 1), bounds))
    cell = cellOf(center, cell.step - 1);
  // Redis corrects its estimate only once. That is not always enough for a polygon, whose center can be far from its middle.
  while (area instanceof Polygon && cell.step > 1 && !covers(moved(cell, -1), moved(cell, 1), bounds))
    cell = cellOf(center, cell.step - 1);
  return cell;
}

function covers(southWest: Cell, northEast: Cell, bounds: Bounds): boolean {
  const { south, west } = boundsOf(southWest);
  const { north, east } = boundsOf(northEast);
  return north >= bounds.north && east >= bounds.east && south <= bounds.south && west <= bounds.west;
}

/** A diagonal neighbor, which may lie beyond the grid. */
function moved({ longitudeStripe, latitudeStripe, step }: Cell, by: number): Cell {
  return { longitudeStripe: longitudeStripe + by, latitudeStripe: latitudeStripe + by, step };
}

function estimatedStep(reachMeters: number, latitude: number): number {
  if (reachMeters === 0) return MAX_STEP;
  let step = latitude > 80 ? -3 : latitude > 66 ? -2 : -1;
  for (let meters = reachMeters; meters < MERCATOR_MAX; meters *= 2) step++;
  return Math.min(Math.max(step, 1), MAX_STEP);
}

/** A neighbor is not needed when the center's own cell extends beyond the area on that side. */
function isOutOfReach(centerBounds: Bounds, bounds: Bounds, east: number, north: number): boolean {
  return (
    (north < 0 && centerBounds.south < bounds.south) ||
    (north > 0 && centerBounds.north > bounds.north) ||
    (east < 0 && centerBounds.west < bounds.west) ||
    (east > 0 && centerBounds.east > bounds.east)
  );
}
