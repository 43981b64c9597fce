/** A member's own port for Sentinel clients, compared with that of the last release. */
import { expect, test } from 'vitest';
import { fieldsOf, type Reply } from '../../src/client/reply.js';
import { PASSWORD, ServedWorld } from '../simulator/serve/served-world.js';
import { addExternalReplica, eventsAt, sentinelCall, untilFollowing } from '../support/served-discovery.js';
import { connect, formed, THREE, untilReady } from '../support/served-calls.js';
import { MixedGroup, ReleasedWorld } from './mixed-group.js';

const PORT = 26379;
const CHANGING =
  /^(last-|info-refresh|role-reported-time|link-pending|runid|slave-repl-offset|config-epoch|durable-history-term)/;

function withoutIds(reply: Reply): Reply {
  if (Array.isArray(reply)) return reply.map(withoutIds);
  return typeof reply === 'string' ? reply.replaceAll(/[0-9a-f]{40}/g, 'id') : reply;
}

function withoutChanging(reply: Reply): Reply {
  if (!Array.isArray(reply)) return reply;
  if (reply.every((each) => Array.isArray(each)))
    return reply.map(withoutChanging).sort((a, b) => String(a).localeCompare(String(b)));
  return reply.map((each, at) => (at % 2 === 1 && CHANGING.test(String(reply[at - 1])) ? '' : each));
}

test('gives the replies of the last release', () => {
  const lines = [
    ...[
      'MASTER',
      'PRIMARY',
      'REPLICAS',
      'SLAVES',
      'SENTINELS',
      'GET-MASTER-ADDR-BY-NAME',
      'CKQUORUM',
      'CKFAILOVER',
      'REMOVE',
    ].flatMap((name) => [`${name} mymaster`, `${name} other`, name]),
    ...[
      'MASTERS',
      'MYID',
      'HELP',
      'DEBUG',
      'PENDING-SCRIPTS',
      'FLUSHCONFIG',
      'CONFIG GET *host* announce-* sentinel-user loglevel',
    ],
    ...[
      'IS-MASTER-DOWN-BY-ADDR a 16379 0 *',
      'IS-MASTER-DOWN-BY-ADDR a x 0 *',
      'FORGET mymaster x 1',
      'INFO-CACHE other',
    ],
    ...[
      'FAILOVER mymaster now',
      'SET mymaster quorum 1',
      'SET mymaster notification-script x',
      'SET mymaster parallel-syncs 1 preferred-zone z',
      'MASTERS',
      'RESET x*',
    ],
  ].map((line) => `SENTINEL ${line}`);
  lines.push(
    'ROLE',
    'PING',
    'INFO sentinel',
    'COMMAND COUNT',
    'ACL WHOAMI',
    'GET key',
    'PUBLISH a b',
    'CLIENT SETNAME x',
  );
  const [before, after] = [ReleasedWorld, ServedWorld].map((World) => {
    const world = formed(THREE, new World());
    world.advance(11_000);
    const ask = connect(world, 'b', PORT);
    ask('AUTH', PASSWORD);
    // The two groups have different random ids.
    const textOf = (reply: Reply): string => JSON.stringify(withoutChanging(withoutIds(reply)));
    return lines.map((line) => [line, textOf(ask(...line.split(' ')))]);
  });
  const newParameter = '"tls-verify-hostnames","names",';
  expect(after.map(([line, text]) => [line, text.replace(newParameter, '')])).toEqual(before);
});

test.each(['a', 'c'])('SENTINEL FAILOVER at %s hands over once while one member is not upgraded', (host) => {
  const group = new MixedGroup(THREE);
  for (const upgraded of 'bc') group.restart(upgraded);
  group.until(() => group.ask(host, PORT, 'SENTINEL', 'FAILOVER', 'mymaster') === 'OK');
  group.current.advance(5000);
  for (const each of group.hosts) {
    const fields = fieldsOf(group.ask(each, PORT, 'SENTINEL', 'MASTER', 'mymaster'));
    expect([fields?.get('ip'), fields?.get('durable-term')]).toEqual([group.master, '2']);
  }
  group.expectAllWrites();
});

test('describes an external replica as the last release did', () => {
  const [before, after] = [ReleasedWorld, ServedWorld].map((World) => {
    const world = formed(THREE, new World());
    addExternalReplica(world, 'x');
    world.advance(12_000);
    const [, infos] = sentinelCall(world, 'b', 'INFO-CACHE mymaster') as Reply[][];
    return [
      infos.length,
      ...['MASTERS', 'REPLICAS mymaster', 'FORGET mymaster x 6379'].map((line) =>
        withoutChanging(sentinelCall(world, 'b', line)),
      ),
    ];
  });
  expect(after).toEqual(before);
});

const FAULTS: Record<string, (world: ServedWorld) => void> = {
  'a crash of the master': (world) => {
    world.kill('a');
    world.advance(5000);
    world.start('a');
  },
  'a frozen master': (world) => {
    const resume = world.freeze('a');
    world.advance(6000);
    resume();
  },
  'a shutdown of the master': (world) => world.terminate('a'),
  'SENTINEL FAILOVER': (world) => void sentinelCall(world, 'b', 'FAILOVER mymaster'),
  'a failover while an external replica is down': (world) => {
    world.components.kill('x');
    world.advance(3000);
    world.kill('a');
    world.advance(3000);
    world.components.restart('x');
    world.advance(12_000);
  },
};
/** Whether a port sees the former master in its interim role is a race. */
const INTERIM_ROLE = /^-role-change \w+ \S+ a /;
const LEADER_STEPS =
  /^\+(try-failover|elected|failover-|selected|promoted|switch-master|slave-reconf-\w+ slave x)/;

test.each(Object.keys(FAULTS))('publishes the events of the last release for %s', (fault) => {
  const [before, after] = [ReleasedWorld, ServedWorld].map((World) => {
    const world = new World();
    for (const host of 'abc')
      world.start(host, { directives: host === 'c' ? ['replica-priority 0'] : [], ...THREE });
    untilReady(world, THREE.members);
    addExternalReplica(world, 'x');
    world.advance(12_000);
    const streams = ['b', 'c'].map((host) => eventsAt(world, host));
    FAULTS[fault](world);
    world.advance(5000);
    // Ids are random, epochs begin at another number, any sentinel could lead, and a silent one is noticed before or after the switch.
    const ports = streams.map((events) =>
      events.map((event) =>
        event
          .replace(/[0-9a-f]{40}/, 'ID')
          .replace(/^(.sdown sentinel .*) @.*/, '$1')
          .replace(/^(\+new-epoch|\+vote-for-leader ID) \d+$/, '$1 EPOCH')
          .replace(/^(\+config-update-from sentinel ID) \w/, '$1 HOST'),
      ),
    );
    const leader = ports.find((events) => events.some((event) => event.startsWith('+elected-leader')))!;
    return {
      all: ports.flat().filter((event) => !INTERIM_ROLE.test(event)),
      steps: leader.filter((event) => LEADER_STEPS.test(event)),
    };
  });
  expect([...new Set(before.all)].filter((event) => !after.all.includes(event))).toEqual([]);
  expect(after.steps.filter((step) => before.steps.includes(step))).toEqual(before.steps);
});

test('one upgraded member repoints an external replica at a master of the last release', () => {
  const group = new MixedGroup({ members: ['a', 'b'], witnesses: ['c'] });
  group.restart('c');
  addExternalReplica(group.current, 'x');
  group.current.advance(3000);
  group.stop('a');
  untilFollowing(group.current, 'x', 'b');
  group.expectAllWrites();
});
