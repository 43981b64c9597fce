/** Reads the arguments of GEOSEARCH and GEOSEARCHSTORE, and of the older GEORADIUS and GEORADIUSBYMEMBER. */
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import type { SortedSet } from '../../../data/value-types/sorted-set/sorted-set.js';
import { doubleAt, integerAt } from '../arguments.js';
import { SYNTAX_ERROR } from '../error-texts.js';
import { findMember } from '../sorted-sets/members.js';
import { Box, Circle, Polygon, type Area } from './areas.js';
import { positionAt, unitAt } from './arguments.js';
import { positionOf, type Position } from './geohash.js';

/** The differences between the commands. */
export interface SearchForm {
  /** The source of center and radius: fixed arguments, or options. */
  readonly center: 'position' | 'member' | 'options';
  /** STORE: not supported, an option, or the key in the first argument. */
  readonly store: 'never' | 'option' | 'always';
}

/** Each method that reads arguments returns false after an error reply. */
export class SearchQuery {
  unitMeters = 1;
  withDistance = false;
  withHash = false;
  withPosition = false;
  /** 1 for the nearest first, -1 for the farthest first. */
  direction: 1 | -1 | null = null;
  /** COUNT: the maximum number of results. */
  count = Infinity;
  /** ANY: return the first members found instead of the nearest ones. */
  any = false;
  /** The index of the key for the result; 0 for none. */
  storeIndex = 0;
  storesDistance = false;
  shape: 'circle' | 'box' | 'polygon' | null = null;
  private centerKind: 'member' | 'position' | null = null;
  /** The center of the search. For FROMMEMBER it stays null if the key does not exist. */
  private center: Position | null = null;
  /** The width in the client's unit. For a circle it is the radius. */
  private width = 0;
  private height = 0;
  private vertices: Position[] | null = null;
  private next = 2;

  constructor(
    private readonly client: Client,
    private readonly request: Request,
    private readonly form: SearchForm,
    private readonly set: SortedSet,
  ) {}

  get area(): Area | null {
    const { center, unitMeters, vertices } = this;
    if (vertices !== null) return new Polygon(vertices);
    if (center === null) return null;
    const width = this.width * unitMeters;
    return this.shape === 'circle'
      ? new Circle(center, width)
      : new Box(center, width / 2, (this.height * unitMeters) / 2);
  }

  read(): boolean {
    const { center, store } = this.form;
    if (store === 'always') {
      this.storeIndex = 1;
      this.next = 3;
    }
    // Without the key a member gives no center. The options are still checked, and decide the form of the reply.
    if (center === 'member' && this.set.size === 0) this.next = 5;
    else if (center !== 'options' && !(this.readCenter(center) && this.readSize('circle'))) return false;
    while (this.next < this.request.count) if (!this.readOption(this.next++)) return false;
    return this.isConsistent();
  }

  private readOption(index: number): boolean {
    const { request, form } = this;
    const hasValue = this.next < request.count;
    if (request.isWord(index, 'withdist')) this.withDistance = true;
    else if (request.isWord(index, 'withhash')) this.withHash = true;
    else if (request.isWord(index, 'withcoord')) this.withPosition = true;
    else if (request.isWord(index, 'any')) this.any = true;
    else if (request.isWord(index, 'asc')) this.direction = 1;
    else if (request.isWord(index, 'desc')) this.direction = -1;
    else if (form.store === 'always' && request.isWord(index, 'storedist')) this.storesDistance = true;
    else if (hasValue && request.isWord(index, 'count')) {
      this.count = integerAt(this.client, request, this.next++);
      return this.count <= 0 ? this.refuse('ERR COUNT must be > 0') : this.count > 0;
    } else if (
      hasValue &&
      form.store === 'option' &&
      (request.isWord(index, 'store') || request.isWord(index, 'storedist'))
    ) {
      this.storeIndex = this.next++;
      this.storesDistance = request.isWord(index, 'storedist');
    } else return form.center === 'options' ? this.readAreaOption(index) : this.refuse(SYNTAX_ERROR);
    return true;
  }

  private readAreaOption(index: number): boolean {
    const { request, centerKind, shape } = this;
    const left = request.count - this.next;
    if (shape !== 'polygon') {
      if (left >= 1 && centerKind !== 'position' && request.isWord(index, 'frommember'))
        return this.readCenter('member');
      if (left >= 2 && centerKind !== 'member' && request.isWord(index, 'fromlonlat'))
        return this.readCenter('position');
      if (left >= 2 && shape !== 'box' && request.isWord(index, 'byradius')) return this.readSize('circle');
      if (left >= 3 && shape !== 'circle' && request.isWord(index, 'bybox')) return this.readSize('box');
    }
    const mayBePolygon = left >= 2 && centerKind === null && (shape === null || shape === 'polygon');
    return mayBePolygon && request.isWord(index, 'bypolygon')
      ? this.readPolygon()
      : this.refuse(SYNTAX_ERROR);
  }

  private readCenter(kind: 'member' | 'position'): boolean {
    const { request, set, next } = this;
    this.centerKind = kind;
    this.next += kind === 'member' ? 1 : 2;
    if (kind === 'position') return (this.center = positionAt(this.client, request, next)) !== null;
    if (findMember(set, request, next)) this.center = positionOf(set.score);
    else if (set.size > 0) return this.refuse('ERR could not decode requested zset member');
    return true;
  }

  private readSize(shape: 'circle' | 'box'): boolean {
    const { client, request } = this;
    const isBox = shape === 'box';
    this.shape = shape;
    this.width = doubleAt(
      client,
      request,
      this.next++,
      isBox ? 'ERR need numeric width' : 'ERR need numeric radius',
    );
    if (Number.isNaN(this.width)) return false;
    if (isBox) this.height = doubleAt(client, request, this.next++, 'ERR need numeric height');
    if (Number.isNaN(this.height)) return false;
    if (this.width < 0 || this.height < 0)
      return this.refuse(`ERR ${isBox ? 'height or width' : 'radius'} cannot be negative`);
    this.unitMeters = unitAt(client, request, this.next++);
    return !Number.isNaN(this.unitMeters);
  }

  private readPolygon(): boolean {
    const { client, request } = this;
    const count = request.safeInteger(this.next++);
    if (count !== (count | 0)) return this.refuse('ERR invalid number of vertices');
    if (count < 3 || 2 * count > request.count - this.next)
      return this.refuse('ERR GEOSEARCH BYPOLYGON must have at least 3 vertices');
    this.shape = 'polygon';
    for (this.vertices = []; this.vertices.length < count; this.next += 2) {
      const vertex = positionAt(client, request, this.next);
      if (vertex === null) return false;
      this.vertices.push(vertex);
    }
    return true;
  }

  private isConsistent(): boolean {
    const { form, request } = this;
    if (this.storeIndex !== 0 && (this.withDistance || this.withHash || this.withPosition)) {
      const what = form.store === 'always' ? 'GEOSEARCHSTORE' : 'STORE option in GEORADIUS';
      return this.refuse(`ERR ${what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`);
    }
    if (form.center === 'options' && this.centerKind === null && this.shape !== 'polygon')
      return this.refuse(
        `ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ${request.text(0)}`,
      );
    if (form.center === 'options' && this.shape === null)
      return this.refuse(`ERR exactly one of BYRADIUS and BYBOX can be specified for ${request.text(0)}`);
    return (
      !this.any || this.count !== Infinity || this.refuse('ERR the ANY argument requires COUNT argument')
    );
  }

  private refuse(error: string): false {
    this.client.reply.error(error);
    return false;
  }
}
