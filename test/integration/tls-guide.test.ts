/** The configurations and procedures of docs/sentinel.md#tls, as written except for ports and directories, under writes. */
import { execFile } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { withTls } from '../../src/client/tls-options.js';
import {
  makeLocalCertificates,
  type LocalCertificates,
} from '../../src/base/platform/node/certificates/local-certificates.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { Member } from '../../src/apps/topologies/member.js';
import type { MemberRole } from '../../src/apps/topologies/programs.js';
import { codeBlocks, GuideProject } from '../support/documentation.js';
import { freePorts } from '../support/ports.js';
import { until } from '../support/real-servers.js';
import { SteadyWriter } from '../support/steady-writer.js';
import { certificates } from '../support/tls-settings.js';

const PAGE = 'docs/sentinel.md#tls';
const HOST = '127.0.0.1';
const DAY_MS = 24 * 3_600_000;
const START_LIMIT_MS = 30_000;
const platform = createNodePlatform();

test('a master, a replica and a sentinel get new certificates of a new authority, and no write fails', async () => {
  const project = new GuideProject();
  const members: Member[] = [];
  onTestFinished(async () => {
    await Promise.all(members.map((member) => member.kill()));
    project.remove();
  });
  const [masterPort, replicaPort, sentinelPort] = (await freePorts(3)) as [number, number, number];
  const here = (text: string, port = masterPort): string =>
    text
      .replaceAll('/etc/vedette/tls', join(project.directory, 'tls'))
      .replaceAll(/\b2?6379\b/g, String(port));
  const shell = async (block: string): Promise<string> =>
    (
      await promisify(execFile)('sh', ['-ec', here(block)], {
        cwd: project.directory,
        env: project.environment(),
      })
    ).stdout;
  const install = (folder: string, { ca, server }: LocalCertificates): void => {
    mkdirSync(join(project.directory, folder));
    project.write(`${folder}/ca.crt`, ca);
    project.write(`${folder}/server.crt`, server.certificate);
    project.write(`${folder}/server.key`, server.key);
  };
  const giveClient = (ca: string, { client }: LocalCertificates): void => {
    project.write('ca.crt', ca);
    project.write('client.crt', client.certificate);
    project.write('client.key', client.key);
  };
  const renewed = makeLocalCertificates({
    validFromMs: Date.now() - DAY_MS,
    validUntilMs: Date.now() + 60 * DAY_MS,
  });
  install('tls', certificates);
  install('new', renewed);
  giveClient(certificates.ca, certificates);

  const tls = { ca: certificates.ca, cert: certificates.client.certificate, key: certificates.client.key };
  const start = async (role: MemberRole, port: number, ...directives: string[]): Promise<Member> => {
    const name = `${role}-${port}`;
    const member = new Member(platform, {
      ...{ name, role, engine: 'vedette', address: { host: HOST, port }, clients: withTls(platform, tls) },
      directory: join(project.directory, name),
      configuration: [`bind ${HOST}`, 'logfile member.log', ...directives],
    });
    members.push(member);
    await member.start(START_LIMIT_MS);
    return member;
  };
  const [{ text: lines }] = codeBlocks(PAGE);
  const master = await start('server', masterPort, here(lines), 'repl-diskless-sync-delay 0');
  const [replica, sentinel] = await Promise.all([
    start('server', replicaPort, here(lines, replicaPort), `replicaof ${HOST} ${masterPort}`),
    start(
      'sentinel',
      sentinelPort,
      here(lines, sentinelPort),
      `sentinel monitor mymaster ${HOST} ${masterPort} 1`,
    ),
  ]);
  const linksAreUp = (): Promise<void> =>
    until(async () => {
      const clients = String(await master.call('CLIENT', 'LIST'));
      const isOnline = String(await master.call('INFO', 'replication')).includes('state=online');
      return isOnline && / name=sentinel-\w+-cmd /.test(clients);
    }, replica);
  const allUse = async (use: string, pem: string, file: string): Promise<void> => {
    const entry = new RegExp(`use=${use},.*serial=${new X509Certificate(pem).serialNumber},file=\\S+${file}`);
    for (const member of members)
      await until(async () => entry.test(String(await member.call('INFO', 'tls'))), member);
  };
  await linksAreUp();
  const writer = new SteadyWriter(new Redis({ host: HOST, port: masterPort, tls, retryStrategy: null }));
  onTestFinished(() => writer.close());
  await writer.progress();

  const cli = 'vedette-cli -p 6379 --tls --cert client.crt --key client.key --cacert ca.crt';
  const ping = `${cli} PING`;
  const trustBoth = 'cat new/ca.crt /etc/vedette/tls/ca.crt > both.crt; cp both.crt /etc/vedette/tls/ca.crt';
  const replacePair = 'cp new/server.crt new/server.key /etc/vedette/tls';
  const readAtOnce = `${cli} CONFIG SET tls-cert-file /etc/vedette/tls/server.crt`;
  const trustNew = 'cp new/ca.crt /etc/vedette/tls/ca.crt';
  expect(await shell(ping)).toBe('PONG\n');

  await shell(trustBoth);
  giveClient(readFileSync(join(project.directory, 'both.crt'), 'utf8'), certificates);
  await allUse('ca', renewed.ca, 'ca.crt');
  expect(await shell(ping)).toBe('PONG\n');

  await shell(replacePair);
  expect(await shell(readAtOnce)).toBe('OK\n');
  expect(await master.call('INFO', 'tls')).toContain(
    new X509Certificate(renewed.server.certificate).serialNumber,
  );
  await allUse('server', renewed.server.certificate, 'server.crt');
  giveClient(renewed.ca, renewed);
  expect(await shell(ping)).toBe('PONG\n');

  const changes = (member: Member): number => member.readLog().split('have changed and are in use').length;
  const before = members.map(changes);
  await shell(trustNew);
  await until(
    () => Promise.resolve(members.every((member, index) => changes(member) > before[index]!)),
    sentinel,
  );
  expect(await shell(ping)).toBe('PONG\n');
  expect(await writer.lostWrites()).toEqual([]);
  expect(writer.errors).toEqual([]);

  // New connections between the members need the new certificates.
  await master.call('CLIENT', 'KILL', 'TYPE', 'replica');
  await master.call('CLIENT', 'KILL', 'TYPE', 'normal');
  await linksAreUp();
  giveClient(renewed.ca, certificates);
  await expect(shell(ping)).rejects.toThrow(/certificate/);
});
