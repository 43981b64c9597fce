import { describe, expect, it } from 'vitest';
import {
  kindOf,
  type HandshakeCapabilities,
} from '../../../../src/replication/master/replica-capabilities.js';
import {
  NAME_LENGTH_LIMIT,
  NAMES_WITH_RULES,
  ReplicaIncompatibleCommands,
} from '../../../../src/replication/stream/replica-incompatible-commands.js';
import { CompatibilityBarriers } from '../../../../src/replication/stream/compatibility-barriers.js';
import { encodeRequest } from '../../../support/resp.js';
import { ClusterWorld } from '../../../support/cluster-world.js';
import { TestServer } from '../../../support/test-server.js';

/** The executing kinds of a command that is written as one line; `all` if it is no newer command. */
function executedBy(command: string | readonly string[]): string {
  const bytes = encodeRequest(typeof command === 'string' ? command.split(' ') : command);
  const padded = Buffer.concat([Buffer.from('*1\r\n'), bytes, bytes]);
  return new ReplicaIncompatibleCommands().find(padded, 4, 4 + bytes.length)?.executedBy.join(' ') ?? 'all';
}

function payload(version: number): string {
  return `\x00\x01x${String.fromCharCode(version)}\x00checksum`;
}

describe('the commands that only some replicas execute', () => {
  it.each([
    'SET k v',
    'SET ifeq ifne PXAT 1',
    'SELECT 0',
    'MULTI',
    'ping',
    'HDEL k f',
    'HSETNX k f v',
    'BITOP xor d a b',
    'ZUNIONSTORE d 2 aggregate count AGGREGATE MAX',
    'GEOSEARCHSTORE d s FROMMEMBER m BYRADIUS 1 m',
    'XADD k NOMKSTREAM MAXLEN = 5 1-1 idmp acked',
    'XTRIM k MINID 5',
    'FUNCTION FLUSH',
    'GEORADIUSBYMEMBER k m 1 m STORE d',
    `RPUSH k ${'x '.repeat(12)}x`,
  ])('do not include %s', (command) => expect(executedBy(command)).toBe('all'));

  it.each([
    'SET k v IFEQ old',
    'MSETEX 1 k v PXAT 1',
    'hpexpireat k 1 FIELDS 2 a b',
    'HPEXPIREAT k 1 GT FIELDS 1 fields',
    'HPERSIST k FIELDS 1 f',
    'HGETDEL k FIELDS 1 f',
    'HSETEX k KEEPTTL FIELDS 1 nx v',
  ])('include %s for Redis 8 and Valkey 9', (command) => expect(executedBy(command)).toBe('redis8 valkey9'));

  it.each([
    'set k v GET ifne old',
    'DELEX k',
    'BITOP DIFF d a b',
    'ZINTERSTORE d 1 a WEIGHTS 2 AGGREGATE COUNT',
    'HSETEX k FIELDS 1 f v PXAT 1',
    'XADD k MAXLEN ~ 5 LIMIT 1 ACKED 1-1 f v',
    'XADD k IDMP p m 1-1 f v',
    'XTRIM k MAXLEN 5 DELREF',
    'XNACK k g FAIL IDS 1 1-1',
    'TRIMSLOTS RANGES 1 1 1',
    'CLUSTER SYNCSLOTS CONF SLOT-INFO 1:1:0',
  ])('include %s for Redis 8', (command) => expect(executedBy(command)).toBe('redis8'));

  it.each([
    'DELIFEQ k v',
    'GEOSEARCHSTORE d s BYPOLYGON 3 0 0 1 1 2 0',
    'HPEXPIREAT k 1 XX GT FIELDS 1 f',
    `HPEXPIREAT k ${2 ** 46} FIELDS 1 f`,
    'CLUSTER FLUSHSLOT 1',
  ])('include %s for Valkey 9', (command) => expect(executedBy(command)).toBe('valkey9'));

  it.each([
    [10, 'all'],
    [14, 'redis8'],
    [15, ''],
    [80, 'valkey9'],
    [81, ''],
  ])('depend on the version %d of a payload', (version, kinds) => {
    expect(executedBy(['RESTORE', 'k', '0', payload(version)])).toBe(kinds);
    expect(executedBy(['RESTORE-ASKING', 'k', '0', payload(version), 'REPLACE'])).toBe(kinds);
    expect(executedBy(['FUNCTION', 'RESTORE', payload(version)])).toBe(kinds);
  });

  it('include a library that needs the name server', () => {
    const load = (body: string): string => executedBy(['FUNCTION', 'LOAD', `#!lua name=a\n${body}`]);
    expect(load("server.register_function('f', f)")).toBe('valkey8 valkey9');
    expect(load("local server = redis server.register_function('f', f)")).toBe('all');
    expect(load("redis.register_function('f', function() return server.call('ping') end)")).toBe('all');
  });
});

it.each(['DELEX k', 'MSETEX 1 k v', 'BITOP DIFF k a b'])('the log names the key of %s', (line) => {
  const words = line.split(' ');
  const bytes = encodeRequest(words);
  expect(new ReplicaIncompatibleCommands().find(bytes, 0, bytes.length)?.description).toBe(
    `${words[0]} of the key "k"`,
  );
});

describe('the table of commands', () => {
  const { commands } = ClusterWorld.of(1, 0).service('m1').server;
  /** Redis 7.0 is the oldest replica that is supported. */
  const isNewer = (version: string): boolean => Number.parseFloat(version) > 7;

  it('has no write or option after Redis 7.0 without a rule in src/replication/stream/replica-incompatible-commands.ts', () => {
    const newer = [...commands.all()].filter((command) =>
      [command, ...(command.subcommands?.values() ?? [])].some(
        ({ spec }) => spec.flags.includes('write') && [spec.since, ...(spec.changes ?? [])].some(isNewer),
      ),
    );
    const withoutRule = newer.map(({ spec }) => spec.name).filter((name) => !NAMES_WITH_RULES.includes(name));
    expect(withoutRule).toEqual([]);
  });

  it.each([
    'HEXPIRE k 100 FIELDS 1 f',
    'HPEXPIRE k 100 FIELDS 1 f',
    'HEXPIREAT k 9999999999 FIELDS 1 f',
    'HGETEX k EX 100 FIELDS 1 f',
  ])('needs no rule for the options of %s, because it is replicated as a command with one', (line) => {
    const server = new TestServer();
    const client = server.connect();
    client.call('HSET', 'k', 'f', 'v');
    const names = server
      .propagatedBy(() => client.call(...line.split(' ')))
      .map((each) => each.split(' ')[0]);
    expect(names).toEqual(['HPEXPIREAT']);
  });

  it('has the command of each rule, and the search finds its name', () => {
    expect(NAMES_WITH_RULES.filter((name) => commands.find(name) === undefined)).toEqual([]);
    expect(NAMES_WITH_RULES.filter((name) => name.length >= NAME_LENGTH_LIMIT)).toEqual([]);
  });
});

describe('a barrier', () => {
  it('stops the kinds that cannot execute its command, unless they have it already', () => {
    const stopped: string[] = [];
    const barriers = new CompatibilityBarriers((kind, { description }) =>
      stopped.push(`${kind}: ${description}`),
    );
    const command = encodeRequest(['hpersist', 'a\nb', 'FIELDS', '1', 'f']);
    barriers.examine(command, 0, command.length, 100);
    expect(stopped).toEqual(['classic: HPERSIST of the key "a\\nb"', 'valkey8: HPERSIST of the key "a\\nb"']);
    expect(barriers.after('classic', 99)?.offset).toBe(100);
    expect(barriers.after('classic', 100)).toBeNull();
    expect(barriers.after('redis8', 0)).toBeNull();
    expect(barriers.after('any', 0)).toBeNull();
  });
});

describe('the kind of a replica', () => {
  const plain: HandshakeCapabilities = {
    listeningPort: 1,
    readsAllDialects: false,
    isRedis8: false,
    valkeyVersion: null,
  };

  it.each([
    [{}, 'classic'],
    [{ isRedis8: true }, 'redis8'],
    [{ valkeyVersion: 8 }, 'valkey8'],
    [{ valkeyVersion: 9 }, 'valkey9'],
    [{ valkeyVersion: 9, readsAllDialects: true }, 'any'],
    [{ listeningPort: 0 }, 'any'],
  ])('with %o is %s', (announced, kind) => expect(kindOf({ ...plain, ...announced })).toBe(kind));
});
