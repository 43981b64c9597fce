/** Large values on real sockets and files, which accept only a part of a write. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { RawClient } from '../support/raw-client.js';
import { digest, follow, RealServers, settle } from '../support/real-servers.js';

const LOGGED = ['appendonly yes', 'save ""', 'repl-diskless-sync-delay 0'];
const SIZES = [66_000, 700_000, 9_000_000];

let servers: RealServers;

beforeEach(() => {
  servers = new RealServers();
});

afterEach(() => servers.close());

const valueOf = (sizeBytes: number): string => randomBytes(sizeBytes / 2).toString('hex');

it('a slow reader, the replica and the AOF get a large value as it was, although it changes right afterwards', async () => {
  const [master, replica] = await Promise.all([
    servers.start('vedette', LOGGED),
    servers.start('vedette', LOGGED),
  ]);
  await follow(replica, master);
  const writer = new RawClient(master.address.port);
  for (const sizeBytes of SIZES) {
    const [key, value] = [`key:${sizeBytes}`, valueOf(sizeBytes)];
    const reader = new RawClient(master.address.port);
    await writer.call('SET', key, value);
    reader.send(['GET', key]);
    await once(reader.socket, 'data');
    reader.socket.pause();
    await writer.pipeline(
      ['SETRANGE', key, sizeBytes - 7, 'changed'],
      ['SET', 'other', value],
      ['APPEND', 'other', '!'],
    );
    reader.socket.resume();
    expect((await reader.next()) === value).toBe(true);
  }
  const expected = await digest(master);
  await settle(master, replica);
  expect(await digest(replica)).toBe(expected);
  await master.call('DEBUG', 'LOADAOF');
  expect(await digest(master)).toBe(expected);
});

it('a value in the buffer of its request reads like a copy of it', async () => {
  const server = await servers.start('vedette');
  const client = new RawClient(server.address.port);
  await client.pipeline(['SET', 'shared', valueOf(300_000)], 'COPY shared copy');
  const readsOf = (key: string) =>
    client.pipeline(
      ...[`GETRANGE ${key} 5 99`, `BITCOUNT ${key}`, `BITPOS ${key} 1 1000`, `BITFIELD ${key} GET u16 8`],
      ...[
        `DUMP ${key}`,
        `DIGEST ${key}`,
        `DEBUG DIGEST-VALUE ${key}`,
        `BITOP NOT inverse ${key}`,
        'GET inverse',
      ],
      ...[`SETBIT ${key} 9 0`, `GET ${key}`],
    );
  expect(await readsOf('shared')).toEqual(await readsOf('copy'));
});
