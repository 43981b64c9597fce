/**
 * A blocked XREAD is resent after a broken link, a failover or a slot move. `$` and `+` would then mean a later position, and the client
 * would miss entries. So the proxy first looks up the last id of each such stream, and sends that id instead.
 */
import { isWord } from '../../base/resp/ascii.js';
import { elementsOf, isErrorReply } from '../framing/reply-scanner.js';
import type { CommandQueue } from '../state/command-queue.js';
import { Kind } from './kinds.js';

/**
 * A lookup slower than this has waited for a server, so other clients may have added entries meanwhile. A faster one is no different from
 * the command's own trip to the server, and is not worth a further round trip.
 */
const USUAL_ROUND_TRIP_MS = 20;
const LAST_SEQUENCE = '18446744073709551615';

interface StreamEnd {
  readonly key: string;
  readonly idIndex: number;
}

export interface StreamEndRequest {
  readonly key: string;
  readonly args: readonly string[];
}

export interface StreamEndRequester {
  /**
   * A Vedette server is queried with XREAD, which needs no further permission. Redis 7.0 lacks its `+`, and 7.4 may hide the last entry.
   */
  readonly isVedette: boolean;
  /** How long the command has been waiting for its turn at a server; 0 if only the server decides its position. */
  waitedMs(): number;
  /** Sends each request to the server of its key. Does not call back if the command has failed. */
  request(requests: readonly StreamEndRequest[], then: (replies: readonly Buffer[]) => void): void;
}

/** The streams of an XREAD that are read from their ends. */
export function streamEndsIn(args: readonly string[]): StreamEnd[] {
  const first = args.findIndex((arg) => isWord(arg, 'streams')) + 1;
  const count = (args.length - first) / 2;
  if (first === 0 || !Number.isInteger(count)) return [];
  return args
    .slice(first, first + count)
    .map((key, at) => ({ key, idIndex: first + count + at }))
    .filter(({ idIndex }) => args[idIndex] === '$' || args[idIndex] === '+');
}

/** Whether an XREAD could miss entries if it were resent, because the last id of one of its streams is unresolved. */
export function hasOpenEnd(args: readonly string[]): boolean {
  return streamEndsIn(args).some(({ idIndex }) => args[idIndex] === '$');
}

/**
 * Whether a command in flight before an XREAD may add to one of its streams. The XREAD must not treat such an entry as new, however late it
 * is added.
 */
export function followsPipelinedAdd(queue: CommandQueue, number: number, args: readonly string[]): boolean {
  const ends = streamEndsIn(args);
  for (let earlier = queue.head; earlier < number; earlier++) {
    const kind = queue.kindOf(earlier);
    if (kind === Kind.Read) continue;
    if (kind !== Kind.Write || !queue.isKept(earlier) || ends.length > 1) return true;
    if (queue.bytesOf(earlier).includes(ends[0].key, 0, 'latin1')) return true;
  }
  return false;
}

/**
 * Replaces `$` and `+` in an XREAD with ids.
 * @param then receives the command with ids. A stream whose lookup has failed keeps its sign, so that XREAD returns its own error.
 */
export function resolveStreamEnds(
  args: readonly string[],
  requester: StreamEndRequester,
  then: (resolved: readonly string[]) => void,
): void {
  const ends = streamEndsIn(args);
  const { isVedette } = requester;
  const requests = ends.map(({ key }) => ({
    key,
    args: isVedette
      ? ['XREAD', 'COUNT', '1', 'STREAMS', key, '+']
      : ['XREVRANGE', key, '+', '-', 'COUNT', '1'],
  }));
  requester.request(requests, (replies) => {
    const resolved = [...args];
    const filled: { readonly idIndex: number; readonly lastMs: number }[] = [];
    for (const [at, reply] of replies.entries()) {
      if (isErrorReply(reply)) continue;
      const { idIndex } = ends[at];
      const lastId = firstIdIn(isVedette ? entriesIn(reply) : reply);
      if (lastId === null || args[idIndex] === '$') resolved[idIndex] = lastId ?? '0-0';
      if (lastId !== null) filled.push({ idIndex, lastMs: parseInt(lastId) });
    }
    const waitedMs = requester.waitedMs();
    if (waitedMs < USUAL_ROUND_TRIP_MS || filled.length === 0) return then(resolved);
    // Generated ids contain the server's time, so they show which entries are newer than the command.
    requester.request([{ key: ends[0].key, args: ['TIME'] }], ([time]) => {
      const [seconds, microseconds] = isErrorReply(time) ? [] : elementsOf(time).map(textIn).map(Number);
      const nowMs = seconds * 1000 + microseconds / 1000;
      const dueMs = Math.floor(nowMs - waitedMs);
      for (const { idIndex, lastMs } of filled)
        if (lastMs > dueMs && lastMs <= nowMs) resolved[idIndex] = `${dueMs}-${LAST_SEQUENCE}`;
      then(resolved);
    });
  });
}

/** The entries in the reply to an XREAD of one stream. RESP3 has a map where RESP2 has pairs. */
function entriesIn(reply: Buffer): Buffer | undefined {
  const elements = elementsOf(reply);
  return (elements.length === 1 ? elementsOf(elements[0]) : elements).at(1);
}

function firstIdIn(entries: Buffer | undefined): string | null {
  const entry = entries === undefined ? undefined : elementsOf(entries).at(0);
  const id = entry === undefined ? undefined : elementsOf(entry).at(0);
  return id === undefined ? null : textIn(id);
}

function textIn(bulk: Buffer): string {
  return bulk.latin1Slice(bulk.indexOf('\n') + 1, bulk.length - 2);
}
