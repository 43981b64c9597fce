/** INFO does not visit every client for each call of a reconnect storm. */
import { expect, test, vi } from 'vitest';
import { TestServer } from '../../../../support/test-server.js';

test('with many clients INFO reuses its totals briefly, and still counts connections exactly', () => {
  const server = new TestServer();
  const [client] = Array.from({ length: 600 }, () => server.connect());
  client.call('INFO');
  const passes = [vi.spyOn(server.server.clients, 'all'), vi.spyOn(server.server.clients, 'measure')];
  server.connect().call('WATCH', 'key');
  expect(client.call('INFO')).toContain('connected_clients:601\r\n');
  for (const pass of passes) expect(pass).not.toHaveBeenCalled();
  server.advance(101);
  expect(client.call('INFO')).toContain('watching_clients:1\r\n');
});
