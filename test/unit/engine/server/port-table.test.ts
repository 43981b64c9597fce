/** A server's ports are installed once, and checked at its start. */
import { expect, test } from 'vitest';
import { Persistence } from '../../../../src/engine/persistence/persistence.js';
import { TestServer } from '../../../support/test-server.js';

test('a server does not start without a provider that a component needs, unless it is meant to lack it', () => {
  const { server } = new TestServer();
  new Persistence(server);
  expect(() => server.start(['scripting', 'keyTransfer', 'administration'])).toThrow(
    'the server lacks the ports of replication, cluster',
  );
});

test('a port cannot be replaced', () => {
  const { server } = new TestServer();
  new Persistence(server);
  expect(() => server.portTable.install('persistence', server.ports.persistence!)).toThrow('installed twice');
});
