/** A client of a group's proxy misses nothing over a break or a failover, or it is told. */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { LinkPool } from '../../../src/proxy/servers/link-pool.js';
import { MASTER, ProxiedGroup, REPLICA } from '../../support/proxied-group.js';
import { ErrorReply, type TestReply } from '../../support/resp.js';

const FLUSH = { push: ['invalidate', null] };

/** The values of the entries in the reply to an XREAD. */
function valuesIn(reply: TestReply): string[] {
  return [...JSON.stringify(reply).matchAll(/"f","(\w+)"/g)].map(([, value]) => value);
}

afterEach(() => void vi.restoreAllMocks());

describe('a blocked XREAD', () => {
  it.each([
    [2, 'old $'],
    [3, 'old $'],
    [2, 'new $'],
    [3, 'new +'],
    [2, 'new old + $'],
  ])('gets the entries whose reply was lost with the master: RESP%i, %s', (protocol, streams) => {
    const group = new ProxiedGroup();
    const [reader, writer] = [group.connect(), group.connect(MASTER)];
    reader.pipeline(`HELLO ${protocol}`, 'XADD old 1-0 f old', 'ACL SETUSER default -xrevrange');
    reader.send(`XREAD BLOCK 0 STREAMS ${streams}`, 'INCR n');
    group.world.advance(20);
    group.network.partitionOneWay([MASTER], ['proxy']);
    const key = streams.split(' ')[0];
    writer.pipeline(`XADD ${key} 2-0 f first`, `XADD ${key} 3-0 f second`, 'WAIT 1 0');
    group.world.losePower(MASTER);
    const [entries, count] = reader.take(2);
    expect([valuesIn(entries), count]).toEqual([['first', 'second'], 1]);
  });

  it('gets an entry that was added while it waited for a master, and no older one', () => {
    const group = new ProxiedGroup();
    const [reader, writer] = [group.connect(), group.connect(MASTER)];
    reader.call('PING');
    writer.call('XADD s * f old');
    group.network.partition(['proxy'], [MASTER]);
    group.world.advance(5);
    reader.send('XREAD BLOCK 0 STREAMS s $');
    group.world.advance(50);
    writer.pipeline('XADD s * f awaited', 'WAIT 1 0');
    group.world.losePower(MASTER);
    expect(valuesIn(reader.take(1)[0])).toEqual(['awaited']);
  });

  it('does not get the entry that its own pipeline has added late', () => {
    const group = new ProxiedGroup();
    const client = group.connect();
    client.call('INCR n');
    group.network.partition(['proxy'], [MASTER]);
    client.send('XADD s * f own', 'XREAD BLOCK 100 STREAMS s $');
    group.world.advance(50);
    group.world.losePower(MASTER);
    expect(client.take(2)).toEqual([expect.any(String), null]);
  });

  it('gets the answer to a request that its pipeline has made', () => {
    const group = new ProxiedGroup();
    const [client, worker] = [group.connect(), group.connect(MASTER)];
    client.call('INCR n');
    worker.send('BLPOP requests 0', 'XADD answers 1-0 f answer');
    group.world.advance(5);
    expect(valuesIn(client.pipeline('RPUSH requests 1', 'XREAD BLOCK 500 STREAMS answers $')[1])).toEqual([
      'answer',
    ]);
  });

  it('leaves the numbers of a session intact', () => {
    const group = new ProxiedGroup();
    const client = group.connect();
    client.pipeline('INCR n', 'XREAD BLOCK 1 STREAMS a b $ $', 'INCR n');
    group.network.partitionOneWay([MASTER], ['proxy']);
    client.send('INCR n', 'GET n', 'INCR n', 'XREAD BLOCK 1 STREAMS a $', 'INCR n');
    group.world.advance(20);
    group.world.losePower(MASTER);
    expect(client.take(5)).toEqual([3, '3', 4, null, 5]);
  });

  it('gets an error in the place of a second wait if the server has not told the end of the stream', () => {
    const group = new ProxiedGroup();
    const reader = group.connect();
    reader.call('ACL SETUSER default -xrevrange');
    // The proxy then asks as it asks Redis.
    const connect = vi.spyOn(LinkPool.prototype, 'connect');
    group.connect().call('PING');
    connect.mock.calls[0][0].isVedette = false;
    reader.send('XREAD BLOCK 0 STREAMS s $');
    group.world.advance(20);
    group.world.losePower(MASTER);
    expect(reader.take(1)).toEqual([new ErrorReply(expect.stringMatching(/^UNBLOCKED .*xrevrange/))]);
  });
});

it.each([
  'BLPOP a 2',
  'BLMPOP 2 1 a LEFT',
  'BZPOPMIN a 2',
  'BLMOVE a b LEFT LEFT 2',
  'XREAD BLOCK 2000 STREAMS a $',
])('the timeout of %s includes the wait for a master', (command) => {
  const group = new ProxiedGroup();
  const { world } = group;
  const client = group.connect();
  client.call('PING');
  world.kill(MASTER);
  world.advance(10);
  const startMs = world.nowMs;
  expect(client.call(command)).toBe(null);
  expect(Math.abs(world.nowMs - startMs - 2000)).toBeLessThan(20);
});

describe('a tracking client', () => {
  it.each([
    ['ON', [FLUSH]],
    ['ON BCAST', [FLUSH, FLUSH]],
  ])('drops its cache as soon as its link ends: %s', (options, pushes) => {
    const group = new ProxiedGroup();
    const client = group.connect();
    client.pipeline('HELLO 3', `CLIENT TRACKING ${options}`, 'GET a');
    group.world.kill(MASTER);
    group.world.advance(10);
    expect(client.received).toEqual([FLUSH]);
    client.send('GET a');
    expect(client.take(pushes.length + 1)).toEqual([...pushes, null]);
    group.connect(REPLICA).call('SET a 1');
    expect(client.take(1)).toEqual([{ push: ['invalidate', ['a']] }]);
  });

  it('drops a value that it has got from the session of a lost link', () => {
    const group = new ProxiedGroup();
    const client = group.connect();
    client.pipeline('HELLO 3', 'CLIENT TRACKING ON', 'SET a old');
    group.network.partitionOneWay([MASTER], ['proxy']);
    client.send('GET a', 'INCR n');
    group.world.advance(20);
    group.world.losePower(MASTER);
    expect(client.take(4)).toEqual([FLUSH, 'old', 1, FLUSH]);
  });

  it('is closed with its link if it receives for a tracker that the proxy does not know', () => {
    const group = new ProxiedGroup();
    const receiver = group.connect();
    const [id] = receiver.pipeline('CLIENT ID', 'SUBSCRIBE __redis__:invalidate') as number[];
    expect(group.connect(MASTER).call(`CLIENT TRACKING ON REDIRECT ${id}`)).toBe('OK');
    group.breakLinks();
    group.world.advance(100);
    expect(receiver.isClosed).toBe(true);
  });
});

it('a monitor is closed with its link, and the log says why', () => {
  const group = new ProxiedGroup();
  const monitor = group.connect();
  monitor.call('MONITOR');
  group.breakLinks();
  group.world.advance(100);
  expect(monitor.isClosed).toBe(true);
  expect(group.logLines.join()).toContain('its MONITOR would miss commands');
});

it('WAIT after a failover and a further write confirms an earlier write that has reached the new master', () => {
  const group = new ProxiedGroup();
  const { world } = group;
  const client = group.connect();
  client.pipeline('SET first 1', 'WAIT 1 0');
  client.call('SET second 1');
  world.advance(20);
  world.losePower(MASTER);
  group.network.heal();
  client.call('SET third 1');
  world.startServer('server-3', REPLICA, []);
  world.advance(8000);
  expect(client.pipeline('WAIT 1 1000', 'SET fourth 1', 'WAIT 1 1000')).toEqual([1, 'OK', 1]);
});

it('a scan whose calls are in a script misses no key over a failover', () => {
  const group = new ProxiedGroup();
  const client = group.connect();
  const keys = Array.from({ length: 100 }, (_, at) => `key${at}`);
  client.pipeline(['MSET', ...keys.flatMap((key) => [key, '1'])], 'WAIT 1 0');
  const source = "return redis.call('SCAN', tostring(tonumber(ARGV[1])))";
  const found = new Set<string>();
  let calls = 0;
  for (let cursor = '0'; calls === 0 || cursor !== '0';) {
    const [next, own] = client.call(['EVAL', source, '0', cursor]) as [string, string[]];
    for (const key of own) found.add(key);
    cursor = next;
    if (++calls === 5) group.world.kill(MASTER);
    expect(calls).toBeLessThan(20);
  }
  expect(found).toEqual(new Set(keys));
});
