/** Compares the TLS directives with each oracle: what CONFIG GET shows, and what CONFIG SET refuses. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ORACLES, oracleProgram } from '../support/oracles.js';
import { freePort } from '../support/ports.js';
import { needs } from '../support/programs.js';
import { ErrorReply } from '../support/resp.js';
import { OUR_SERVER, RunningServer, type RawClient } from '../support/running-server.js';
import { certificates } from '../support/tls-settings.js';
import { isDeliberate } from './differences.js';

let directory: string;
let servers: RunningServer[];
let clients: RawClient[];

describe.each(ORACLES)('this server and %s', (oracle) => {
  needs(oracle);
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'vedette-tls-'));
    writeFileSync(join(directory, 'ca.crt'), certificates.ca);
    for (const name of ['server', 'client'] as const) {
      writeFileSync(join(directory, `${name}.crt`), certificates[name].certificate);
      writeFileSync(join(directory, `${name}.key`), certificates[name].key);
    }
    const files = ['--tls-cert-file', file('server.crt'), '--tls-key-file', file('server.key')];
    servers = [];
    for (const program of [OUR_SERVER, oracleProgram(oracle)]) {
      const port = String(await freePort());
      servers.push(
        await RunningServer.start(
          program,
          '--tls-port',
          port,
          ...files,
          '--tls-ca-cert-file',
          file('ca.crt'),
        ),
      );
    }
    clients = await Promise.all(servers.map((server) => server.connect()));
  });

  afterAll(async () => {
    await Promise.all((servers ?? []).map((server) => server.stop()));
    rmSync(directory, { recursive: true, force: true });
  });

  function file(name: string): string {
    return join(directory, name);
  }

  async function both(...args: string[]): Promise<unknown[]> {
    const replies = await Promise.all(clients.map((client) => client.call(...args)));
    return replies.map((reply) => (reply instanceof ErrorReply ? reply.text : reply));
  }

  test('have the same TLS directives with the same values', async () => {
    const [ours, stock] = (await both('CONFIG', 'GET', 'tls-*')) as [string[], string[]];
    const sorted = (reply: string[]): string[] =>
      reply
        .flatMap((name, at) =>
          at % 2 === 0 &&
          name !== 'tls-port' &&
          (stock.includes(name) || !isDeliberate(oracle, `no directive ${name}`))
            ? [`${name} ${reply[at + 1]}`]
            : [],
        )
        .sort();
    expect(sorted(ours)).toEqual(sorted(stock));
  });

  test.each([
    ['tls-key-file', 'client.key'],
    ['tls-cert-file', 'client.crt'],
    ['tls-cert-file', 'missing.crt'],
    ['tls-ca-cert-file', 'server.key'],
  ])('refuse CONFIG SET %s %s, and keep the old value', async (directive, name) => {
    const [ours, stock] = await both('CONFIG', 'SET', directive, file(name));
    // This server adds the reason.
    expect(String(ours).startsWith(String(stock))).toBe(true);
    expect(String(stock)).toContain('Unable to update TLS configuration');
    const [ourValue, stockValue] = await both('CONFIG', 'GET', directive);
    expect(ourValue).toEqual(stockValue);
  });

  test.each([
    ['tls-protocols', 'SSLv3'],
    ['tls-ciphers', 'NONSENSE'],
    ['tls-ciphersuites', 'NONSENSE'],
  ])('refuse CONFIG SET %s %s', async (directive, value) => {
    const [ours, stock] = await both('CONFIG', 'SET', directive, value);
    expect(String(ours).startsWith(String(stock))).toBe(true);
    expect(String(stock)).toContain('Unable to update TLS configuration');
  });

  test.each([
    ['tls-protocols', 'TLSv1.2'],
    ['tls-ciphers', 'ECDHE-ECDSA-AES128-GCM-SHA256'],
    ['tls-ciphersuites', 'TLS_AES_128_GCM_SHA256'],
    ['tls-auth-clients', 'optional'],
    ['tls-session-caching', 'no'],
    ['tls-prefer-server-ciphers', 'yes'],
    ['tls-cert-file', 'server.crt'],
  ])('accept CONFIG SET %s %s', async (directive, value) => {
    const given = directive === 'tls-cert-file' ? file(value) : value;
    expect(await both('CONFIG', 'SET', directive, given)).toEqual(['OK', 'OK']);
  });
});
