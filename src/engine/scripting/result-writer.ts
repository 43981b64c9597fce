/** Writes the value that a script returned as the reply to its client. */
import { withoutLineBreaks } from '../../base/resp/ascii.js';
import type { ReplySink, ProtocolVersion } from '../../base/resp/reply-sink.js';
import { toInt64 } from './lua/library/format.js';
import { formatDouble } from '../../base/resp/numbers.js';
import { formatGeneral } from './lua/numbers.js';
import { LuaTable } from './lua/table.js';
import type { LuaValue } from './lua/value.js';

/** A table that is nested deeper is replaced by an error in the reply. */
const MAX_DEPTH = 1000;

/** @param scriptProtocol the protocol that the script chose with redis.setresp: it decides how booleans are written */
export function writeResult(
  reply: ReplySink,
  value: LuaValue,
  scriptProtocol: ProtocolVersion,
  depth = 0,
): void {
  if (typeof value === 'string') reply.bulk(value);
  else if (typeof value === 'number') writeInteger(reply, value);
  else if (value instanceof LuaTable) writeTable(reply, value, scriptProtocol, depth);
  else if (typeof value === 'boolean' && scriptProtocol === 3) reply.boolean(value);
  else if (value === true) reply.integer(1);
  else reply.nullBulk();
}

function writeInteger(reply: ReplySink, value: number): void {
  const truncated = Math.trunc(value);
  if (Number.isSafeInteger(truncated)) reply.integer(truncated === 0 ? 0 : truncated);
  else reply.bigInteger(toInt64(value));
}

function writeTable(reply: ReplySink, table: LuaTable, scriptProtocol: ProtocolVersion, depth: number): void {
  if (depth > MAX_DEPTH) return reply.error('ERR reached lua stack limit');
  if (table.isList) {
    writeArray(reply, table, scriptProtocol, depth);
    return;
  }
  const error = table.getString('err');
  if (typeof error === 'string') return reply.error(withoutDash(error));
  const status = table.getString('ok');
  if (typeof status === 'string') {
    if (status === 'OK') reply.ok();
    else reply.simple(withoutLineBreaks(status));
    return;
  }
  const double = table.getString('double');
  if (typeof double === 'number') {
    reply.double(double);
    return;
  }
  const map = table.getString('map');
  if (map instanceof LuaTable) {
    reply.mapHeader(map.entryCount);
    map.forEach((key, element) => {
      writeResult(reply, key, scriptProtocol, depth + 1);
      writeResult(reply, element, scriptProtocol, depth + 1);
    });
    return;
  }
  const set = table.getString('set');
  if (set instanceof LuaTable) {
    reply.setHeader(set.entryCount);
    set.forEach((key) => writeResult(reply, key, scriptProtocol, depth + 1));
    return;
  }
  const bigNumber = table.getString('big_number');
  if (typeof bigNumber === 'string') {
    reply.bigNumber(withoutLineBreaks(bigNumber));
    return;
  }
  if (!writeVerbatim(reply, table.getString('verbatim_string'))) {
    writeArray(reply, table, scriptProtocol, depth);
  }
}

function writeVerbatim(reply: ReplySink, verbatim: LuaValue): boolean {
  if (!(verbatim instanceof LuaTable)) return false;
  const format = verbatim.getString('format');
  const text = verbatim.getString('string');
  if (typeof format !== 'string' || typeof text !== 'string') return false;
  reply.verbatim(format.slice(0, 3).padEnd(3), text);
  return true;
}

/** Writes the elements up to the first nil. */
function writeArray(reply: ReplySink, table: LuaTable, scriptProtocol: ProtocolVersion, depth: number): void {
  let count = 0;
  while (table.get(count + 1) !== undefined) count++;
  reply.arrayHeader(count);
  for (let i = 1; i <= count; i++) writeResult(reply, table.get(i), scriptProtocol, depth + 1);
}

/** An error text of a script may begin with a dash, as errors do in RESP. */
function withoutDash(text: string): string {
  return text.startsWith('-') ? text.slice(1) : text;
}

/** An argument of redis.call as bytes, with numbers in Redis's form. Undefined for other types. */
export function argumentBytes(value: LuaValue): string | undefined {
  if (typeof value === 'string') return value;
  if (typeof value !== 'number') return undefined;
  if (Number.isSafeInteger(value)) return String(value);
  if (Number.isInteger(value) && Math.abs(value) < 2 ** 63) return BigInt(value).toString();
  // Redis formats with C's printf, which shows the sign of a NaN.
  return Number.isNaN(value) ? formatGeneral(value, 17) : formatDouble(value);
}
