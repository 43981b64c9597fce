/** `vedette up --tls` and `vedette discover --tls`, with Vedette and with Redis. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { runVedette } from '../../src/apps/vedette/program.js';
import { platformInOneSession } from '../support/one-session.js';
import { freeFirstPort } from '../support/ports.js';
import { needsEngines } from '../support/programs.js';
import { ScriptedTerminal } from '../support/scripted-terminal.js';

const ENGINES = ['vedette', 'stock'] as const;
const CERTIFICATES = '--tls --cacert $VEDETTE_TLS_CA --cert $VEDETTE_TLS_CERT --key $VEDETTE_TLS_KEY';

let root = '';
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'vedette-up-tls-'));
});
afterEach(() => rmSync(root, { recursive: true }));

/** The output of a shell command that runs against a topology. */
async function up(command: string, ...options: readonly string[]): Promise<string> {
  const terminal = new ScriptedTerminal(false);
  const file = join(root, 'output');
  const status = await runVedette(platformInOneSession(), terminal, [
    'up',
    ...options,
    '--exec',
    `(${command}) > ${file} 2>&1`,
  ]);
  expect(terminal.errors).toBe('');
  expect(status).toBe(0);
  return readFileSync(file, 'utf8');
}

test.each(ENGINES)('sentinels of %s with TLS name a master that only speaks TLS', async (engine) => {
  needsEngines(engine);
  const port = await freeFirstPort(2, 20_000);
  const sizes = ['--replicas', '1', '--sentinels', '1', '--port', String(port), '--engine', engine];
  const output = await up(
    [
      `bin/vedette-cli -p $VEDETTE_MASTER_PORT ${CERTIFICATES} WAIT 1 1000`,
      `bin/vedette-cli -u rediss://$VEDETTE_MASTER --cacert $VEDETTE_TLS_CA PING`,
      'bin/vedette discover --sentinel $VEDETTE_SENTINELS --tls --cacert $VEDETTE_TLS_CA --timeout 20000',
      'bin/vedette discover --sentinel $VEDETTE_SENTINELS --timeout 20000 || true',
    ].join(' && '),
    'sentinel',
    ...sizes,
    '--tls',
  );
  expect(output).toBe(
    `1\nPONG\n127.0.0.1:${port}\n` +
      `No verified master for mymaster (127.0.0.1:${port + 20_000}: the server speaks TLS. Connect with --tls)\n`,
  );
});

test('a kept cluster continues with TLS and its certificates, and the cluster manager checks it', async () => {
  const port = await freeFirstPort(3, 10_000);
  const options = ['cluster', '--dir', join(root, 'kept'), '--node-timeout', '5000'];
  const certificate = 'cat $VEDETTE_TLS_CA';
  const sizes = ['--replicas', '0', '--port', String(port), '--tls'];
  const set = `bin/vedette-cli -c -p ${port} ${CERTIFICATES} SET key value`;
  const first = await up(`${set} && ${certificate}`, ...options, ...sizes);
  expect(first).toMatch(/^OK\n-----BEGIN CERTIFICATE-----\n/);
  const get = `bin/vedette-cli -c -p ${port} ${CERTIFICATES} GET key`;
  expect(await up(`${get} && ${certificate}`, ...options)).toBe(first.replace('OK', 'value'));
  const check = `bin/vedette-cli --cluster check 127.0.0.1:${port} ${CERTIFICATES}`;
  expect(await up(check, ...options)).toMatch(/All 16384 slots covered/);
});
