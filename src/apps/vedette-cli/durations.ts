/** Times with a unit on a command line. */

const UNITS_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};

/** The milliseconds of `500ms`, `1.5s`, `30m`, `6h`, `7d` or `4w`; null for any other text. */
export function durationMs(text: string): number | null {
  const [, count, unit] = /^([0-9]{1,11}(?:\.[0-9]+)?)(ms|[smhdw])$/.exec(text) ?? [];
  return count === undefined ? null : Math.round(Number(count) * UNITS_MS[unit]);
}

/** As {@link durationMs}, rounded up to whole seconds. */
export function durationSeconds(text: string): number | null {
  const ms = durationMs(text);
  return ms === null ? null : Math.ceil(ms / 1000);
}
