/** A client that has run a script at one shard expects EVALSHA to work at all. So a shard gets a script before its first call. */
import { toLowerAscii } from '../../../base/resp/ascii.js';
import { Kind } from '../../commands/kinds.js';
import type { ProxyContext } from '../../context.js';
import { commandOf } from '../order/command-part.js';
import type { ShardConnection } from './shard-connection.js';

const CALL = /^\*\d+\r\n\$(?:7\r\nevalsha|10\r\nevalsha_ro)\r\n\$40\r\n(\w{40})/i;
const MAX_CALL_BYTES = 80;
const MAX_DIGESTS = 10_000;

/** The digest that a command calls; null if it calls none. */
export function digestIn(bytes: Buffer, start: number, end: number): string | null {
  const match = CALL.exec(bytes.latin1Slice(start, Math.min(end, start + MAX_CALL_BYTES)));
  return match === null ? null : toLowerAscii(match[1]);
}

/** Returns false if the proxy does not know the script. */
export function loadScript(
  { scripts, platform }: ProxyContext,
  lane: ShardConnection,
  digest: string,
): boolean {
  const known = lane.shard.scripts;
  const state = known.get(digest);
  if (state === 'loaded' || state === scripts.additions) return state === 'loaded';
  if (known.size >= MAX_DIGESTS) known.clear();
  const source = scripts.find(digest, platform.hash);
  known.set(digest, source === null ? scripts.additions : 'loaded');
  if (source === null) return false;
  const sources = lane.shard.server.isVedette ? [source] : scripts.pinnable([source]);
  if (!lane.shard.server.isVedette) scripts.recordPinned(sources);
  for (const each of sources) lane.sendCommand(null, commandOf(scripts.loadCommand(each), Kind.Read));
  return true;
}
