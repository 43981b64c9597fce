/** DEBUG PROTOCOL: replies with a value of a given RESP type, for tests of clients. */
import type { ReplySink } from '../../../base/resp/reply-sink.js';

type Writer = (reply: ReplySink) => void;

/** The number of elements in the arrays, sets and maps. */
const ELEMENTS = 3;

const WRITERS: ReadonlyMap<string, Writer> = new Map<string, Writer>([
  ['string', (reply) => reply.bulk('Hello World')],
  ['integer', (reply) => reply.integer(12345)],
  ['double', (reply) => reply.double(3.141)],
  ['null', (reply) => reply.nullBulk()],
  ['array', (reply) => writeElements(reply, (count) => reply.arrayHeader(count))],
  ['set', (reply) => writeElements(reply, (count) => reply.setHeader(count))],
  ['map', writeMap],
  ['attrib', writeWithAttribute],
  ['push', writePush],
  ['true', (reply) => reply.boolean(true)],
  ['false', (reply) => reply.boolean(false)],
  ['verbatim', (reply) => reply.verbatim('txt', 'This is a verbatim\nstring')],
  ['bignum', (reply) => reply.bigNumber('1234567999999999999999999999999999999')],
]);

/** Returns false for an unknown type. */
export function writeExample(reply: ReplySink, type: string): boolean {
  const writer = WRITERS.get(type);
  writer?.(reply);
  return writer !== undefined;
}

export const EXAMPLE_TYPES: readonly string[] = [...WRITERS.keys()];

function writeElements(reply: ReplySink, writeHeader: (count: number) => void): void {
  writeHeader(ELEMENTS);
  for (let i = 0; i < ELEMENTS; i++) reply.integer(i);
}

function writeMap(reply: ReplySink): void {
  reply.mapHeader(ELEMENTS);
  for (let i = 0; i < ELEMENTS; i++) {
    reply.integer(i);
    reply.boolean(i === 1);
  }
}

/** RESP2 has no attributes, so a RESP2 client gets only the value. */
function writeWithAttribute(reply: ReplySink): void {
  if (reply.protocol === 3) {
    reply.attributeHeader(1);
    reply.bulk('key-popularity');
    reply.arrayHeader(2);
    reply.bulk('key:123');
    reply.integer(90);
  }
  reply.bulk('Some real reply following the attribute');
}

function writePush(reply: ReplySink): void {
  if (reply.protocol === 2) return reply.error('ERR RESP2 is not supported by this command');
  reply.pushHeader(2);
  reply.bulk('server-cpu-usage');
  reply.integer(42);
}
