/** The parser of INFO and CLUSTER INFO. Pure. */
import { sum } from '../base/platform/arrays.js';

export type InfoFields = ReadonlyMap<string, string>;

/** The `name:value` lines of a reply. A reply that is not text, such as an error, has no fields. */
export function infoFields(reply: unknown): Map<string, string> {
  const fields = new Map<string, string>();
  if (typeof reply !== 'string') return fields;
  // A value may contain a bare line feed, for example a path. It must not begin a field.
  for (const line of reply.split(reply.includes('\r\n') ? '\r\n' : '\n')) {
    const colon = line.indexOf(':');
    if (colon > 0) fields.set(line.slice(0, colon), line.slice(colon + 1));
  }
  return fields;
}

/** `standalone`, `cluster` or `sentinel`. Valkey has another name for the field. */
export function serverModeIn(info: InfoFields): string | undefined {
  return info.get('redis_mode') ?? info.get('server_mode');
}

/** The parts of a value such as `ip=10.0.0.1,port=6379`. */
export function fieldsOfValue(value: string): InfoFields {
  return new Map(value.split(',').map((part) => part.split('=', 2) as [string, string]));
}

export function keyCountsIn(info: InfoFields): Map<number, number> {
  const lines = [...info].filter(([name]) => /^db\d+$/.test(name));
  return new Map(
    lines.map(([name, value]) => [Number(name.slice(2)), Number(fieldsOfValue(value).get('keys'))]),
  );
}

export function keyCountIn(info: InfoFields): number {
  return sum(keyCountsIn(info).values());
}

export interface KeyCounts {
  readonly total: number;
  /** The number of keys without a time to live, which only a write can remove. */
  readonly persistent: number;
}

/** A malformed line counts as no keys. */
export function countKeys(info: InfoFields): KeyCounts {
  let [total, persistent] = [0, 0];
  for (const [name, value] of info) {
    if (!/^db\d+$/.test(name)) continue;
    const counts = fieldsOfValue(value);
    const [keys, expires] = [Number(counts.get('keys')), Number(counts.get('expires') ?? 0)];
    if (!Number.isSafeInteger(keys) || !(expires >= 0 && expires <= keys)) continue;
    total += keys;
    persistent += keys - expires;
  }
  return { total, persistent };
}
