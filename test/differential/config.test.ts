/**
 * CONFIG of vedette-server and a stock redis-server: the same directives and defaults, the same replies to valid and
 * invalid values, and files that both can read after either has rewritten them. The differences are listed with their
 * reasons.
 */

import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DIRECTIVES } from '../../src/config/directives/index.js';
import type { Directive } from '../../src/config/directive.js';
import { needs } from '../support/programs.js';
import { OUR_SERVER, RunningServer, STOCK_SERVER } from '../support/running-server.js';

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

/** Directives of 7.2, which a stock 7.0 does not have. Vedette's own directives are hidden. */
const NOT_IN_STOCK = new Set([
  'cluster-announce-human-nodename',
  'cluster-election-delay',
  'locale-collate',
  'set-max-listpack-entries',
  'set-max-listpack-value',
]);

/** These directives differ because they depend on the server's location. */
const OWN_PLACE = ['port', 'dir'];

describe('CONFIG, compared with a stock server', () => {
  needs('redis');
  let ours: ConfiguredServer;
  let stock: ConfiguredServer;

  beforeAll(async () => {
    [ours, stock] = await Promise.all([
      ConfiguredServer.start(OUR_SERVER),
      ConfiguredServer.start(STOCK_SERVER),
    ]);
  });

  afterAll(async () => {
    await Promise.all([ours.stop(), stock.stop()]);
  });

  it('both servers have the same directives with the same defaults', async () => {
    const [mine, theirs] = await Promise.all([ours.get('*'), stock.get('*')]);
    for (const name of OWN_PLACE) for (const values of [mine, theirs]) values.delete(name);
    // Hidden since 7.2.
    theirs.delete('aof-disable-auto-gc');
    // A command that cannot be applied is not skipped by default.
    theirs.set('propagation-error-behavior', 'stop');
    expect([...mine.keys()].filter((name) => !theirs.has(name)).sort()).toEqual([...NOT_IN_STOCK].sort());
    const expected = Object.fromEntries([...theirs].sort());
    const shared = [...mine].filter(([name]) => !NOT_IN_STOCK.has(name));
    expect(Object.fromEntries(shared.sort())).toEqual(expected);
  });

  /** Values for every directive: limits of numbers, units, words, lists. */
  const PROBES = [
    ...['', 'abc', 'yes', 'NO', '0', '1', '007', '-1', '+1', ' 1', '5.5', '70000', '2147483648'],
    ...['10mb', '1Kb', '1g', '1tb', '5%', '101%', '1 2', '1 2 3', 'normal 1 2 3'],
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
    ['use-exit-on-panic', 'not in stock 7.0'],
    ['propagation-error-behavior', "the value 'stop' is our own, and the error text shows it"],
    ['rdb-version', 'our own'],
    ['rdb-dialect', 'our own'],
    ['min-replicas-to-acknowledge', 'our own'],
    ['min-replicas-acknowledge-timeout', 'our own'],
    ['shutdown-hand-over', 'our own'],
    ['session-max-reply-bytes', 'our own'],
    ['session-max-memory', 'our own'],
    ['session-timeout', 'our own'],
    ['cluster-databases', 'of Valkey'],
    ['rdb-version-check', 'of Valkey'],
    ['cluster-down-when-refused', 'our own'],
    ['cluster-election-delay', 'our own'],
    ['cluster-forget-timeout', 'our own'],
    ['cluster-preferred-zone', 'our own'],
    ['cluster-replace-unwritable-master', 'our own'],
    ['aof-resume-replication', 'our own'],
    ['availability-zone', 'our own'],
    ['replica-refuse-empty-master', 'our own'],
    ['cluster-announce-ip', 'refused where it would break the file of nodes; that has tests of its own'],
    ['cluster-ping-interval', 'not in stock 7.0'],
    ['crash-log-enabled', 'signal handlers of stock'],
    ['loglevel', "7.2 knows the level 'nothing' as well, which the error text shows"],
    ['rdb-key-save-delay', 'slows saving down'],
  ]);

  const table: Record<string, Directive<unknown>> = DIRECTIVES;
  const probed = Object.entries(table)
    .filter(([name, { immutable }]) => immutable !== true && !NOT_PROBED.has(name) && !NOT_IN_STOCK.has(name))
    .filter(([name]) => !name.startsWith('tls-'))
    .map(([name]) => name);

  /** 64-bit limits are shown as in C. Vedette's end at the exact range of JavaScript's integers. */
  function withoutBounds(reply: string): string {
    return reply.replace(/\b(9223372036854775807|18446744073709551615|9007199254740991)\b/, 'MAX');
  }

  it.each(probed)('both servers reply in the same way to all values of %s', async (name) => {
    const initial = (await stock.get(name)).get(name) ?? '';
    for (const probe of PROBES) {
      const [mine, theirs] = await Promise.all([ours.set(name, probe), stock.set(name, probe)]);
      expect([probe, withoutBounds(mine)]).toEqual([probe, withoutBounds(theirs)]);
      const [value, expected] = await Promise.all([ours.get(name), stock.get(name)]);
      expect([probe, value.get(name)]).toEqual([probe, expected.get(name)]);
    }
    expect(await Promise.all([ours.set(name, initial), stock.set(name, initial)])).toEqual(['OK', 'OK']);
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
    expect(mine).toBe(theirs);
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
      expect(mine).toEqual(theirs);
    }
  });
});

describe('CONFIG REWRITE, compared with a stock server', () => {
  needs('redis');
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
      ConfiguredServer.start(STOCK_SERVER, FILE),
    ]);
    try {
      await Promise.all(servers.map(change));
      const [mine, theirs] = servers.map(linesOf);
      expect(mine?.kept).toEqual(theirs?.kept);
      // Stock always writes these, even with their defaults.
      const always = /^latency-tracking-info-percentiles/;
      expect(mine?.appended).toEqual(theirs?.appended.filter((line) => !always.test(line)));
    } finally {
      await Promise.all(servers.map((server) => server.stop()));
    }
  });

  it('each server starts with the file of the other and has the same values', async () => {
    for (const [writer, reader] of [
      [OUR_SERVER, STOCK_SERVER],
      [STOCK_SERVER, OUR_SERVER],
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
          // A file does not name a default, and this one differs.
          if (name === 'propagation-error-behavior') continue;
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
