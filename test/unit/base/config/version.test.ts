import { expect, test } from 'vitest';
import { TestServer, type TestClient } from '../../../support/test-server.js';
import { installScripting } from '../../../../src/engine/scripting/install-scripting.js';

const LIBRARY = "#!lua name=l\nredis.register_function('version', function() return redis.REDIS_VERSION end)";

function connect(directives: Record<string, string> = {}): TestClient {
  const started = new TestServer(directives);
  installScripting(started.server);
  const client = started.connect();
  client.call('function', 'load', LIBRARY);
  return client;
}

function expectVersion(client: TestClient, version: string, number: number): void {
  expect(client.call('hello')).toContain(version);
  expect(client.call('info', 'server')).toContain(`redis_version:${version}\r\n`);
  expect(client.call('fcall', 'version', 0)).toBe(version);
  expect(client.call('eval', 'return redis.REDIS_VERSION_NUM', 0)).toBe(number);
}

test('clients and scripts see Redis 7.4, until CONFIG SET names another version', () => {
  const client = connect();
  expectVersion(client, '7.4.7', 0x070407);
  client.call('config', 'set', 'reported-redis-version', '8.10.1');
  expectVersion(client, '8.10.1', 0x080a01);
});

test('the configuration file can name a version', () => {
  expectVersion(connect({ 'reported-redis-version': '7.2.6' }), '7.2.6', 0x070206);
});

test.each(['', '8', '8.0', '8.0.256', '8.0.0-rc1', '8.0.0\n'])('the version %j is refused', (version) => {
  const reply = connect().call('config', 'set', 'reported-redis-version', version);
  expect(JSON.stringify(reply)).toContain('three numbers');
});
