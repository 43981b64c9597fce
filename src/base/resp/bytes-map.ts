/**
 * A map and a set for keys that a peer chooses. Both keep the order of insertion, like JavaScript's own.
 *
 * JavaScript's collections are not safe for such keys. V8 hashes a string of more than 16 383 characters by its length,
 * and a string of up to ten digits by its value, so a peer can make all its keys collide. They also throw at 2^24 entries.
 */
import { NodeHashing } from '../platform/node/hashing.js';

const MAX_HASHED_KEY_LENGTH = 16_383;
/** Numeric strings with fewer digits are too few to form long collision chains. */
const MIN_COLLIDING_DIGITS = 7;
const MAX_COLLIDING_DIGITS = 10;
/** The first character of an alias. No byte string contains it. */
const ALIAS_MARK = '\u0100';
const ENTRIES_PER_SEGMENT = 2 ** 22;

const hashing = new NodeHashing();
/** Shared by all empty maps, and never written. Many maps stay empty, and creating a Map costs more than a command. */
const NO_SEGMENTS = [new Map<string, never>()];

/** Whether V8's hash of the string is one that a peer can predict. */
export function hasWeakHash(key: string): boolean {
  const length = key.length;
  if (length > MAX_COLLIDING_DIGITS) return length > MAX_HASHED_KEY_LENGTH;
  if (length < MIN_COLLIDING_DIGITS) return false;
  const first = key.charCodeAt(0);
  return first > 0x30 && first <= 0x39;
}

/** A string that uniquely represents the key, and that V8 hashes with its secret seed: the key itself, or an alias. */
export function safeKeyOf(key: string): string {
  if (!hasWeakHash(key)) return key;
  return ALIAS_MARK + (key.length > MAX_HASHED_KEY_LENGTH ? hashing.sha256Hex(key) : key);
}

/** Keys are byte strings. */
export class BytesMap<V> implements Iterable<[string, V]> {
  /** The values by key or alias. New entries go into the last segment. */
  private segments: Map<string, V>[] = NO_SEGMENTS;
  private count = 0;
  /** The keys by their aliases. */
  private originals: BytesMap<string> | null = null;

  constructor(entries?: Iterable<readonly [string, V]>) {
    if (entries !== undefined) for (const [key, value] of entries) this.set(key, value);
  }

  get size(): number {
    return this.count;
  }

  has(key: string): boolean {
    const name = safeKeyOf(key);
    return this.segmentOf(name).has(name);
  }

  get(key: string): V | undefined {
    const name = safeKeyOf(key);
    return this.segmentOf(name).get(name);
  }

  set(key: string, value: V): this {
    const name = safeKeyOf(key);
    if (this.segments === NO_SEGMENTS) this.segments = [new Map<string, V>()];
    let segment = this.segmentOf(name);
    if (segment.size >= ENTRIES_PER_SEGMENT && !segment.has(name)) {
      segment = new Map();
      this.segments.push(segment);
    }
    const sizeBefore = segment.size;
    this.count += segment.set(name, value).size - sizeBefore;
    if (name !== key) (this.originals ??= new BytesMap()).set(name, key);
    return this;
  }

  delete(key: string): boolean {
    const name = safeKeyOf(key);
    if (name !== key) this.originals?.delete(name);
    const isDeleted = this.segmentOf(name).delete(name);
    if (isDeleted) this.count--;
    return isDeleted;
  }

  clear(): void {
    for (const segment of this.segments) segment.clear();
    this.count = 0;
    this.originals = null;
  }

  *keys(): IterableIterator<string> {
    for (const segment of this.segments) for (const name of segment.keys()) yield this.keyOf(name);
  }

  *values(): IterableIterator<V> {
    for (const segment of this.segments) yield* segment.values();
  }

  *entries(): IterableIterator<[string, V]> {
    for (const segment of this.segments) for (const [name, value] of segment) yield [this.keyOf(name), value];
  }

  [Symbol.iterator](): IterableIterator<[string, V]> {
    return this.entries();
  }

  /** The segment that has the name, or else the last one. */
  private segmentOf(name: string): Map<string, V> {
    const segments = this.segments;
    const last = segments.length - 1;
    for (let i = 0; i < last; i++) if (segments[i].has(name)) return segments[i];
    return segments[last];
  }

  private keyOf(name: string): string {
    return this.originals?.get(name) ?? name;
  }
}

/** Members are byte strings. */
export class BytesSet implements Iterable<string> {
  private readonly members = new BytesMap<true>();

  constructor(members?: Iterable<string>) {
    if (members !== undefined) for (const member of members) this.add(member);
  }

  get size(): number {
    return this.members.size;
  }

  has(member: string): boolean {
    return this.members.has(member);
  }

  add(member: string): this {
    this.members.set(member, true);
    return this;
  }

  delete(member: string): boolean {
    return this.members.delete(member);
  }

  clear(): void {
    this.members.clear();
  }

  [Symbol.iterator](): IterableIterator<string> {
    return this.members.keys();
  }
}
