/**
 * Certificates of every kind of process are renewed while clients use it: no client gets an error, no link between the
 * processes is lost, and new connections get the new certificate.
 */
import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { connect as tlsConnect } from 'node:tls';
import { Redis } from 'ioredis';
import { afterEach, expect, test } from 'vitest';
import {
  startCluster,
  startSentinelTopology,
  type StartedCluster,
  type StartedSentinelTopology,
  type TopologyMember,
} from '../../src/index.js';
import { makeLocalCertificates } from '../../src/base/platform/node/certificates/local-certificates.js';
import { pauseWriter } from '../support/steady-writer.js';

const DAY_MS = 24 * 3_600_000;
const LIMIT_MS = 30_000;
const BUS_PORT_DISTANCE = 10_000;
/** The servers look twice a second. A busy machine may add to that. */
const MAX_RENEWAL_MS = 3000;
const START = { tls: true, processes: true };

const closers: (() => unknown)[] = [];

afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

async function until(what: string, condition: () => Promise<boolean>): Promise<void> {
  const deadlineMs = Date.now() + LIMIT_MS;
  while (!(await condition())) {
    if (Date.now() > deadlineMs) throw new Error(`not within ${LIMIT_MS} ms: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** Renews the certificates of a topology while clients use all of its members. */
class Renewal {
  private readonly renewed = makeLocalCertificates({
    validFromMs: Date.now() - DAY_MS,
    validUntilMs: Date.now() + 60 * DAY_MS,
  });
  private readonly authorities: string;
  private readonly directory: string;
  private readonly clients = new Map<TopologyMember, Redis>();
  private readonly problems: string[] = [];
  private readonly load: Promise<void>[] = [];
  private isOver = false;

  constructor(private readonly topology: StartedSentinelTopology | StartedCluster) {
    this.authorities = this.renewed.ca + topology.tls!.ca;
    this.directory = dirname(topology.tlsFiles()!.ca);
  }

  /** Repeats a command at a member, each time when the reply has arrived, until the end. */
  use(member: TopologyMember, ...command: [string, ...string[]]): void {
    const client = this.connect(member);
    const repeat = async (): Promise<void> => {
      while (!this.isOver) {
        await client.call(...command);
        await pauseWriter();
      }
    };
    this.load.push(
      repeat().catch((error: unknown) => void this.problems.push(`${member.name}: ${String(error)}`)),
    );
  }

  /** A connection that is open during the renewal. */
  clientOf(member: TopologyMember): Redis {
    const existing = this.clients.get(member) ?? this.connect(member);
    this.clients.set(member, existing);
    return existing;
  }

  /** Replaces the files. Resolves when new connections to all ports get the new certificate. */
  async run(ports: readonly number[]): Promise<void> {
    // Every member trusts the new authority before the first one shows a certificate of it.
    writeFileSync(join(this.directory, 'ca.crt'), this.authorities);
    const authority = new X509Certificate(this.renewed.ca).serialNumber;
    for (const member of this.topology.members) {
      await until(`${member.name} trusts the new authority`, async () =>
        (await this.clientOf(member).info('tls')).includes(`serial=${authority}`),
      );
    }
    writeFileSync(join(this.directory, 'server.crt'), this.renewed.server.certificate);
    writeFileSync(join(this.directory, 'server.key'), this.renewed.server.key);
    const replacedMs = Date.now();
    const { serialNumber } = new X509Certificate(this.renewed.server.certificate);
    await Promise.all(
      ports.map((port) =>
        until(`port ${port} is renewed`, async () => (await this.serialAt(port)) === serialNumber),
      ),
    );
    expect(Date.now() - replacedMs).toBeLessThan(MAX_RENEWAL_MS);
  }

  /** Ends the load. */
  async end(): Promise<void> {
    this.isOver = true;
    await Promise.all(this.load);
    expect(this.problems).toEqual([]);
  }

  private connect(member: TopologyMember): Redis {
    const { host, port, tls } = member.ioredis();
    const client = new Redis({ host, port, tls: { ...tls, ca: this.authorities } });
    closers.push(() => client.disconnect());
    client.on('error', (error) => this.problems.push(`${member.name}: ${error.message}`));
    client.on('reconnecting', () => this.problems.push(`${member.name} closed a connection`));
    return client;
  }

  /** The serial number of the certificate that the next connection gets. */
  private serialAt(port: number): Promise<string> {
    const { cert, key } = this.topology.tls!;
    return new Promise((resolve, reject) => {
      const socket = tlsConnect({ host: '127.0.0.1', port, ca: this.authorities, cert, key }, () => {
        resolve(socket.getPeerCertificate().serialNumber);
        socket.destroy();
      });
      socket.once('error', reject);
    });
  }
}

/** The connections of replicas, masters and sentinels to a server, by their ids. */
async function linksTo(client: Redis): Promise<string[]> {
  const lines = String(await client.call('CLIENT', 'LIST')).split('\n');
  return lines
    .filter((line) => / name=sentinel-| flags=[MS] /.test(line))
    .map((line) => /^id=\d+/.exec(line)![0]);
}

test('a master, replicas and sentinels get renewed certificates under load', async () => {
  const topology = await startSentinelTopology({ ...START, downAfterMs: 5000 });
  closers.push(() => topology.stop());
  await topology.settled(LIMIT_MS);
  const master = await topology.master();
  const renewal = new Renewal(topology);
  const servers = topology.members.filter(({ role }) => role === 'server');
  const sentinels = topology.members.filter(({ role }) => role === 'sentinel');
  for (const server of servers) renewal.use(server, 'GET', 'key');
  renewal.use(master, 'INCR', 'key');
  for (const sentinel of sentinels) {
    renewal.use(sentinel, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', topology.masterName);
  }
  const links = (): Promise<string[][]> =>
    Promise.all(topology.members.map((member) => linksTo(renewal.clientOf(member))));
  const before = await links();
  // Each server has three links of each sentinel. The other ones are those between the master and its replicas.
  expect(before.map(({ length }) => length).slice(0, 3)).toEqual([11, 10, 10]);

  await renewal.run(topology.members.map(({ port }) => port));
  expect(await links()).toEqual(before);

  // The servers now show each other the new certificates.
  const atMaster = renewal.clientOf(master);
  expect(await atMaster.call('CLIENT', 'KILL', 'TYPE', 'replica')).toBe(2);
  await until('the replicas follow again', async () =>
    /slave0:.*state=online[^]*slave1:.*state=online/.test(await atMaster.info('replication')),
  );
  await renewal.end();
});

test('cluster nodes get renewed certificates under load, at their buses too', async () => {
  const cluster = await startCluster({ ...START, nodeTimeoutMs: 5000 });
  closers.push(() => cluster.stop());
  await cluster.settled(LIMIT_MS);
  const renewal = new Renewal(cluster);
  for (const key of ['a', 'b', 'c', 'd']) renewal.use(await cluster.master(key), 'INCR', key);
  for (const node of cluster.nodes) renewal.use(node, 'CLUSTER', 'INFO');
  const links = (): Promise<string[][]> =>
    Promise.all(
      cluster.nodes.map(async (node) => {
        const all = (await renewal.clientOf(node).call('CLUSTER', 'LINKS')) as unknown[][];
        // Direction, node and time of creation.
        return all.map((link) => [link[1], link[3], link[5]].join(' ')).sort();
      }),
    );
  const others = cluster.nodes.length - 1;
  await until('each node has a link to and from every other one', async () =>
    (await links()).every(({ length }) => length === 2 * others),
  );
  const before = await links();

  const ports = cluster.nodes.map(({ port }) => port);
  await renewal.run([...ports, ...ports.map((port) => port + BUS_PORT_DISTANCE)]);
  expect(await links()).toEqual(before);
  await renewal.end();
});
