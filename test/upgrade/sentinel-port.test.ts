/** A member's own port for Sentinel clients, beside the sentinels of the last release. */
import { expect, test } from 'vitest';
import { fieldsOf, type Reply } from '../../src/client/reply.js';
import { THREE } from '../support/served-calls.js';
import { MixedGroup } from './mixed-group.js';

const PORT = 26379;
const CHANGING =
  /^(last-|info-refresh|role-reported-time|link-pending|runid|slave-repl-offset|config-epoch|durable-history-term)/;

function withoutChanging(reply: Reply): Reply {
  if (!Array.isArray(reply)) return reply;
  if (reply.every((each) => Array.isArray(each)))
    return reply.map(withoutChanging).sort((a, b) => String(a).localeCompare(String(b)));
  return reply.map((each, at) => (at % 2 === 1 && CHANGING.test(String(reply[at - 1])) ? '' : each));
}

test('gives the replies that its sentinel gave', () => {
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
  const group = new MixedGroup(THREE);
  const replies = () => {
    group.current.advance(11_000);
    return lines.map((line) => [line, withoutChanging(group.ask('b', PORT, ...line.split(' ')))]);
  };
  const before = replies();
  group.restart('b');
  expect(replies()).toEqual(before);
});

test.each(['a', 'c'])('SENTINEL FAILOVER at %s hands over once while one sentinel is left', (host) => {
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
