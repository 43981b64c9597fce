/**
 * The cursors of SCAN, HSCAN, SSCAN and ZSCAN. A cursor means nothing to another server process, where the scan would miss keys.
 *
 * So the cursor that a client gets has a tag of the server's process in its high bits. A cursor with another tag starts the scan
 * again, which is correct because a scan may return a key several times. The tag needs no memory in the proxy, so a scan may
 * continue on any connection and through any proxy. Cursors stay below 2^53, because some clients keep them in a double.
 */
import { isWord } from '../../base/resp/ascii.js';
import { beginningOf } from '../framing/reply-scanner.js';

/** The cursors of servers outside a cluster are below this. */
const TAG_UNIT = 2 ** 34;
const TAG_COUNT = 2 ** 19 - 1;
const CURSOR_IN_REPLY = /^\*2\r\n\$[0-9]+\r\n([0-9]+)\r\n/;

/** @param digest a hash of something that identifies a server's process */
export function cursorTagFrom(digest: Buffer): number {
  return 1 + (digest.readUInt32BE(0) % TAG_COUNT);
}

/** 0 if the command's cursor has no tag. */
export function cursorTagOf(args: readonly string[]): number {
  const text = args[cursorIndex(args)] ?? '';
  const tag = /^[0-9]{11,16}$/.test(text) ? Math.floor(Number(text) / TAG_UNIT) : 0;
  return tag <= TAG_COUNT ? tag : 0;
}

export function withServerCursor(args: readonly string[], serverTag: number): readonly string[] {
  const tag = cursorTagOf(args);
  if (tag === 0) return args;
  const index = cursorIndex(args);
  return args.with(index, tag === serverTag ? String(Number(args[index]) % TAG_UNIT) : '0');
}

export function withTaggedCursor(reply: Buffer, serverTag: number): Buffer {
  const match = CURSOR_IN_REPLY.exec(beginningOf(reply));
  const cursor = Number(match?.[1]);
  if (match === null || cursor === 0 || cursor >= TAG_UNIT) return reply;
  const tagged = String(serverTag * TAG_UNIT + cursor);
  const header = Buffer.from(`*2\r\n$${tagged.length}\r\n${tagged}\r\n`, 'latin1');
  return Buffer.concat([header, reply.subarray(match[0].length)]);
}

function cursorIndex(args: readonly string[]): number {
  return isWord(args[0], 'scan') ? 1 : 2;
}
