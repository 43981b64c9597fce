/** Formats amounts as short texts, for the terminal and for the dashboard. Pure, and without imports, because browsers run it too. */

const BYTE_UNITS = ['B', 'kB', 'MB', 'GB', 'TB'];

/** `512 B`, `1.5 MB`. A unit is 1024 of the previous one, as in INFO. */
export function formatBytes(bytes: number): string {
  const power = Math.min(Math.floor(Math.log2(Math.max(1, bytes)) / 10), BYTE_UNITS.length - 1);
  return `${shortNumber(bytes / 1024 ** power)} ${BYTE_UNITS[power]}`;
}

/** `850 ms`, `1.1 s`, `5 min`, `3 days`. */
export function formatDuration(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 120_000) return `${shortNumber(ms / 1000)} s`;
  const minutes = ms / 60_000;
  if (minutes < 120) return `${Math.floor(minutes)} min`;
  return minutes < 48 * 60 ? `${Math.floor(minutes / 60)} hours` : `${Math.floor(minutes / 1440)} days`;
}

/** `1 replica`, `2 replicas`. */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** `a, b, c and 4 more`. */
export function listed(items: readonly string[], maxItems = 3): string {
  const shown = items.slice(0, maxItems).join(', ');
  return items.length > maxItems ? `${shown} and ${items.length - maxItems} more` : shown;
}

/** `a`, `a and b`, `a, b and c`, `a, b, c and 4 more`. */
export function enumerated(items: readonly string[]): string {
  if (items.length < 2 || items.length > 4) return listed(items);
  return `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`;
}

function shortNumber(value: number): string {
  return String(value < 10 ? Math.round(value * 10) / 10 : Math.round(value));
}

/** A text that ends with a colon announces a command, so it comes last. Of several such texts only the last one keeps its colon. */
export function joinedSentences(texts: readonly string[]): string {
  return [...new Set(texts)]
    .filter((text) => text !== '')
    .sort((a, b) => Number(a.endsWith(':')) - Number(b.endsWith(':')))
    .map((text, index, all) => (index < all.length - 1 ? text.replace(/:$/, ' (see below).') : text))
    .join(' ');
}

/** Begins a sentence with a clause. A clause that begins with a name or an address stays as it is. */
export function capitalized(clause: string): string {
  return clause.replace(
    /^(?:it|its|the|most|if|no|not|none|several|only|another|this) /,
    (word) => word[0].toUpperCase() + word.slice(1),
  );
}

/** Splits a text after each full stop that is outside of quotes and parentheses. */
export function sentencesOf(text: string): string[] {
  return text.split(/(?<=\.) (?![^()]*\))(?=(?:[^"]*"[^"]*")*[^"]*$)/).filter((sentence) => sentence !== '');
}
