/** Turns the bytes that a server sends into text that is safe to show. Pure. */
import { formatAddress, type HostAndPort } from './address.js';
import { fieldsOfValue, infoFields } from './info.js';
import { fieldsOf, type Reply } from './reply.js';
import { bytesFromText, textFromBytes } from '../base/resp/ascii.js';

export type Fields = ReadonlyMap<string, string>;

/** Characters that steer a terminal, break a line or change the direction of the text. */
const CONTROLS = /[\0-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;
const UNUSUAL_IN_LINES = /[^ -~\r\n]|\r(?!\n)|(?<!\r)\n/;

const MAX_DATA_BYTES = 512;

/** Decodes UTF-8, and writes control characters as escapes such as `\x1b`. */
export function printable(bytes: string): string {
  return textFromBytes(bytes).replace(CONTROLS, (character) => {
    const code = character.charCodeAt(0).toString(16);
    return code.length > 2 ? `\\u${code.padStart(4, '0')}` : `\\x${code.padStart(2, '0')}`;
  });
}

/** Makes a key or an argument printable. It may be long, and need not be UTF-8. */
export function printableData(bytes: string): string {
  const cut = bytes.length > MAX_DATA_BYTES ? `${bytes.slice(0, MAX_DATA_BYTES)}...` : bytes;
  const shown = cut.replaceAll('\\', '\\\\');
  if (bytesFromText(textFromBytes(shown)) === shown) return printable(shown);
  return printable(shown.replace(/[\x80-\xff]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16)}`));
}

export function printableLines(bytes: string): string[] {
  const lines = bytes.split(bytes.includes('\r\n') ? '\r\n' : '\n');
  return UNUSUAL_IN_LINES.test(bytes) ? lines.map(printable) : lines;
}

/** The `name:value` lines of INFO and CLUSTER INFO. */
export function fieldsOfLines(bytes: string): Map<string, string> {
  const fields = infoFields(bytes);
  if (!UNUSUAL_IN_LINES.test(bytes)) return fields;
  return new Map([...fields].map(([name, value]) => [printable(name), printable(value)]));
}

/** The fields of a reply that is a map; none for any other reply. */
export function fieldsOfMap(reply: Reply): Fields {
  return new Map([...(fieldsOf(reply) ?? [])].map(([name, value]) => [printable(name), printable(value)]));
}

export function numberIn(fields: Fields | null | undefined, name: string): number | null {
  const text = fields?.get(name);
  return text !== undefined && text !== '' && Number.isFinite(Number(text)) ? Number(text) : null;
}

export function addressIn(fields: Fields, host = 'ip', port = 'port'): string {
  return formatAddress({ host: fields.get(host) ?? '', port: numberIn(fields, port) ?? 0 });
}

/** The reverse of `formatAddress`, for every host that a member may name. */
export function splitAddress(address: string): HostAndPort {
  const colon = address.lastIndexOf(':');
  return {
    host: address.slice(0, colon).replace(/^\[(.*)\]$/, '$1'),
    port: Number(address.slice(colon + 1)),
  };
}

/** The lines that a master's INFO has for its replicas, by their addresses. */
export function listedReplicas(info: Fields): Map<string, Fields> {
  const listed = new Map<string, Fields>();
  for (let index = 0; info.has(`slave${index}`); index++) {
    const fields = fieldsOfValue(info.get(`slave${index}`)!);
    // The follower of a backup announces the port -1 at a stock server.
    if (fields.get('port') !== '-1') listed.set(addressIn(fields), fields);
  }
  return listed;
}
