/**
 * CONFIG of vedette-server and of each oracle: the same directives and defaults, the same replies to valid and
 * invalid values, and files that both can read after either has rewritten them. differences.ts lists the deliberate
 * differences.
 */

import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DIRECTIVES } from '../../src/base/config/directives/index.js';
import type { Directive } from '../../src/base/config/directive.js';
import { ORACLES, oracleProgram } from '../support/oracles.js';
import { needs } from '../support/programs.js';
import { OUR_SERVER, RunningServer } from '../support/running-server.js';
import { expectSame, isDeliberate } from './differences.js';

/** A running server of either kind with a client. */
class ConfiguredServer {
  readonly client: Redis;

  private constructor(readonly server: RunningServer) {
    this.client = server.connectRedis();
  }

  static async start(program: string, configuration = ''): Promise<ConfiguredServer> {
    const lines = `enable-protected-configs yes\n${configuration}`;
    return new ConfiguredServer(await RunningServer.startFromFile(program, lines));
  }

  async get(pattern: string): Promise<Map<string, string>> {
    const flat = (await this.client.call('CONFIG', 'GET', pattern)) as string[];
    const values = new Map<string, string>();
    for (let i = 0; i < flat.length; i += 2) values.set(flat[i] ?? '', flat[i + 1] ?? '');
    return values;
  }

  /** The reply to CONFIG SET, or the text of the error. */
  async set(...args: string[]): Promise<string> {
    try {
      return String(await this.client.call('CONFIG', 'SET', ...args));
    } catch (error) {
      return error instanceof Error ? error.message : String(error);
    }
  }

  stop(): Promise<void> {
    return this.server.stop();
  }
}

/** These directives differ because they depend on the server's location. */
const OWN_PLACE = ['port', 'dir'];

describe.each(ORACLES)('CONFIG, compared with %s', (oracle) => {
  needs(oracle);
  let ours: ConfiguredServer;
  let stock: ConfiguredServer;

  beforeAll(async () => {
    [ours, stock] = await Promise.all([
      ConfiguredServer.start(OUR_SERVER),
      ConfiguredServer.start(oracleProgram(oracle)),
    ]);
  });

  afterAll(async () => {
    await Promise.all([ours.stop(), stock.stop()]);
  });

  it('both servers have the same directives with the same defaults', async () => {
    const [mine, theirs] = await Promise.all([ours.get('*'), stock.get('*')]);
    for (const name of OWN_PLACE) for (const values of [mine, theirs]) values.delete(name);
    for (const [name, value] of theirs) {
      // By its name, because 7.0 lists `aof-disable-auto-gc`, which is hidden since 7.2.
      expectSame(oracle, `default of ${name}`, (await ours.get(name)).get(name), value);
    }
    const added = [...mine.keys()].filter((name) => !theirs.has(name));
    expect(added.filter((name) => !isDeliberate(oracle, `no directive ${name}`))).toEqual([]);
  });

  /** Values for every directive: limits of numbers, units, words, lists. */
  const PROBES = [
    ...['', 'abc', 'yes', 'NO', '0', '1', '007', '-1', '+1', ' 1', '5.5', '70000', '2147483648'],
    ...['10mb', '1Kb', '1g', '1tb', '5%', '101%', '1 2', '1 2 3', 'normal 1gb 2gb 3'],
    ...['slave 1mb 2mb 3', 'KEA', 'always', 'noeviction', 'debug', 'local', 'hostname', 'a b.c', 'a/b'],
    ...['save nosave', 'now FORCE', 'default', '{title}', '{nope}', '3600 1 300 100'],
  ];

  /** Setting these would disconnect the test from the servers, or they differ on purpose. */
  const NOT_PROBED = new Map([
    ...['port', 'bind', 'dir', 'requirepass', 'masteruser', 'tls-port'].map(
      (name) => [name, 'its own tests'] as const,
    ),
    ['maxclients', 'limited by the open files of each process'],
    ['maxmemory', 'the sizes of the two differ, and so does what is evicted or refused'],
    ['oom-score-adj', 'stock writes it to the kernel, which may refuse'],
    ['oom-score-adj-values', 'as oom-score-adj'],
    ['activedefrag', 'depends on how stock was built'],
    ['client-query-buffer-limit', 'our bound is the largest exact integer, which its error text shows'],
    ['appendonly', 'starts to write files'],
    ['watchdog-period', 'a signal handler of stock'],
    ['propagation-error-behavior', "the value 'stop' is our own, and the error text shows it"],
    ['cluster-announce-ip', 'refused where it would break the file of nodes; that has tests of its own'],
    ['crash-log-enabled', 'signal handlers of stock'],
    ['io-threads', 'starts threads in Valkey'],
    ['rdma-port', 'Valkey would listen on it'],
    ['rdb-key-save-delay', 'slows saving down'],
  ]);

  const table: Record<string, Directive<unknown>> = DIRECTIVES;
  const probed = Object.entries(table)
    .filter(([name, { immutable }]) => immutable !== true && !NOT_PROBED.has(name))
    .filter(([name]) => !name.startsWith('tls-'))
    .map(([name]) => name);

  /** 64-bit limits are shown as in C. Vedette's end at the exact range of JavaScript's integers. */
  function withoutBounds(reply: string): string {
    return reply.replace(/\b(9223372036854775807|18446744073709551615|9007199254740991)\b/, 'MAX');
  }

  /** For each probe the new value, or the error. */
  function outcomesOf(server: ConfiguredServer, name: string): Promise<string[]> {
    return Promise.all(
      PROBES.map(async (probe) => {
        const [reply, values] = await Promise.all([server.set(name, probe), server.get(name)]);
        return reply === 'OK' ? String(values.get(name)) : withoutBounds(reply);
      }),
    );
  }

  it('both servers reply in the same way to all values of the directives that both have', async () => {
    const known = await Promise.all(probed.map((name) => stock.get(name)));
    const initialValues = known.flatMap((values) => [...values]);
    expect(initialValues.length).toBeGreaterThan(100);
    for (const [name, initial] of initialValues) {
      const [mine, theirs] = await Promise.all([ours, stock].map((server) => outcomesOf(server, name)));
      PROBES.forEach((probe, at) => expectSame(oracle, `CONFIG SET ${name} ${probe}`, mine[at], theirs[at]));
      await Promise.all([ours.set(name, initial), stock.set(name, initial)]);
    }
  });

  it.each([
    [['maxmemory']],
    [['maxmemory', '1', 'hz']],
    [['nope', '1']],
    [['hz', '20', 'nope', '1']],
    [['hz', '20', 'HZ', '30']],
    [['hz', '20', 'daemonize', 'yes']],
    [['replicaof', 'a 1']],
    [['hz', '20', 'timeout', 'abc']],
    [['slave-priority', 'abc']],
    [['maxmemory-clients', '200%']],
  ])('both servers refuse CONFIG SET %j and change nothing', async (args) => {
    const [mine, theirs] = await Promise.all([ours.set(...args), stock.set(...args)]);
    expectSame(oracle, `CONFIG SET ${args.join(' ')}`, mine, theirs);
    expect(mine).toMatch(/^ERR /);
    expect((await ours.get('hz')).get('hz')).toBe('10');
  });

  it('both servers reply in the same way to CONFIG GET with several patterns, aliases and other case', async () => {
    for (const patterns of [
      ['slave-*', 'replica-priority'],
      ['MAXMEMORY', '*hz'],
      ['[mn]axmemory*', '?z'],
      ['x'],
    ]) {
      const replies = await Promise.all(
        [ours, stock].map(
          async ({ client }) => (await client.call('CONFIG', 'GET', ...patterns)) as string[],
        ),
      );
      const [mine, theirs] = replies.map((flat) =>
        flat.flatMap((name, index) => (index % 2 === 0 ? [`${name}=${flat[index + 1]}`] : [])).sort(),
      );
      expectSame(oracle, `CONFIG GET ${patterns.join(' ')}`, mine, theirs);
    }
  });
});

describe.each(ORACLES)('CONFIG REWRITE, compared with %s', (oracle) => {
  needs(oracle);
  const FILE =
    '# a comment\n\n\nsave 900 1\nsave 300 10\n# another\nhash-max-ziplist-entries 20\nmaxmemory 100mb\n' +
    'slave-priority 50\nclient-output-buffer-limit pubsub 1mb 1mb 10\nloglevel verbose\nunixsocketperm 700\n' +
    'rename-command DEBUG ""\nuser alice on nopass sanitize-payload ~x* &* +get\n';

  async function change(server: ConfiguredServer): Promise<void> {
    await server.set('save', '60 5');
    await server.set('maxmemory', '2gb');
    await server.set('replica-priority', '7');
    await server.set('notify-keyspace-events', 'KEx');
    await server.set('masterauth', 'p w"\x01');
    await server.set('timeout', '9');
    await server.client.call('CONFIG', 'REWRITE');
  }

  /** The lines of a rewritten file. Stock appends new lines in an arbitrary order. */
  function linesOf({ server }: ConfiguredServer): { kept: string[]; appended: string[] } {
    const text = readFileSync(server.configurationFile, 'latin1')
      .replaceAll(server.directory, '<dir>')
      .replace(/port \d+/, 'port 0')
      // Since 7.2 the rules of a user show this.
      .replaceAll(' sanitize-payload', '');
    const [kept = '', appended = ''] = text.split('# Generated by CONFIG REWRITE\n');
    return { kept: kept.trimEnd().split('\n'), appended: appended.trimEnd().split('\n').sort() };
  }

  it('both servers write the same file', async () => {
    const servers = await Promise.all([
      ConfiguredServer.start(OUR_SERVER, FILE),
      ConfiguredServer.start(oracleProgram(oracle), FILE),
    ]);
    try {
      await Promise.all(servers.map(change));
      const [mine, theirs] = servers.map(linesOf);
      expectSame(oracle, 'CONFIG REWRITE', mine?.kept, theirs?.kept);
      // Stock always writes these, even with their defaults. The line of the user would override a later `requirepass`.
      const always = /^(?:latency-tracking-info-percentiles|user default on nopass )/;
      expectSame(
        oracle,
        'CONFIG REWRITE',
        mine?.appended,
        theirs?.appended.filter((line) => !always.test(line)),
      );
    } finally {
      await Promise.all(servers.map((server) => server.stop()));
    }
  });

  it('each server starts with the file of the other and has the same values', async () => {
    for (const [writer, reader] of [
      [OUR_SERVER, oracleProgram(oracle)],
      [oracleProgram(oracle), OUR_SERVER],
    ] as const) {
      const first = await ConfiguredServer.start(writer, FILE);
      let second: ConfiguredServer | null = null;
      try {
        await change(first);
        const rewritten = readFileSync(first.server.configurationFile, 'latin1').replace(
          /^(port|dir|bind) .*$/gm,
          '',
        );
        second = await ConfiguredServer.start(reader, rewritten);
        const [before, after] = await Promise.all([first.get('*'), second.get('*')]);
        for (const [name, value] of before) {
          // A file does not name a default.
          if (isDeliberate(oracle, `default of ${name}`)) continue;
          if (!OWN_PLACE.includes(name) && after.has(name))
            expect([name, after.get(name)]).toEqual([name, value]);
        }
      } finally {
        await first.stop();
        await second?.stop();
      }
    }
  });
});
