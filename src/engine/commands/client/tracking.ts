/** CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO: a client's settings for client-side caching. */
import { compareBytes, isWord } from '../../../base/resp/ascii.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import type { TrackingMode, TrackingState } from '../../server/keys/client-side-caching.js';
import { integerArgument } from '../arguments.js';
import { SYNTAX_ERROR } from '../error-texts.js';

interface Wanted {
  broadcast: boolean;
  optIn: boolean;
  optOut: boolean;
  noLoop: boolean;
  redirectTo: number;
  readonly prefixes: string[];
}

export function setTracking(client: Client, request: Request): void {
  const args = request.texts();
  const { server, reply } = client;
  const wanted = readWanted(client, args);
  if (wanted === null) return;
  if (isWord(args[2], 'off')) {
    server.tracking.disable(client);
    reply.ok();
    return;
  }
  if (!isWord(args[2], 'on')) return reply.error(SYNTAX_ERROR);
  const problem = problemOf(wanted, client.tracking);
  if (problem !== null) return reply.error(problem);
  const { noLoop, redirectTo, prefixes } = wanted;
  server.tracking.enable(client, { mode: modeOf(wanted), noLoop, redirectTo }, prefixes);
  reply.ok();
}

function readWanted(client: Client, args: readonly string[]): Wanted | null {
  const wanted: Wanted = {
    broadcast: false,
    optIn: false,
    optOut: false,
    noLoop: false,
    redirectTo: 0,
    prefixes: [],
  };
  for (let i = 3; i < args.length; i++) {
    const hasMore = i + 1 < args.length;
    if (isWord(args[i], 'redirect') && hasMore) {
      if (wanted.redirectTo !== 0) {
        client.reply.error('ERR A client can only redirect to a single other client');
        return null;
      }
      wanted.redirectTo = integerArgument(client, args[++i]);
      if (Number.isNaN(wanted.redirectTo)) return null;
      if (client.server.clients.find(wanted.redirectTo) === undefined) {
        client.reply.error('ERR The client ID you want redirect to does not exist');
        return null;
      }
    } else if (isWord(args[i], 'bcast')) {
      wanted.broadcast = true;
    } else if (isWord(args[i], 'optin')) {
      wanted.optIn = true;
    } else if (isWord(args[i], 'optout')) {
      wanted.optOut = true;
    } else if (isWord(args[i], 'noloop')) {
      wanted.noLoop = true;
    } else if (isWord(args[i], 'prefix') && hasMore) {
      wanted.prefixes.push(args[++i]);
    } else {
      client.reply.error(SYNTAX_ERROR);
      return null;
    }
  }
  return wanted;
}

/** Returns the error if the options conflict with each other or with the current tracking mode. */
function problemOf(wanted: Wanted, current: TrackingState | null): string | null {
  const { broadcast, optIn, optOut, prefixes } = wanted;
  const mode = current?.options.mode;
  if (!broadcast && prefixes.length > 0) return 'ERR PREFIX option requires BCAST mode to be enabled';
  if (mode !== undefined && (mode === 'broadcast') !== broadcast) {
    return (
      "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it " +
      'with a different mode.'
    );
  }
  if (broadcast && (optIn || optOut)) return 'ERR OPTIN and OPTOUT are not compatible with BCAST';
  if (optIn && optOut) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  if ((optIn && mode === 'opt-out') || (optOut && mode === 'opt-in')) {
    return (
      "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it " +
      'with a different mode.'
    );
  }
  return broadcast ? problemOfPrefixes(prefixes, [...(current?.prefixes ?? [])]) : null;
}

/** The prefixes of one client must not overlap, because the client would get several messages for one key. */
function problemOfPrefixes(prefixes: readonly string[], existing: readonly string[]): string | null {
  const index = firstOverlapping([...prefixes, ...existing]);
  if (index >= prefixes.length) return null;
  const prefix = prefixes[index];
  const overlaps = (other: string): boolean => overlap(prefix, other);
  const former = existing.find(overlaps);
  const other =
    former === undefined
      ? `another provided prefix '${prefixes.slice(index + 1).find(overlaps)}'`
      : `an existing prefix '${former}'`;
  return `ERR Prefix '${prefix}' overlaps with ${other}. Prefixes for a single client must not overlap.`;
}

/** The index of the first text that overlaps with another one; Infinity if none does. */
function firstOverlapping(texts: readonly string[]): number {
  // In sorted order, the texts that have a given text as their prefix follow it directly.
  const sorted = texts.map((_, index) => index).sort((a, b) => compareBytes(texts[a], texts[b]));
  let first = Infinity;
  let shortest = sorted[0];
  for (const index of sorted.slice(1)) {
    if (texts[index].startsWith(texts[shortest])) first = Math.min(first, shortest, index);
    else shortest = index;
  }
  return first;
}

function overlap(a: string, b: string): boolean {
  return a.startsWith(b) || b.startsWith(a);
}

function modeOf({ broadcast, optIn, optOut }: Wanted): TrackingMode {
  return broadcast ? 'broadcast' : optIn ? 'opt-in' : optOut ? 'opt-out' : 'default';
}

export function setCaching(client: Client, request: Request): void {
  const { tracking, reply } = client;
  const wanted = isWord(request.text(2), 'yes');
  if (tracking === null) {
    reply.error(
      'ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled',
    );
  } else if (!wanted && !isWord(request.text(2), 'no')) {
    reply.error(SYNTAX_ERROR);
  } else if (wanted && tracking.options.mode !== 'opt-in') {
    reply.error('ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.');
  } else if (!wanted && tracking.options.mode !== 'opt-out') {
    reply.error('ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.');
  } else {
    tracking.caching = true;
    reply.ok();
  }
}

export function getRedirection(client: Client): void {
  client.reply.integer(client.tracking?.options.redirectTo ?? -1);
}

export function trackingInfo(client: Client): void {
  const { reply, tracking } = client;
  const flags = tracking === null ? ['off'] : flagsOf(tracking);
  reply.mapHeader(3);
  reply.bulk('flags');
  reply.setHeader(flags.length);
  for (const flag of flags) reply.bulk(flag);
  reply.bulk('redirect');
  getRedirection(client);
  reply.bulk('prefixes');
  reply.arrayHeader(tracking?.prefixes.size ?? 0);
  for (const prefix of tracking?.prefixes ?? []) reply.bulk(prefix);
}

function flagsOf({ options, caching, redirectionBroken }: TrackingState): string[] {
  const flags = ['on'];
  if (options.mode === 'broadcast') flags.push('bcast');
  if (options.mode === 'opt-in') flags.push('optin', ...(caching ? ['caching-yes'] : []));
  if (options.mode === 'opt-out') flags.push('optout', ...(caching ? ['caching-no'] : []));
  if (options.noLoop) flags.push('noloop');
  if (redirectionBroken) flags.push('broken_redirect');
  return flags;
}
