/**
 * A directive has the same effect from a file as from CONFIG SET. For each directive of the table, one server starts with
 * another value than the default, and a second one gets that value at run time. Both then get the same commands.
 *
 * The test compares the replies, and also every field of every part of the two servers. So it finds a part that keeps an
 * outdated value, even if none of the commands here would show that.
 */
import { describe, expect, it } from 'vitest';
import type { Directive } from '../../../../../src/base/config/directive.js';
import { DIRECTIVES } from '../../../../../src/base/config/directives/index.js';
import { ServerConfig } from '../../../../../src/base/config/server-config.js';
import { SimulatedWorld } from '../../../../simulator/world/simulated-world.js';
import { FakeProcess } from '../memory-disk.js';

const BASE = ['bind *', 'protected-mode no', 'enable-protected-configs yes', 'maxclients 100'];
const ROLES = {
  master: [],
  replica: ['replicaof 10.9.9.9 6379'],
  'cluster node': ['cluster-enabled yes', 'cluster-config-file /server/nodes.conf'],
} as const;
type Role = keyof typeof ROLES;

/** The first of these that a directive accepts, and that is not its value anyway, is tried. */
const CANDIDATES = [
  ...['yes', 'no', '1', '2', '11', '2000', '2mb', 'always', 'allkeys-lfu', 'allchannels', 'swapdb', 'valkey'],
  ...[
    'panic',
    'standard',
    'hostname',
    'nosave',
    'KEA',
    'warning',
    'json',
    'iso8601',
    '1 1',
    '1 2 3',
    'normal 1 1 1',
  ],
];
const VALUES: Readonly<Record<string, string>> = {
  dir: '/server',
  'bind-source-addr': '10.0.0.2',
  'cluster-announce-ip': '10.0.0.99',
  maxclients: '50',
  'rdb-back-lengths': 'short',
  'reported-redis-version': '8.0.0',
};

const ELSEWHERE: Readonly<Record<string, string>> = {
  port: 'test/unit/instance/launch/listeners.test.ts',
  bind: 'test/unit/instance/launch/listeners.test.ts',
  'protected-mode': 'the commands of this test would be refused',
  'tls-port': 'the virtual platform has no certificates',
  'tls-cluster': 'the virtual platform has no certificates',
  'tls-replication': 'the virtual platform has no certificates',
};

/** The two servers have different pasts, for example other files. So only their replies are compared. */
const WITH_PAST = ['appendonly', 'min-replicas-to-acknowledge', 'dir'];

const COMMANDS = [
  'SET k v',
  'GET k',
  'OBJECT FREQ k',
  'HSET h a 1 b 2 c 3',
  'OBJECT ENCODING h',
  'SADD s 1 2 3',
  'OBJECT ENCODING s',
  'ZADD z 1 a 2 b 3 c',
  'OBJECT ENCODING z',
  'DUMP k',
  'ACL SETUSER someone',
  'ACL LIST',
  'SLOWLOG LEN',
  'LATENCY HISTOGRAM set',
  'WAITAOF 1 0 2000',
];

/** CONFIG SET itself takes turns of the event loop, which shifts these counters. */
const COUNTS_TURNS = /\.statistics\.|\.event\.sequence$/;

function otherValue(name: string, role: Role): string | null {
  const config = new ServerConfig(new FakeProcess());
  if (role === 'cluster node') config.configure('cluster-enabled', ['yes']);
  const [[, before]] = config.get([name]);
  const differs = (value: string): boolean => {
    config.set([[name, value]], { protectedAllowed: true, loading: false }, () => undefined);
    return config.get([name])[0][1] !== before;
  };
  return VALUES[name] ?? CANDIDATES.find(differs) ?? null;
}

/** All values that can be reached from `root`, by their paths. The platform and the tables that never change are left out. */
function fieldsOf(root: object, skipped: readonly object[]): Map<string, unknown> {
  const fields = new Map<string, unknown>();
  const seen = new Set<unknown>(skipped);
  const queue: [path: string, value: unknown][] = [['', root]];
  for (const [path, value] of queue) {
    if (typeof value !== 'object' || value === null)
      fields.set(path, typeof value === 'function' ? 'function' : value);
    else if (
      !seen.has(value) &&
      !ArrayBuffer.isView(value) &&
      !/^(Virtual|Process|Seeded|ConnectionEnd)/.test(value.constructor?.name ?? '')
    ) {
      seen.add(value);
      const isCollection = value instanceof Map || value instanceof Set;
      const entries = Object.entries(isCollection ? [...value] : value);
      fields.set(path, entries.length);
      if (entries.length < 1000) for (const [key, each] of entries) queue.push([`${path}.${key}`, each]);
    }
  }
  return fields;
}

function observe(role: Role, name: string, value: string, when: 'start' | 'run time') {
  const world = new SimulatedWorld();
  const lines = [...BASE, ...ROLES[role], ...(when === 'start' ? [`${name} ${value}`] : [])];
  world.add({ name: 'server', kind: 'server', port: 6379, lines, logLevel: 'nothing' });
  world.advance(50);
  const service = world.service('server');
  const { config, commands, log } = service.server;
  let refusal: string | null = 'no reply';
  if (when === 'start') refusal = null;
  else config.set([[name, value]], { protectedAllowed: true, loading: false }, (error) => (refusal = error));
  if (role === 'cluster node') world.call('server', 'CLUSTER', 'ADDSLOTSRANGE', 0, 16383);
  world.advance(2500);
  expect(refusal).toBeNull();
  const replies = COMMANDS.map((command) => {
    let reply = 'no reply';
    world.send('server', command.split(' '), (received) => (reply = String(received)));
    world.advance(command.startsWith('WAITAOF') ? 1200 : 5);
    return `${command}: ${reply}`;
  });
  return { replies, fields: fieldsOf(service, [config, config.values, commands, log]) };
}

const table: Record<string, Directive<unknown>> = DIRECTIVES;
const names = Object.keys(table).filter((name) => {
  const { effect = 'full', immutable = false } = table[name];
  return effect === 'full' && !immutable && !(name in ELSEWHERE);
});

describe.each(Object.keys(ROLES) as Role[])('a %s', (role) => {
  it('behaves alike with each directive from its file and from CONFIG SET', () => {
    const differences: string[] = [];
    for (const name of names) {
      const value = otherValue(name, role);
      if (value === null) {
        expect([name, role]).toEqual(['cluster-bus-port-protected-mode', 'cluster node']);
        continue;
      }
      const started = observe(role, name, value, 'start');
      const changed = observe(role, name, value, 'run time');
      expect(changed.replies, `${name} ${value}`).toEqual(started.replies);
      if (WITH_PAST.includes(name)) continue;
      for (const [path, field] of started.fields) {
        const other = changed.fields.get(path);
        if (!Object.is(field, other) && !COUNTS_TURNS.test(path))
          differences.push(`${name} ${value}: ${path} is ${String(field)} or ${String(other)}`);
      }
    }
    expect(differences).toEqual([]);
  });
});

it('a master that starts with min-replicas-to-write refuses writes without replicas', () => {
  expect(observe('master', 'min-replicas-to-write', '1', 'start').replies[0]).toContain('NOREPLICAS');
});

it('the comparison sees a value that a part has derived from a directive', () => {
  const { fields } = observe('master', 'latency-monitor-threshold', '11', 'start');
  expect(fields.get('.server.latencyMonitor.thresholdMs')).toBe(11);
});

it('a cluster node whose port changes goes on announcing the port on which its bus listens', () => {
  const world = new SimulatedWorld();
  world.add({ name: 'server', kind: 'server', port: 6379, lines: [...BASE, ...ROLES['cluster node']] });
  world.advance(50);
  expect(world.call('server', 'CONFIG', 'SET', 'port', 7000)).toBe('OK');
  expect(world.cluster('server').view.myself).toMatchObject({ port: 7000, busPort: 16379 });
});
