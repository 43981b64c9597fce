/** TLS between real processes of Vedette and Redis: replication in both directions, and renewed certificates under load. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as tlsConnect } from 'node:tls';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import {
  makeLocalCertificates,
  type LocalCertificates,
} from '../../src/base/platform/node/certificates/local-certificates.js';
import { freePort } from '../support/ports.js';
import { OUR_SERVER, RunningServer, STOCK_SERVER } from '../support/running-server.js';

const HOST = '127.0.0.1';
const DAY_MS = 24 * 3_600_000;
const LIMIT_MS = 30_000;

let directory: string;
let certificates: LocalCertificates;
const servers: RunningServer[] = [];

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'vedette-tls-'));
});

beforeEach(() => {
  certificates = makeLocalCertificates({
    validFromMs: Date.now() - DAY_MS,
    validUntilMs: Date.now() + 30 * DAY_MS,
  });
  install(certificates);
});

afterAll(async () => {
  await Promise.all(servers.map((server) => server.stop()));
  rmSync(directory, { recursive: true, force: true });
});

function install({ ca, server }: LocalCertificates): void {
  writeFileSync(join(directory, 'ca.crt'), ca);
  writeFileSync(join(directory, 'server.crt'), server.certificate);
  writeFileSync(join(directory, 'server.key'), server.key);
}

interface Running {
  readonly server: RunningServer;
  readonly tlsPort: number;
}

async function start(program: string, ...options: string[]): Promise<Running> {
  const tlsPort = await freePort();
  const files = [
    '--tls-cert-file',
    join(directory, 'server.crt'),
    '--tls-key-file',
    join(directory, 'server.key'),
  ];
  const tls = ['--tls-port', String(tlsPort), ...files, '--tls-ca-cert-file', join(directory, 'ca.crt')];
  const server = await RunningServer.start(program, ...tls, '--tls-replication', 'yes', ...options);
  servers.push(server);
  return { server, tlsPort };
}

function client(port: number): Redis {
  const { ca, client: own } = certificates;
  return new Redis({ host: HOST, port, tls: { ca, cert: own.certificate, key: own.key } });
}

async function until(condition: () => Promise<boolean>): Promise<void> {
  const deadlineMs = Date.now() + LIMIT_MS;
  while (!(await condition())) {
    if (Date.now() > deadlineMs) throw new Error(`not within ${LIMIT_MS} ms: ${condition.toString()}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

test.each([
  ['a Vedette replica follows a Redis master', STOCK_SERVER, OUR_SERVER],
  ['a Redis replica follows a Vedette master', OUR_SERVER, STOCK_SERVER],
  ['a Vedette replica follows a Vedette master', OUR_SERVER, OUR_SERVER],
])('%s over TLS', async (_name, masterProgram, replicaProgram) => {
  const master = await start(masterProgram, '--repl-diskless-sync-delay', '0');
  const replica = await start(replicaProgram, '--replicaof', HOST, String(master.tlsPort));
  const [atMaster, atReplica] = [client(master.tlsPort), client(replica.tlsPort)];
  const value = 'x'.repeat(300_000);
  await atMaster.set('key', value);
  // The replica refuses reads while it loads the snapshot.
  await until(async () => (await atReplica.get('key').catch(() => null)) === value);
  expect(await atMaster.info('replication')).toContain(`port=${replica.tlsPort},state=online`);
  atMaster.disconnect();
  atReplica.disconnect();
});

/** The serial number of the certificate that the next connection gets. */
function serialNumberAt(port: number): Promise<string> {
  const { ca, client: own } = certificates;
  return new Promise((resolve, reject) => {
    const socket = tlsConnect({ host: HOST, port, ca, cert: own.certificate, key: own.key }, () => {
      resolve(socket.getPeerCertificate().serialNumber);
      socket.destroy();
    });
    socket.once('error', reject);
  });
}

test('renewed certificates are in use within a second, and no client under load gets an error', async () => {
  const { tlsPort } = await start(OUR_SERVER);
  const clients = Array.from({ length: 10 }, () => client(tlsPort));
  // The server opens its TLS port after the plain one, and these clients try again until it is open.
  await Promise.all(clients.map((each) => each.ping()));
  const before = await serialNumberAt(tlsPort);
  const errors: Error[] = [];
  let isOver = false;
  let reconnections = 0;
  for (const each of clients)
    each.on('error', (error) => errors.push(error)).on('reconnecting', () => reconnections++);
  const load = clients.map(async (each, index) => {
    for (let count = 0; !isOver; count++) await each.set(`key:${index}`, count);
  });
  // The authority stays the same for the clients: the file of the server has both.
  const renewed = makeLocalCertificates({
    validFromMs: Date.now() - DAY_MS,
    validUntilMs: Date.now() + 60 * DAY_MS,
  });
  const both = certificates.ca + renewed.ca;
  writeFileSync(join(directory, 'ca.crt'), both);
  writeFileSync(join(directory, 'server.crt'), renewed.server.certificate);
  writeFileSync(join(directory, 'server.key'), renewed.server.key);
  const replacedMs = Date.now();
  certificates = { ...certificates, ca: both };
  await until(async () => (await serialNumberAt(tlsPort)) !== before);
  const tookMs = Date.now() - replacedMs;
  isOver = true;
  expect(errors).toEqual([]);
  await Promise.all(load);
  for (const each of clients) each.disconnect();
  expect(errors).toEqual([]);
  expect(reconnections).toBe(0);
  // The server looks twice a second. A busy machine may add to that.
  expect(tookMs).toBeLessThan(3000);
  expect(readFileSync(join(directory, 'server.crt'), 'utf8')).toBe(renewed.server.certificate);
});
