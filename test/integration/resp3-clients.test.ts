/** ioredis 6 and node-redis 6, which speak RESP3 by default, at real members of `vedette serve`. */
import { Redis } from 'ioredis-6';
import { createClient, createSentinel } from 'redis-6';
import { expect, onTestFinished, test } from 'vitest';
import { freeMemberPort } from '../support/ports.js';
import { needs } from '../support/programs.js';
import { ServedMembers } from '../support/served-members.ts';

const PATIENTLY = { timeout: 60_000, interval: 50 };
const ALL = [1, 2, 3];

test(
  'the clients keep their cache and their subscriptions over a change of master',
  { timeout: 600_000 },
  async () => {
    needs('loopback-addresses');
    const members = new ServedMembers(await freeMemberPort());
    onTestFinished(() => members.close(), 60_000);
    for (const index of ALL) members.start(index, ALL);
    await members.untilReady(...ALL);
    const [name, password] = ['mymaster', 'secret'];
    const sentinels = ALL.map((index) => ({ host: members.hostOf(index), port: members.port + 20_000 }));

    const direct = new Redis({ sentinels, name, password, sentinelPassword: password });
    onTestFinished(() => direct.disconnect());
    await direct.set('key', 'first');
    const master = ALL.find((index) => members.hostOf(index) === direct.stream.remoteAddress)!;
    direct.disconnect();
    const found = createSentinel({
      name,
      sentinelRootNodes: sentinels,
      nodeClientOptions: { password },
      sentinelClientOptions: { password },
    });
    await found.connect();
    expect(await found.get('key').finally(() => found.destroy())).toBe('first');

    const url = `redis://:${password}@${members.nameOf((master % ALL.length) + 1)}`;
    const writer = new Redis(url);
    onTestFinished(() => writer.disconnect());
    const reader = await createClient({ url, clientSideCache: { maxEntries: 10 } }).connect();
    onTestFinished(() => reader.destroy());
    expect(await writer.client('INFO')).toContain('resp=3');
    expect(await reader.hello()).toMatchObject({ server: 'redis', version: '7.4.7', proto: 3 });
    const messages: string[] = [];
    await reader.subscribe('news', (message) => void messages.push(message));
    expect([await reader.get('key'), await reader.get('key')]).toEqual(['first', 'first']);
    expect(reader.clientSideCache?.stats().hitCount).toBe(1);
    await writer.multi().hset('hash', 'field', 'value').zadd('scores', 1.5, 'member').exec();
    expect(await writer.hgetall('hash')).toEqual({ field: 'value' });
    expect(await reader.zScore('scores', 'member')).toBe(1.5);
    expect(await reader.hExpire('hash', 'field', 1000)).toEqual([1]);

    await members.stop(master);
    for (const value of ['second', 'third']) {
      await writer.set('key', value);
      await writer.publish('news', value);
      await expect.poll(() => reader.get('key'), PATIENTLY).toBe(value);
    }
    await expect.poll(() => messages, PATIENTLY).toEqual(['second', 'third']);
  },
);
