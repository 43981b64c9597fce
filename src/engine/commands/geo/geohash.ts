/**
 * Positions as geohashes. Longitude and latitude are each divided into 2^step stripes, and the bits of the
 * two stripe numbers are interleaved. With 26 bits each, the result is a 52-bit integer, which a sorted set
 * stores as a score. The ranges and all formulas with a visible rounding are those of Redis.
 */

export interface Position {
  readonly longitude: number;
  readonly latitude: number;
}

/** A rectangle of the grid: the stripe numbers of its longitude and latitude. */
export interface Cell {
  readonly longitudeStripe: number;
  readonly latitudeStripe: number;
  /** Bits per stripe number, 1 to 26. */
  readonly step: number;
}

/** A rectangle in degrees. */
export interface Bounds {
  readonly west: number;
  readonly east: number;
  readonly south: number;
  readonly north: number;
}

export const MAX_STEP = 26;
export const EARTH_RADIUS_METERS = 6372797.560856;
export const GEOHASH_LENGTH = 11;
const MAX_LONGITUDE = 180;
/** The limit of Web Mercator; positions nearer to the poles are not on the grid. */
const MAX_LATITUDE = 85.05112878;
/** The limit in geohash texts. */
const POLE_LATITUDE = 90;
const ALPHABET = '0123456789bcdefghjkmnpqrstuvwxyz';
/** The easternmost longitude has a stripe of its own, so codes can exceed 52 bits. */
const CODE_LIMIT = 2 ** 54;
const HALF_STEP = MAX_STEP / 2;
const HALF_STEP_VALUES = 1 << HALF_STEP;
const HALF_CODE_VALUES = 1 << MAX_STEP;
/** The finest stripe as a fraction of the range. It is a power of two, so multiplying by it equals Redis's division. */
const FINEST_SHARE = 1 / HALF_CODE_VALUES;

export function isOnGrid({ longitude, latitude }: Position): boolean {
  return Math.abs(longitude) <= MAX_LONGITUDE && Math.abs(latitude) <= MAX_LATITUDE;
}

export function cellOf({ longitude, latitude }: Position, step: number, maxLatitude = MAX_LATITUDE): Cell {
  return {
    longitudeStripe: stripeOf(longitude, MAX_LONGITUDE, step),
    latitudeStripe: stripeOf(latitude, maxLatitude, step),
    step,
  };
}

function stripeOf(angle: number, max: number, step: number): number {
  return (((angle + max) / (2 * max)) * (1 << step)) | 0;
}

/** The degrees at which a stripe begins. */
function edgeOf(stripe: number, max: number, step: number): number {
  return -max + (stripe / (1 << step)) * (2 * max);
}

function middleOf(stripe: number, max: number): number {
  const middle =
    (-max + stripe * FINEST_SHARE * (2 * max) + (-max + (stripe + 1) * FINEST_SHARE * (2 * max))) / 2;
  return middle > max ? max : middle;
}

export function scoreOf(position: Position): number {
  return codeOf(cellOf(position, MAX_STEP));
}

/** The position of a score: the middle of its cell. @param into an object to reuse */
export function positionOf(score: number, into = { longitude: NaN, latitude: NaN }): Position {
  if (!(score > -1 && score < CODE_LIMIT)) return positionOfForeignScore(score);
  const high = (score / HALF_CODE_VALUES) | 0;
  const low = (score - high * HALF_CODE_VALUES) | 0;
  into.longitude = middleOf((evenBits(high >> 1) << HALF_STEP) | evenBits(low >> 1), MAX_LONGITUDE);
  into.latitude = middleOf((evenBits(high) << HALF_STEP) | evenBits(low), MAX_LATITUDE);
  return into;
}

export function boundsOf({ longitudeStripe, latitudeStripe, step }: Cell): Bounds {
  return {
    west: edgeOf(longitudeStripe, MAX_LONGITUDE, step),
    east: edgeOf(longitudeStripe + 1, MAX_LONGITUDE, step),
    south: edgeOf(latitudeStripe, MAX_LATITUDE, step),
    north: edgeOf(latitudeStripe + 1, MAX_LATITUDE, step),
  };
}

/** The grid wraps around at its edges. */
export function neighborOf(cell: Cell, east: -1 | 0 | 1, north: -1 | 0 | 1): Cell {
  return {
    longitudeStripe: nextStripe(cell.longitudeStripe, east, cell.step),
    latitudeStripe: nextStripe(cell.latitudeStripe, north, cell.step),
    step: cell.step,
  };
}

/** The upper end of a range has an extra stripe. A step from that stripe in either direction leads back into the grid. */
function nextStripe(stripe: number, direction: -1 | 0 | 1, step: number): number {
  return direction === 0 ? stripe : (stripe + direction) & ((1 << step) - 1);
}

/** Writes the geohash of a position in the usual format, whose latitudes range from pole to pole. */
export function writeGeohash(target: Buffer, position: Position): void {
  // 50 of the 52 bits fill ten characters; Redis always writes a zero as the eleventh.
  let rest = Math.floor(codeOf(cellOf(position, MAX_STEP, POLE_LATITUDE)) / 4) * ALPHABET.length;
  for (let i = GEOHASH_LENGTH - 1; i >= 0; i--) {
    const upper = Math.floor(rest / ALPHABET.length);
    target[i] = ALPHABET.charCodeAt(rest - upper * ALPHABET.length);
    rest = upper;
  }
}

/** The distance along the surface, by the haversine formula. */
export function distanceMeters(a: Position, b: Position): number {
  const v = Math.sin((radians(b.longitude) - radians(a.longitude)) / 2);
  if (v === 0) return latitudeDistanceMeters(a.latitude, b.latitude);
  const aLatitude = radians(a.latitude);
  const bLatitude = radians(b.latitude);
  const u = Math.sin((bLatitude - aLatitude) / 2);
  const h = u * u + Math.cos(aLatitude) * Math.cos(bLatitude) * v * v;
  return 2 * EARTH_RADIUS_METERS * Math.asin(Math.sqrt(h));
}

export function latitudeDistanceMeters(a: number, b: number): number {
  return EARTH_RADIUS_METERS * Math.abs(radians(b) - radians(a));
}

export function radians(angle: number): number {
  return angle * (Math.PI / 180);
}

export function degrees(angle: number): number {
  return angle / (Math.PI / 180);
}

/** Interleaves the bits of the stripe numbers, longitude first, in halves of 13 bits so that 32-bit arithmetic suffices. */
export function codeOf({ longitudeStripe, latitudeStripe }: Cell): number {
  const high = interleave(longitudeStripe >>> HALF_STEP, latitudeStripe >>> HALF_STEP);
  const low = interleave(longitudeStripe % HALF_STEP_VALUES, latitudeStripe % HALF_STEP_VALUES);
  return high * HALF_CODE_VALUES + low;
}

/** For a score outside the range of geohashes. Redis converts it to 64 bits and separates the even and odd bits. */
function positionOfForeignScore(score: number): Position {
  const bits = Number.isFinite(score)
    ? BigInt.asUintN(64, BigInt(Math.trunc(score)))
    : score > 0
      ? 0n
      : 1n << 63n;
  let [longitudeStripe, latitudeStripe] = [0, 0];
  for (let i = 31n; i >= 0n; i--) {
    longitudeStripe = longitudeStripe * 2 + Number((bits >> (2n * i + 1n)) & 1n);
    latitudeStripe = latitudeStripe * 2 + Number((bits >> (2n * i)) & 1n);
  }
  return {
    longitude: middleOf(longitudeStripe, MAX_LONGITUDE),
    latitude: middleOf(latitudeStripe, MAX_LATITUDE),
  };
}

function interleave(odd: number, even: number): number {
  return (spread(odd) << 1) | spread(even);
}

/** Puts a zero between the bits of a number below 2^16. */
function spread(value: number): number {
  let bits = value;
  bits = (bits | (bits << 8)) & 0x00ff00ff;
  bits = (bits | (bits << 4)) & 0x0f0f0f0f;
  bits = (bits | (bits << 2)) & 0x33333333;
  return (bits | (bits << 1)) & 0x55555555;
}

/** Extracts every other bit; the inverse of {@link spread}. */
function evenBits(value: number): number {
  let bits = value & 0x55555555;
  bits = (bits | (bits >>> 1)) & 0x33333333;
  bits = (bits | (bits >>> 2)) & 0x0f0f0f0f;
  bits = (bits | (bits >>> 4)) & 0x00ff00ff;
  return (bits | (bits >>> 8)) & 0x0000ffff;
}
