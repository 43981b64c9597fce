/**
 * Runs in a network and mount namespace, with a name server of its own that never answers names that begin with `silent`.
 * It prints what it finds as JSON, and must then end by itself.
 */
import { execFileSync, spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { makeLocalCertificates } from '../../../dist/base/platform/node/certificates/local-certificates.js';
import { createNodePlatform } from '../../../dist/base/platform/node/index.js';

const SERVER = fileURLToPath(new URL('../../../bin/vedette-server', import.meta.url));
const HOST = '127.0.0.1';
const SILENT_NAMES = 700;

// A look-up without an answer outlasts the test.
writeFileSync('resolv.conf', `nameserver ${HOST}\nsearch lab.test\noptions timeout:30 attempts:5\n`);
writeFileSync('hosts', `${HOST} localhost\n127.0.0.7 listed.test\n`);
execFileSync('sh', [
  '-ec',
  'ip link set lo up; mount --bind resolv.conf /etc/resolv.conf; mount --bind hosts /etc/hosts',
]);

let isFailing = false;
const nameServer = createSocket({ type: 'udp4', recvBufferSize: 4 << 20 });
nameServer.on('message', (query, { port }) => {
  const nameEnd = query.indexOf(0, 12);
  const name = query.latin1Slice(13, nameEnd).replace(/[^a-z0-9-]/g, '.');
  if (name.startsWith('silent')) {
    nameServer.emit(name.split('.')[0]);
    return;
  }
  const isKnown = name === 'db.lab.test' && !isFailing;
  const hasRecord = isKnown && query.readUInt16BE(nameEnd + 1) === 1;
  const reply = Buffer.from(query.subarray(0, nameEnd + 5));
  reply.set([0x81, isKnown ? 0x80 : 0x83, 0, 1, 0, hasRecord ? 1 : 0, 0, 0, 0, 0], 2);
  const record = hasRecord ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, 1] : [];
  nameServer.send(Buffer.concat([reply, Buffer.from(record)]), port, HOST);
});
await once(nameServer.bind(53, HOST), 'listening');

const { network } = createNodePlatform();
const resolve = (name) =>
  new Promise((done) => network.resolve(name, (error, address) => done(error?.code ?? address)));
const ignore = () => undefined;

function connect(host, options = {}) {
  return new Promise((done) => {
    const connection = network.connect({ host, port: 7000 }, options, {
      onConnect: () => {
        done('connected');
        connection.destroy();
      },
      onClose: (error) => done(error?.problem ?? error?.code),
      onData: ignore,
      onDrain: ignore,
      onEnd: ignore,
    });
  });
}

const made = makeLocalCertificates({ validFromMs: Date.now() - 1e7, validUntilMs: Date.now() + 1e7 });
const authorities = [Buffer.from(made.ca)];
const identity = {
  certificate: Buffer.from(made.server.certificate),
  privateKey: Buffer.from(made.server.key),
};
const settings = { identity, authorities, clientCertificates: 'ignored' };
const listener = await new Promise((done) => {
  const tls = { settings: () => settings, onFailure: ignore };
  network.listen(
    { host: 'db', port: 7000 },
    { tls },
    (connection) => connection.destroy(),
    (_, bound) => done(bound),
  );
});

const handler = { onConnect: ignore, onClose: ignore, onData: ignore, onDrain: ignore, onEnd: ignore };
const hanging = Array.from({ length: SILENT_NAMES }, (_, index) =>
  network.connect({ host: `silent-${index}.test`, port: 7000 }, {}, handler),
);
const tls = { authorities, verification: 'authority and name' };
const found = {
  listed: await resolve('listed.test'),
  searched: await resolve('db'),
  unknown: await connect('nowhere.test'),
  hasReadFile: (await readFile('hosts')).length > 0,
  certifiedName: await connect('localhost', { tls }),
  otherName: await connect('db', { tls }),
};
isFailing = true;
found.duringOutage = await connect('db');

const replica = spawn(SERVER, ['--port', '7001', '--bind', HOST, '--replicaof', 'silent-master', '1'], {
  stdio: 'ignore',
});
await once(nameServer, 'silent-master');
replica.kill('SIGTERM');
[found.exitStatus] = await once(replica, 'exit');

for (const connection of hanging) connection.destroy();
listener.close();
// A closed port would make the look-ups fail at once.
nameServer.unref();
console.log(JSON.stringify(found));
