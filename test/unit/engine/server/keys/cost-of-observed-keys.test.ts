/** An observer of one key costs nothing for other keys, and nothing after it has gone. */
import { expect, test, vi } from 'vitest';
import { TestServer } from '../../../../support/test-server.js';

function isObserved({ server }: TestServer, key: string): boolean {
  const keyTouched = vi.spyOn(server.keyspace.hooks, 'keyTouched').mockReturnValue();
  server.keyspace.databases[0].named(key).touch();
  const wasCalled = keyTouched.mock.calls.length > 0;
  keyTouched.mockRestore();
  return wasCalled;
}

test.each([
  { kind: 'WATCH', commands: [['WATCH', 'key', 'key']], end: [['UNWATCH']] },
  { kind: 'BLPOP', commands: [['BLPOP', 'key', 'key', '0']], end: [] },
  {
    kind: 'tracking',
    commands: [
      ['CLIENT', 'TRACKING', 'on'],
      ['GET', 'key'],
    ],
    end: [['CLIENT', 'TRACKING', 'off']],
  },
])('$kind observes only its key, until it ends', ({ commands, end }) => {
  const server = new TestServer();
  const observer = server.connect();
  for (const words of commands) observer.send(...words);
  expect([isObserved(server, 'key'), isObserved(server, 'other')]).toEqual([true, false]);
  for (const words of end) observer.send(...words);
  server.connect().call('RPUSH', 'key', 'element');
  expect(isObserved(server, 'key')).toBe(false);
});

test('a broadcast prefix observes only the keys that begin with it', () => {
  const server = new TestServer();
  server.connect().call('CLIENT', 'TRACKING', 'on', 'BCAST', 'PREFIX', 'user:');
  expect(['user:1', 'user', 'other'].map((key) => isObserved(server, key))).toEqual([true, false, false]);
});

test('an entry for a group runs the command of one waiting consumer only', () => {
  const server = new TestServer();
  const producer = server.connect();
  producer.call('XGROUP', 'CREATE', 'jobs', 'workers', '$', 'MKSTREAM');
  const workers = Array.from({ length: 20 }, () => server.connect());
  workers.forEach((worker, i) =>
    worker.send('XREADGROUP', 'GROUP', 'workers', `w${i}`, 'BLOCK', '0', 'STREAMS', 'jobs', '>'),
  );
  const { dispatcher } = server.server;
  const executeAgain = dispatcher.executeAgain.bind(dispatcher);
  let executions = 0;
  dispatcher.executeAgain = (client, state) => {
    executions++;
    executeAgain(client, state);
  };
  producer.call('XADD', 'jobs', '1-1', 'field', 'value');
  expect(executions).toBe(1);
  expect(workers.map((worker) => worker.replies().length)).toEqual([1, ...Array<number>(19).fill(0)]);
});
