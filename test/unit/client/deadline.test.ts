/** The time limits of connections in a process that hardly gets the CPU. */
import { expect, test } from 'vitest';
import { ClientConnection } from '../../../src/client/connection.js';
import { ScriptedNetwork } from './scripted-network.js';

const LIMIT_MS = 500;

/** A connection with a command that waits. Each turn of its event loop takes `queueSlotMs`. */
function connect(isTls: boolean, turnMs: number) {
  const network = new ScriptedNetwork({ isTls });
  const waiting = new Set<{ dueMs: number; callback: () => void }>();
  const state = { nowMs: 0, told: [] as string[] };
  const after = (delayMs: number, callback: () => void) => {
    const timer = { dueMs: state.nowMs + delayMs, callback };
    waiting.add(timer);
    return { cancel: () => void waiting.delete(timer) };
  };
  const runUntil = (endMs: number): void => {
    while (state.nowMs < endMs) {
      state.nowMs += turnMs;
      for (const timer of [...waiting])
        if (timer.dueMs <= state.nowMs && waiting.delete(timer)) timer.callback();
    }
  };
  const connection = new ClientConnection(
    { network, timers: { after, every: after, endOfTurn: () => undefined } },
    { address: { host: '127.0.0.1', port: 6379 }, connectTimeoutMs: LIMIT_MS, callTimeoutMs: LIMIT_MS },
  );
  connection.ask(['PING'], (error, reply) => state.told.push(error?.message ?? JSON.stringify(reply)));
  return { network, told: state.told, runUntil };
}

test('a TLS handshake that needs ten slow turns is not given up', () => {
  const { network, told, runUntil } = connect(true, 200);
  runUntil(2000);
  network.last.establish();
  runUntil(2400);
  network.last.receive('+PONG\r\n');
  expect(told).toEqual(['"PONG"']);
});

test.each([
  ['TLS', true, LIMIT_MS + 50],
  ['plain', false, LIMIT_MS],
])('an idle process gives up a silent %s server in time', (_kind, isTls, endMs) => {
  const { told, runUntil } = connect(isTls, 1);
  runUntil(endMs - 1);
  expect(told).toEqual([]);
  runUntil(endMs);
  expect(told).toEqual(['No connection to 127.0.0.1:6379 in 500 ms']);
});
