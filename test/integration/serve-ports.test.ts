/** Finds the listening sockets of a real member in /proc, so that a new port cannot go untested. */
import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { expect, test } from 'vitest';
import {
  HEADER_BYTES,
  HeaderOffset,
  PROTOCOL_VERSION,
  SIGNATURE,
} from '../../src/cluster/bus/wire-format.js';
import { typeNumberOf } from '../../src/cluster/bus/message.js';
import { commandOf } from '../../src/member/peers/protocol.js';
import { newMembers, THREE } from '../support/counting-client.js';
import { needs } from '../support/programs.js';
import { encodeRequest } from '../support/resp.js';

const LISTENING = '0A';
/** An error, a refusal over HTTP, or no reply at all. */
const REFUSAL = /^(?:-(?:NOAUTH|WRONGPASS|ERR)[^\r]*\r\n|HTTP\/1\.1 40[01] [^]*)?$/;

function targetOf(path: string): string {
  try {
    return readlinkSync(path);
  } catch (error) {
    // A connection may close while the descriptors are read.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw error;
  }
}

function listeningPorts(pids: readonly number[]): number[] {
  const open = pids.flatMap((pid) =>
    readdirSync(`/proc/${pid}/fd`).map((fd) => targetOf(`/proc/${pid}/fd/${fd}`)),
  );
  return readdirSync('/proc/net')
    .filter((table) => /^tcp6?$/.test(table))
    .flatMap((table) => readFileSync(`/proc/net/${table}`, 'latin1').split('\n'))
    .map((line) => line.trim().split(/\s+/))
    .filter((columns) => columns[3] === LISTENING && open.includes(`socket:[${columns[9]}]`))
    .map((columns) => parseInt(columns[1].split(':')[1], 16))
    .sort((a, b) => a - b);
}

function meetMessage(): Buffer {
  const bytes = Buffer.alloc(HEADER_BYTES);
  bytes.write(SIGNATURE, 'latin1');
  bytes.writeUInt32BE(HEADER_BYTES, HeaderOffset.totalLength);
  bytes.writeUInt16BE(PROTOCOL_VERSION, HeaderOffset.version);
  bytes.writeUInt16BE(typeNumberOf('meet'), HeaderOffset.type);
  bytes.write('a'.repeat(40), HeaderOffset.sender, 'latin1');
  return bytes;
}

const MEMBER_REQUEST = { groupToken: null, passwordTokens: [], wantsSecret: true, sender: null, order: null };
const REQUESTS: Readonly<Record<string, Buffer>> = {
  command: encodeRequest(['INFO']),
  replication: encodeRequest(['PSYNC', '?', '-1']),
  discovery: encodeRequest(['SENTINEL', 'MASTERS']),
  vote: encodeRequest(['REPLCONF', 'PREPARE', '1']),
  member: encodeRequest(commandOf(MEMBER_REQUEST)),
  metrics: Buffer.from('GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n'),
  bus: Buffer.concat([meetMessage(), Buffer.from('\r\n')]),
};

/** The first bytes of the reply; empty if the connection ends without one. */
async function replyTo(request: Buffer, host: string, port: number): Promise<string> {
  const socket = connect(port, host);
  await once(socket, 'connect');
  // A port that waits for the rest of a request closes the connection at its end.
  if (request === REQUESTS.bus) socket.write(request);
  else socket.end(request);
  const reply = await new Promise<string>((resolve) => {
    socket.once('data', (chunk: Buffer) => resolve(chunk.toString('latin1')));
    for (const event of ['error', 'close']) socket.once(event, () => resolve(''));
  });
  socket.destroy();
  return reply;
}

test.each([
  ['a group', [], [0, 2000, 3000, 10_000, 20_000]],
  ['a sharded group', ['--shards', '1'], [0, 2000, 3000, 10_000, 10_010]],
])(
  'each port of a member of %s refuses requests without credentials',
  { timeout: 120_000 },
  async (_, flags, offsets) => {
    needs('loopback-addresses');
    const members = await newMembers();
    for (const number of THREE) members.start(number, THREE, ...flags);
    await members.untilReady(...THREE);
    const ports = listeningPorts(members.pidsOf(1));
    expect(ports.map((port) => port - members.port)).toEqual(offsets);
    for (const port of ports) {
      for (const [kind, request] of Object.entries(REQUESTS))
        expect(await replyTo(request, members.hostOf(1), port), `${kind} at ${port}`).toMatch(REFUSAL);
    }
  },
);
