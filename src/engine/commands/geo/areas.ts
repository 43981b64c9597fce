/** The areas of a search on the map: a circle, a box or a polygon. Lengths are in meters. */
import {
  degrees,
  distanceMeters,
  EARTH_RADIUS_METERS,
  latitudeDistanceMeters,
  radians,
  type Bounds,
  type Position,
} from './geohash.js';

export interface Area {
  readonly center: Position;
  readonly bounds: Bounds;
  /** The distance from the center to the farthest corner. */
  readonly reachMeters: number;
  /** The distance of a position from the center; -1 when it lies outside of the area. */
  distanceOf(position: Position): number;
}

export class Circle implements Area {
  readonly bounds: Bounds;

  constructor(
    readonly center: Position,
    readonly reachMeters: number,
  ) {
    this.bounds = boundsAround(center, reachMeters, reachMeters);
  }

  distanceOf(position: Position): number {
    const distance = distanceMeters(this.center, position);
    return distance > this.reachMeters ? -1 : distance;
  }
}

export class Box implements Area {
  readonly bounds: Bounds;
  readonly reachMeters: number;

  constructor(
    readonly center: Position,
    private readonly halfWidth: number,
    private readonly halfHeight: number,
  ) {
    this.bounds = boundsAround(center, halfWidth, halfHeight);
    this.reachMeters = Math.sqrt(halfWidth * halfWidth + halfHeight * halfHeight);
  }

  distanceOf(position: Position): number {
    const { center } = this;
    if (latitudeDistanceMeters(position.latitude, center.latitude) > this.halfHeight) return -1;
    const sameLatitude = { longitude: center.longitude, latitude: position.latitude };
    return distanceMeters(position, sameLatitude) > this.halfWidth ? -1 : distanceMeters(center, position);
  }
}

/** As in Valkey, the edges are straight in degrees, and the center is the mean of the vertices in space. */
export class Polygon implements Area {
  readonly center: Position;
  readonly bounds: Bounds;
  readonly reachMeters: number = 0;

  constructor(private readonly vertices: readonly Position[]) {
    let [x, y, z] = [0, 0, 0];
    let [west, east, south, north] = [Infinity, -Infinity, Infinity, -Infinity];
    for (const { longitude, latitude } of vertices) {
      x += Math.cos(radians(latitude)) * Math.cos(radians(longitude));
      y += Math.cos(radians(latitude)) * Math.sin(radians(longitude));
      z += Math.sin(radians(latitude));
      west = Math.min(west, longitude);
      east = Math.max(east, longitude);
      south = Math.min(south, latitude);
      north = Math.max(north, latitude);
    }
    this.center = {
      longitude: degrees(Math.atan2(y, x)),
      latitude: degrees(Math.atan2(z, Math.sqrt(x * x + y * y))),
    };
    this.bounds = { west, east, south, north };
    for (const longitude of [west, east])
      for (const latitude of [south, north])
        this.reachMeters = Math.max(this.reachMeters, distanceMeters(this.center, { longitude, latitude }));
  }

  /** A position is inside if a ray from it to the east crosses an odd number of edges. */
  distanceOf(position: Position): number {
    const { longitude, latitude } = position;
    let isInside = false;
    let previous = this.vertices[this.vertices.length - 1];
    for (const vertex of this.vertices) {
      if (vertex.latitude > latitude !== previous.latitude > latitude) {
        const eastward = (previous.longitude - vertex.longitude) * (latitude - vertex.latitude);
        if (longitude < eastward / (previous.latitude - vertex.latitude) + vertex.longitude)
          isInside = !isInside;
      }
      previous = vertex;
    }
    return isInside ? distanceMeters(this.center, position) : -1;
  }
}

/** Near a pole, a distance spans more degrees of longitude. */
function boundsAround({ longitude, latitude }: Position, halfWidth: number, halfHeight: number): Bounds {
  const height = degrees(halfHeight / EARTH_RADIUS_METERS);
  const widestLatitude = latitude < 0 ? latitude - height : latitude + height;
  const width = degrees(halfWidth / EARTH_RADIUS_METERS / Math.cos(radians(widestLatitude)));
  return {
    west: longitude - width,
    east: longitude + width,
    south: latitude - height,
    north: latitude + height,
  };
}
