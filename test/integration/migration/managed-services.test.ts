/** `vedette migrate` from services that hide parts of INFO and refuse commands. A relay in front of Redis stands for them. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Member } from '../../../src/apps/topologies/member.js';
import { newPool, stepsBetween } from '../../support/migrations.js';
import { send, sendAll } from '../../support/procedures.js';
import { dataOf, differences, nameOf } from '../../support/restores.js';

const REPLICATION = ['PSYNC', 'SYNC', 'REPLCONF', 'CONFIG'];
const SERVICES = {
  'no replication id': { hidden: /^(master_repl|second_repl|maxmemory)/, refused: REPLICATION },
  'no keyspace': { hidden: /^db\d/, refused: [] },
  'only its version, and few commands': {
    hidden: /^(?!redis_version)\w/,
    refused: [...REPLICATION, ...'ACL CLIENT DBSIZE DUMP FUNCTION MEMORY PEXPIRETIME TIME BGSAVE'.split(' ')],
  },
  'an empty INFO': { hidden: /^\w/, refused: REPLICATION },
};

/** Turns the hidden lines of INFO into comments, which keeps the length of the reply. Resolves to its address. */
async function relay(server: Member, hidden: RegExp): Promise<string> {
  const hide = (line: string): string => (hidden.test(line) ? '#'.padEnd(line.length) : line);
  const listener = createServer((client) => {
    const upstream = connect(server.address).setEncoding('latin1');
    let rest = '';
    upstream.on('data', (text: string) => {
      const end = (rest += text).lastIndexOf('\n') + 1;
      client.write(rest.slice(0, end).replace(/^[a-z][\w|]*:[^\r\n]*/gm, hide), 'latin1');
      rest = rest.slice(end);
    });
    client.pipe(upstream);
    for (const socket of [client, upstream])
      for (const event of ['close', 'error']) socket.on(event, () => (client.destroy(), upstream.destroy()));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void listener.close());
  await once(listener, 'listening');
  return `127.0.0.1:${(listener.address() as AddressInfo).port}`;
}

describe('vedette migrate from a managed service', { timeout: 120_000 }, () => {
  test.each(Object.entries(SERVICES))(
    'copies all databases and rolls back, given %s',
    async (_, { hidden, refused }) => {
      const pool = newPool();
      const lines = [`user default on nopass ~* &* +@all ${refused.map((name) => `-${name}`).join(' ')}`];
      const source = await pool.start('stock', [
        ...lines,
        'user inspector on >word ~* +@all',
        'databases 40',
      ]);
      const target = await pool.start('vedette', ['databases 40']);
      const step = stepsBetween(await relay(source, hidden), nameOf(target));
      const flags = ['--writers-stopped', '--allow-wider-default'];
      await source.call('AUTH', 'inspector', 'word');
      await sendAll(source, 'MSET a 1 b 2 far 3', 'MOVE far 37', 'HSET hash f 1', 'SET lease 1 EX 9000');
      await sendAll(source, 'XADD stream 1-1 f 1', 'XGROUP CREATE stream g 0');
      expect(await step('check', '--allow-wider-default').exits(refused.length > 0 ? 2 : 0)).toContain(
        '6 keys',
      );
      expect(await step('copy', ...flags).exits()).toContain('Compared 6 keys: no differences');
      await step('abort', '--yes').exits();
      await step('copy', ...flags).exits();
      await send(source, 'SET forgotten 1');
      await step('cutover', ...flags).exits(2);
      await step('copy', ...flags, '--replace-copy').exits();
      await step('cutover', ...flags).exits();
      expect(await send(target, 'TTL lease')).toBeGreaterThan(8000);
      await sendAll(target, 'SET later 1', 'SWAPDB 37 20');
      await step('rollback', '--writers-stopped', '--yes', '--replace-source').exits();
      await send(source, 'ACL SETUSER default +@all');
      expect(differences(await dataOf([source]), await dataOf([target]))).toEqual([]);
    },
  );
});
