/** `tls-ca-cert-dir` of a running server, with links as `openssl rehash` makes them. */
import { mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { until, RealServers } from '../support/real-servers.js';
import { freePort } from '../support/ports.js';
import { certificates } from '../support/tls-settings.js';

test('entries that cannot be used stop no start, and only a deleted authority leaves a running server', async () => {
  const servers = new RealServers();
  onTestFinished(() => servers.close());
  const path = (name: string): string => join(servers.directory, name);
  const { ca, server: identity } = certificates;
  mkdirSync(path('trusted'));
  const texts = {
    'server.crt': identity.certificate,
    'server.key': identity.key,
    'first.pem': ca,
    'second.pem': ca,
  };
  for (const [name, text] of Object.entries(texts)) writeFileSync(path(name), text);
  const links = {
    '00000001.0': '../first.pem',
    '00000002.0': '../second.pem',
    '00000003.0': '../third.pem',
    '00000004.0': '00000004.0',
    '00000005.0': '../server.key',
  };
  for (const [name, target] of Object.entries(links)) symlinkSync(target, path(`trusted/${name}`));

  const server = await servers.start('vedette', [
    `tls-port ${await freePort()}`,
    `tls-cert-file ${path('server.crt')}`,
    `tls-key-file ${path('server.key')}`,
    `tls-ca-cert-dir ${path('trusted')}`,
  ]);
  const trusted = async (): Promise<string> =>
    (String(await server.call('INFO', 'tls')).match(/(?<=,file=\S*trusted\/0+)[1-9]/g) ?? []).join(' ');
  const logs = (pattern: RegExp): Promise<void> =>
    until(() => Promise.resolve(pattern.test(server.readLog())), server);
  expect(await trusted()).toBe('1 2');
  expect(server.readLog()).toMatch(/Left out of tls-ca-cert-dir: \S+00000003\.0: No such file or directory/);

  writeFileSync(path('new'), ca);
  renameSync(path('new'), path('third.pem'));
  rmSync(path('first.pem'));
  await until(async () => (await trusted()) === '2 3', server);

  writeFileSync(path('second.pem'), ca.slice(0, 200));
  await logs(/the old ones stay in use\. \S+00000002\.0: the CERTIFICATE that begins at line 1 has no end/);
  expect(await server.call('INFO', 'tls')).toMatch(/^tls_files_refused:\S+00000002\.0: .* has no end/m);
  expect(await trusted()).toBe('2 3');

  rmSync(path('trusted'), { recursive: true });
  await logs(/the old ones stay in use\. .*trusted has no certificates/);
  expect(await trusted()).toBe('2 3');
});
