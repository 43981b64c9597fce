/** Lets the server withhold a reply that is too large. A server does not evict while a script runs. */
import type { WireReply } from '../../../base/resp/reply-reader.js';
import { textOf } from '../../backup/restoring/target-link.js';
import type { Args } from '../../backup/taking/source-connections.js';

/**
 * The script counts 48 extra bytes for each item, for its framing and its form in Lua. Since Redis 7.4 Lua's memory counts against
 * `maxmemory`, so the script collects its garbage. Only a returned reply stays there until the next call.
 */
const SCRIPT = `local function bytesOf(item)
  if type(item) == 'string' then return 48 + #item end
  local bytes = 48
  if type(item) == 'table' then for _, each in ipairs(item) do bytes = bytes + bytesOf(each) end end
  return bytes
end
local reply = redis.pcall(unpack(ARGV, 2))
if type(reply) == 'table' and reply.err then return reply end
local bytes = bytesOf(reply)
if bytes > tonumber(ARGV[1]) then reply = bytes end
collectgarbage()
return reply`;

/** @param args a command that reads only `keys`, and whose reply is no integer */
export function boundedCommand(keys: Args, args: Args, limitBytes: number, isOldRedis: boolean): Args {
  return [isOldRedis ? 'EVAL' : 'EVAL_RO', SCRIPT, String(keys.length), ...keys, String(limitBytes), ...args];
}

/** The size of the reply that the server has withheld. Null if this is the reply itself. */
export function withheldBytes(reply: WireReply): number | null {
  return 'digits' in reply ? Number(textOf(reply)) : null;
}

export function isScriptDenied(reply: WireReply): boolean {
  return reply.type === 'error' && /^(NOPERM|ERR unknown command)/.test(reply.text);
}
