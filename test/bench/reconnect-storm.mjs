/**
 * Many clients connect to the master's member of `vedette serve` at the same moment, log in, and write once a second. A client that
 * has no reply within its timeout closes its connection and connects again immediately. It needs Linux.
 *
 *   npm run bench -- reconnect-storm [--clients 3000] [--timeout 1000] [--limit 60] [--tls] [--info] [--program another/bin/vedette]
 *
 * With `--info` each client sends INFO before its first write, like the ready check of ioredis.
 * A further connection measures how long the member's event loop and its server leave a PING unanswered.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import * as net from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as tls from 'node:tls';
import { fileURLToPath } from 'node:url';
import { makeLocalCertificates } from '../../dist/base/platform/node/certificates/local-certificates.js';
import { ServedMembers } from '../support/served-members.ts';
import { encode } from './support/connection.mjs';
import { cpuNs, printTable, readOptions, until, using } from './support/harness.mjs';

const options = readOptions({
  clients: 3000,
  timeout: 1000,
  limit: 60,
  tls: false,
  info: false,
  program: '',
});
const PORT = 7379;
const MEMBERS = [1, 2, 3];
const WRITE_INTERVAL_MS = 1000;
const PING_INTERVAL_MS = 10;
const DAY_MS = 86_400_000;
/** The clients share one process. It makes fewer attempts after a slow turn, or it would cause the timeouts itself. */
const ATTEMPTS_PER_TURN = 20;
const SLOW_TURN_MS = 10;

/** Returns a function that connects and sends the login. */
function connectorFor({ host, password, ca }) {
  const secureContext = ca === undefined ? null : tls.createSecureContext({ ca });
  return () => {
    const socket =
      secureContext === null ? net.connect(PORT, host) : tls.connect({ host, port: PORT, secureContext });
    socket.setNoDelay().write(encode(['AUTH', password]));
    return socket;
  };
}

/** In the process of the clients. Reports when all are being served at the same time, or at the limit. */
function storm(target) {
  const connect = connectorFor(target);
  const startMs = performance.now();
  const counts = { served: 0, attempts: 0, 'error replies': 0 };
  const report = () => process.send({ ...counts, seconds: (performance.now() - startMs) / 1000 });
  let unconnected = options.clients;
  const attempt = () => {
    const socket = connect();
    const expire = () => setTimeout(() => socket.destroy(), options.timeout);
    let timer = expire();
    let replies = 0;
    let needsInfo = options.info;
    let missingBytes = 0;
    const write = () => {
      socket.write(encode(needsInfo ? ['INFO'] : ['INCR', 'counter']));
      timer = expire();
    };
    counts.attempts++;
    socket.on('data', (reply) => {
      if (missingBytes === 0) {
        const [header] = /^.*\r\n/.exec(reply.latin1Slice());
        if (header.startsWith('-')) counts['error replies']++;
        missingBytes = header.length + (header.startsWith('$') ? Number(header.slice(1)) + 2 : 0);
      }
      missingBytes -= reply.length;
      if (missingBytes > 0) return;
      clearTimeout(timer);
      if (needsInfo && replies === 1) {
        needsInfo = false;
        return write();
      }
      if (++replies === 1) return write();
      if (replies === 2 && ++counts.served === options.clients) report();
      timer = setTimeout(write, WRITE_INTERVAL_MS);
    });
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      clearTimeout(timer);
      if (replies >= 2) counts.served--;
      unconnected++;
    });
  };
  let turnEndMs = startMs;
  setInterval(() => {
    const attempts = performance.now() - turnEndMs < SLOW_TURN_MS ? ATTEMPTS_PER_TURN : 1;
    for (let count = 0; count < attempts && unconnected > 0; count++, unconnected--) attempt();
    turnEndMs = performance.now();
  }, 1);
  setTimeout(report, options.limit * 1000);
}

/** Returns the certificate of the CA. */
function useTls(members) {
  const { ca, server } = makeLocalCertificates({
    validFromMs: Date.now() - DAY_MS,
    validUntilMs: Date.now() + 100 * DAY_MS,
    serverNames: MEMBERS.map((number) => members.hostOf(number)),
  });
  const files = { VEDETTE_CACERT: ca, VEDETTE_CERT: server.certificate, VEDETTE_CERT_KEY: server.key };
  for (const [name, text] of Object.entries(files)) {
    members.environment[name] = join(members.directory, name);
    writeFileSync(members.environment[name], text, { mode: 0o600 });
  }
  return ca;
}

async function measure(members) {
  const ca = options.tls ? useTls(members) : undefined;
  const started = MEMBERS.map((number) => members.start(number, MEMBERS));
  await until(() => started.every(({ log }) => log.includes('This member is ready')));
  const masters = () => [...started[0].log.matchAll(/The master of the group is ([\d.]+):/g)];
  const before = masters();
  const target = { host: before.at(-1)[1], password: members.environment.VEDETTE_PASSWORD, ca };
  const probe = connectorFor(target)();
  await once(probe, 'data');
  const clients = fork(fileURLToPath(import.meta.url), process.argv.slice(2));
  try {
    const { child } = started[MEMBERS.findIndex((number) => members.hostOf(number) === target.host)];
    const beforeNs = cpuNs(child);
    clients.send(target);
    const reported = once(clients, 'message');
    let longestMs = 0;
    while ((await Promise.race([reported, sleep(PING_INTERVAL_MS, null)])) === null) {
      const sentMs = performance.now();
      probe.write(encode(['PING']));
      await once(probe, 'data');
      longestMs = Math.max(longestMs, performance.now() - sentMs);
    }
    const [counts] = await reported;
    const failovers = masters().length - before.length;
    const cpu = { 'member CPU, s': (cpuNs(child) - beforeNs) / 1e9, 'clients CPU, s': cpuNs(clients) / 1e9 };
    printTable('Reconnect storm', [{ ...counts, 'slowest PING, ms': longestMs, failovers, ...cpu }]);
  } finally {
    clients.kill();
    probe.destroy();
  }
}

if (process.send === undefined) await using(new ServedMembers(PORT, options.program || undefined), measure);
else process.once('message', storm);
