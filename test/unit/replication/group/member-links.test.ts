/** The links on which a candidate asks the other members. */
import { expect, test } from 'vitest';
import { NO_TERM } from '../../../../src/failover/durable/term.js';
import { MemberLinks } from '../../../../src/replication/group/member-links.js';
import type { Server } from '../../../../src/engine/server/server.js';
import { ScriptedNetwork } from '../../client/scripted-network.js';

function linksWith(isTls: boolean) {
  const network = new ScriptedNetwork({ isTls });
  const timers = new Set<() => void>();
  const after = (_delayMs: number, callback: () => void) => {
    timers.add(callback);
    return { cancel: () => timers.delete(callback) };
  };
  const links = new MemberLinks({
    config: { values: { 'bind-source-addr': '', masterauth: '' } },
    tls: { replicationNetwork: network },
    platform: { timers: { after } },
  } as unknown as Server);
  const told: unknown[] = [];
  const ask = (poll: number): void =>
    links.poll({ host: 'b', port: 6379 }, NO_TERM, null, (result) => told.push([poll, result]));
  return { links, network, timers, told, ask };
}

test('a TLS handshake that outlasts a poll serves the next ones', () => {
  const { links, network, told, ask } = linksWith(true);
  ask(1);
  links.endPoll();
  network.last.establish();
  ask(2);
  network.last.receive('-LOADING\r\n-LOADING\r\n');
  links.endPoll();
  ask(3);
  expect(network.connections).toHaveLength(1);
  expect(told).toEqual([
    [1, 'refused'],
    [2, 'refused'],
  ]);
});

test('a slow link ends after a while, and with its server', () => {
  const { links, network, timers, told, ask } = linksWith(true);
  ask(1);
  links.endPoll();
  for (const expire of timers) expire();
  expect(told).toEqual([[1, 'unreachable']]);
  ask(2);
  links.endPoll();
  links.close();
  expect(network.connections.map(({ destroyed }) => destroyed)).toEqual([true, true]);
  expect(timers.size).toBe(0);
});

test.each([true, false])('any other link ends with its poll (TLS: %s)', (isTls) => {
  const { links, network, ask } = linksWith(isTls);
  ask(1);
  if (isTls) network.last.establish();
  links.endPoll();
  expect(network.last.destroyed).toBe(true);
});
