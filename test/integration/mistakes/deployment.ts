/** Real sentinel groups and clusters whose configuration files a test writes, mistakes included. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, vi } from 'vitest';
import type { Member } from '../../../src/apps/topologies/member.js';
import type { Engine } from '../../../src/apps/topologies/programs.js';
import { addressOf, WAIT } from '../../support/monitoring.js';
import { RealServers } from '../../support/real-servers.js';
import { certificates } from '../../support/tls-settings.js';

export const NAME = 'mymaster';
export const PASSWORD = 'secret';
export const LOGINS = [`requirepass ${PASSWORD}`, `masterauth ${PASSWORD}`];
export const AUTH_PASS = `sentinel auth-pass ${NAME} ${PASSWORD}`;

type Lines = readonly string[] | ((index: number) => readonly string[]);

export interface GroupPlan {
  /** The master has the index 0. */
  readonly servers?: Lines;
  readonly sentinels?: Lines;
  /** The words after `sentinel monitor`. */
  readonly monitor?: (index: number, servers: readonly Member[]) => string;
  readonly sentinelCount?: number;
  /** The replicas that are able to synchronize. Default: both. */
  readonly linkedCount?: number;
}

export class Deployment extends RealServers {
  readonly servers: Member[] = [];
  readonly sentinels: Member[] = [];
  /** The options of `vedette status`. */
  readonly flags: string[] = [];

  constructor(readonly engine: Engine) {
    super();
  }

  /** A master, two replicas and three sentinels. The status is given only the first sentinel. */
  async startGroup({ servers = [], linkedCount = 2, ...plan }: GroupPlan = {}): Promise<void> {
    const master = await this.startServer(linesAt(servers, 0));
    for (const index of [1, 2])
      await this.startServer([`replicaof ${wordsOf(master)}`, ...linesAt(servers, index)]);
    await this.untilInfo(master, new RegExp(`(state=online[^]*){${linkedCount}}`));
    await this.startSentinels(plan);
  }

  async startSentinels({ sentinels = [], monitor, sentinelCount = 3 }: GroupPlan): Promise<void> {
    for (let index = 0; index < sentinelCount; index++) {
      const words = monitor?.(index, this.servers) ?? `${NAME} ${wordsOf(this.servers[0])} 2`;
      const address = { host: '127.0.0.1', port: await this.freePort() };
      const lines = linesAt(sentinels, index);
      const configuration = [
        ...[`port ${address.port}`, 'bind 127.0.0.1', 'logfile member.log', `sentinel monitor ${words}`],
        ...[`sentinel down-after-milliseconds ${words.split(' ')[0]} 4000`, ...lines],
      ];
      const options = { role: 'sentinel', address, configuration, password: passwordIn(lines) } as const;
      this.sentinels.push(await this.start(this.engine, [], options));
    }
    this.flags.push('--sentinel', addressOf(this.sentinels[0].address));
  }

  async startServer(lines: readonly string[]): Promise<Member> {
    const password = passwordIn(lines);
    // With the option the pool would add a masterauth.
    const directives = password === undefined ? lines : ['masterauth ""', ...lines];
    const server = await this.start(this.engine, directives, { password });
    if (this.servers.push(server) === 1 && password !== undefined) this.flags.push('--password', password);
    return server;
  }

  /** The masters come first, and each has one replica. */
  async startCluster(lines: Lines = [], masterCount = 3, replicaCount = masterCount): Promise<void> {
    for (let index = 0; index < masterCount + replicaCount; index++)
      await this.startNode(linesAt(lines, index));
    const { servers } = this;
    for (const [index, node] of servers.entries()) {
      const bound = (at: number): number => Math.floor((16_384 * at) / masterCount);
      if (index < masterCount)
        await node.call('CLUSTER', 'ADDSLOTSRANGE', `${bound(index)}`, `${bound(index + 1) - 1}`);
      await node.call('CLUSTER', 'SET-CONFIG-EPOCH', String(index + 1));
    }
    for (const [index, node] of servers.entries())
      for (const other of servers.slice(0, index))
        await node.call('CLUSTER', 'MEET', ...wordsOf(other).split(' '));
    for (const [index, replica] of servers.slice(masterCount).entries()) {
      const id = String(await servers[index].call('CLUSTER', 'MYID'));
      await vi.waitFor(async () => expect(await replica.call('CLUSTER', 'REPLICATE', id)).toBe('OK'), WAIT);
    }
    for (const node of servers)
      await vi.waitFor(
        async () => expect(await node.call('CLUSTER', 'INFO')).toContain('cluster_state:ok'),
        WAIT,
      );
    this.flags.push('--cluster', addressOf(servers[0].address));
  }

  startNode(lines: readonly string[] = []): Promise<Member> {
    return this.startServer([
      'cluster-enabled yes',
      'cluster-node-timeout 4000',
      'cluster-allow-replica-migration no',
      ...lines,
    ]);
  }

  /** The lines for a TLS port beside the plain one, through which the test controls the process. */
  tlsLines(port: number): string[] {
    const { ca, server } = certificates;
    mkdirSync(this.directory, { recursive: true });
    writeFileSync(`${this.directory}/ca.pem`, ca);
    writeFileSync(`${this.directory}/server.pem`, server.certificate + server.key);
    const files = ['cert', 'key'].map((kind) => `tls-${kind}-file ${this.directory}/server.pem`);
    return [`tls-port ${port}`, ...files, `tls-ca-cert-file ${this.directory}/ca.pem`, 'tls-auth-clients no'];
  }

  async untilInfo(member: Member, pattern: RegExp): Promise<void> {
    await vi.waitFor(async () => expect(await member.call('INFO')).toMatch(pattern), WAIT);
  }
}

/** `HOST PORT` */
export function wordsOf({ address }: Member): string {
  return `${address.host} ${address.port}`;
}

function linesAt(lines: Lines, index: number): readonly string[] {
  return typeof lines === 'function' ? lines(index) : lines;
}

function passwordIn(lines: readonly string[]): string | undefined {
  return lines.findLast((line) => line.startsWith('requirepass '))?.split(' ')[1];
}
