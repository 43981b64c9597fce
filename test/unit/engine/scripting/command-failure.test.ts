/** An exception of a command that a script calls ends the script. It is a bug of the server, and no error of Lua. */
import { beforeEach, expect, test } from 'vitest';
import { TestServer } from '../../../support/test-server.js';
import { installScripting } from '../../../../src/engine/scripting/install-scripting.js';

let server: TestServer;
beforeEach(() => {
  server = new TestServer({ 'busy-reply-threshold': '1' });
  installScripting(server.server);
  server.server.commands.register([
    {
      name: 'crash',
      summary: 'Fails.',
      since: '0',
      group: 'generic',
      arity: 1,
      flags: ['write'],
      handler: () => {
        throw new RangeError('Invalid string length');
      },
    },
  ]);
});

const FAILING = "redis.call('set', 'before', 1) pcall(redis.pcall, 'crash') redis.call('set', 'after', 1)";

test.each([
  ['a quick script', FAILING],
  ['a suspended script', `for n = 1, 500000 do end ${FAILING}`],
])('%s ends there, is reported, and loses its client', (_name, source) => {
  const client = server.connect();
  const propagated = server.propagatedBy(() => {
    client.send('eval', source, 0);
    server.advance(1000);
  });
  expect(propagated).toEqual(['set before 1']);
  expect(client.isOpen).toBe(false);
  const report = server.logLines.join('\n');
  expect(report).toContain("'crash' failed in a script: RangeError: Invalid string length");

  const other = server.connect();
  expect(other.call('eval', "return redis.call('mget', 'before', 'after')", 0)).toEqual(['1', null]);
});
