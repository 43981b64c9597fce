import { describe, expect, test } from 'vitest';
import { formatAddress } from '../../../src/client/address.js';
import { DiscoveryError } from '../../../src/client/discovery.js';
import { ReplyError } from '../../../src/client/reply.js';
import { MasterDiscoveryWorld, ScriptedSentinel } from './master-discovery-world.js';

describe('finding the master', () => {
  test('the sentinels name the master, and the server confirms its role', () => {
    const scene = new MasterDiscoveryWorld();
    const discovery = scene.started();
    expect(scene.told).toEqual(['master server-a']);
    expect(discovery.master).toEqual({
      name: 'mymaster',
      address: scene.a.address,
      announced: scene.a.address,
      configEpoch: 0,
      source: scene.sentinels[0]!.address,
    });
    expect(scene.a.program.received).toContain('ROLE');
    expect(scene.sentinels[1]!.program.received).toContain('SENTINEL MASTER mymaster');
    discovery.stop();
  });

  test('a sentinel that hangs is skipped after the grace period, and loses its place in the list', () => {
    const scene = new MasterDiscoveryWorld();
    const [hanging, second] = scene.sentinels;
    hanging!.process.pause();
    const discovery = scene.started({ sentinelTimeoutMs: 300 }, 240);
    expect(scene.told).toEqual([]);
    scene.advance(20);
    expect(scene.told).toEqual(['master server-a']);
    expect(discovery.sentinels[0]).toEqual(second!.address);
    expect(discovery.sentinels).toContainEqual(hanging!.address);
    discovery.stop();
  });

  test('a sentinel that names a replica as the master is skipped', () => {
    const scene = new MasterDiscoveryWorld();
    scene.promote();
    const [lagging, second] = scene.sentinels;
    second!.switchTo(scene.b, 1);
    const discovery = scene.started();
    expect(scene.told).toEqual(['master server-b']);
    expect(discovery.master?.source).toEqual(second!.address);
    expect(lagging!.program.received).toContain('SENTINEL GET-MASTER-ADDR-BY-NAME mymaster');
    discovery.stop();
  });

  test('resolve rejects with every sentinel’s reason when there is no master', async () => {
    const scene = new MasterDiscoveryWorld();
    const [unknowing, dead, broken] = scene.sentinels;
    unknowing!.master = null;
    dead!.process.kill();
    broken!.configEpoch = '-1';
    const failure = scene
      .make()
      .resolve()
      .catch((error: unknown) => error);
    scene.advance(1000);
    expect(await failure).toMatchObject({
      code: 'NO_MASTER',
      refusals: [
        { error: { code: 'UNKNOWN_MASTER' } },
        { error: { code: 'ECONNREFUSED' } },
        { error: { code: 'BAD_ANSWER' } },
      ],
    });
  });

  test('a wrong password is reported once, for the server that refused it', async () => {
    const scene = new MasterDiscoveryWorld();
    scene.a.password = 'secret';
    const failure = scene
      .make({ masterPassword: 'wrong' })
      .resolve()
      .catch((error: unknown) => error);
    scene.advance(1000);
    const error = (await failure) as DiscoveryError;
    expect(error.refusals).toMatchObject([{ source: scene.a.address, error: { code: 'WRONGPASS' } }]);
    expect(error.message).toContain(
      `No verified master for mymaster (${formatAddress(scene.a.address)}: WRONGPASS`,
    );
  });

  test('the reason of a failure is never empty', () => {
    const source = { host: 'localhost', port: 6379 };
    expect(new DiscoveryError('mymaster', [{ source, error: new ReplyError('') }]).message).toBe(
      'No verified master for mymaster (localhost:6379: ReplyError without a text)',
    );
  });

  test('each password is sent only to the servers that it is for', () => {
    const scene = new MasterDiscoveryWorld();
    scene.a.password = 'secret';
    const discovery = scene.started({ masterPassword: 'secret', masterUsername: 'me' });
    expect(scene.told).toEqual(['master server-a']);
    expect(scene.a.program.received[0]).toBe('AUTH me secret');
    expect(scene.sentinels[0]!.program.received.join()).not.toContain('secret');
    discovery.stop();
  });
});

test('names and passwords are sent as UTF-8', () => {
  const scene = new MasterDiscoveryWorld();
  for (const sentinel of scene.sentinels) sentinel.masterName = 'm\xc3\xa4ster';
  scene.a.password = 'p\xc3\xa4ss';
  const discovery = scene.started({
    name: 'm\u00e4ster',
    masterPassword: 'p\u00e4ss',
    pollIntervalMs: 60_000,
  });
  expect(discovery.master?.name).toBe('m\u00e4ster');
  scene.promote();
  scene.b.password = scene.a.password;
  scene.sentinels[0]!.switchTo(scene.b, 1);
  scene.sentinels[0]!.announceSwitch(scene.a);
  scene.advance(20);
  expect(discovery.master?.address).toEqual(scene.b.address);
  discovery.stop();
});

describe('a failover', () => {
  test('a failover is noticed at once through either of two subscriptions', () => {
    const scene = new MasterDiscoveryWorld();
    const discovery = scene.started({ pollIntervalMs: 60_000 });
    expect(scene.sentinels.map((sentinel) => sentinel.subscriberCount)).toEqual([1, 1, 0]);

    scene.promote();
    scene.sentinels[1]!.switchTo(scene.b, 1);
    scene.sentinels[1]!.announceSwitch(scene.a);
    scene.advance(20);
    expect(scene.told).toEqual(['master server-a', 'lost server-a: SUPERSEDED', 'master server-b']);
    discovery.stop();
  });

  test('a failover is noticed at the promotion, which only the leading sentinel publishes', () => {
    const scene = new MasterDiscoveryWorld();
    const discovery = scene.started({ pollIntervalMs: 60_000 });
    scene.promote();
    scene.sentinels[0]!.switchTo(scene.b, 1);
    scene.sentinels[0]!.publish('+promoted-slave', 'slave x:1 x 1 @ mymaster y 2');
    scene.advance(20);
    expect(scene.told.at(-1)).toBe('master server-b');
    discovery.stop();
  });

  test('further reports of a failover do not interrupt the verification, and are heard if the first was outdated', () => {
    for (const isFirstOutdated of [false, true]) {
      const scene = new MasterDiscoveryWorld();
      const discovery = scene.started({ pollIntervalMs: 60_000 });
      const [first, second] = scene.sentinels;
      const report = `slave b ${scene.b.address.host} ${scene.b.address.port} @ mymaster y 2`;
      scene.promote();
      for (const sentinel of isFirstOutdated ? [second] : [first, second]) sentinel!.switchTo(scene.b, 1);
      for (const sentinel of [first, second]) sentinel!.publish('+promoted-slave', report);
      scene.advance(30);
      const source = (isFirstOutdated ? second : first)!.address;
      expect(discovery.master).toMatchObject({ address: scene.b.address, source });
      discovery.stop();
    }
  });

  test('messages about other masters are ignored', () => {
    const scene = new MasterDiscoveryWorld();
    const discovery = scene.started({ pollIntervalMs: 60_000 });
    const asked = scene.sentinels[0]!.program.received.length;
    scene.sentinels[0]!.publish('+switch-master', 'mymaster2 1.1.1.1 1 2.2.2.2 2');
    scene.sentinels[0]!.publish('+promoted-slave', 'slave x:1 x 1 @ mymaster2 y 2');
    scene.advance(20);
    expect(scene.sentinels[0]!.program.received.length).toBe(asked);
    discovery.stop();
  });

  test('a failover is noticed by a periodic round when the message was lost', () => {
    const scene = new MasterDiscoveryWorld();
    const discovery = scene.started({ pollIntervalMs: 1000 });
    scene.promote();
    for (const sentinel of scene.sentinels) sentinel.switchTo(scene.b, 1);
    scene.advance(1000);
    expect(scene.told.at(-1)).toBe('master server-b');
    discovery.stop();
  });

  test('a message about a failover ends the wait for an old master that hangs', () => {
    const scene = new MasterDiscoveryWorld();
    scene.a.process.pause();
    const discovery = scene.started({ masterTimeoutMs: 5000 }, 200);
    scene.b.role = 'master';
    scene.sentinels[1]!.switchTo(scene.b, 1);
    scene.sentinels[1]!.announceSwitch(scene.a);
    scene.advance(20);
    expect(scene.told).toEqual(['master server-b']);
    discovery.stop();
  });

  test('an older configuration is always refused, even if its server reports the role of a master', () => {
    const scene = new MasterDiscoveryWorld();
    const [first, second, cutOff] = scene.sentinels;
    scene.b.role = 'master';
    first!.switchTo(scene.b, 3);
    second!.switchTo(scene.b, 3);
    const discovery = scene.started({ pollIntervalMs: 200 });
    expect(scene.told).toEqual(['master server-b']);

    cutOff!.configEpoch = 2;
    first!.process.kill();
    second!.process.kill();
    scene.advance(2000);
    cutOff!.announceSwitch(scene.b);
    scene.advance(2000);
    expect(cutOff!.program.received.length).toBeGreaterThan(4);
    expect(scene.told.filter((line) => !line.startsWith('unresolved'))).toEqual(['master server-b']);
    expect(discovery.master?.address).toEqual(scene.b.address);
    discovery.stop();
  });

  test('a newer configuration ends the use of the old master before the new one answers', () => {
    const scene = new MasterDiscoveryWorld();
    const discovery = scene.started();
    scene.b.process.kill();
    for (const sentinel of scene.sentinels) sentinel.switchTo(scene.b, 1);
    scene.sentinels[0]!.announceSwitch(scene.a);
    scene.advance(500);
    expect(scene.told).toEqual(['master server-a', 'lost server-a: SUPERSEDED', 'unresolved ECONNREFUSED']);
    expect(discovery.master).toBeNull();
    discovery.stop();
  });

  test('the later answer wins within one epoch, as after a change by an operator', () => {
    const scene = new MasterDiscoveryWorld();
    const discovery = scene.started({ pollIntervalMs: 500 });
    scene.promote();
    for (const sentinel of scene.sentinels) sentinel.switchTo(scene.b, 0);
    scene.advance(600);
    expect(scene.told.at(-1)).toBe('master server-b');
    discovery.stop();
  });
});

describe('sentinels that are set up anew', () => {
  /** The discovery knows server-b as the master in epoch 3. Both servers say that they are masters. */
  function afterFailovers(configured = [0, 1, 2]) {
    const scene = new MasterDiscoveryWorld();
    scene.b.role = 'master';
    for (const sentinel of scene.sentinels) sentinel.switchTo(scene.b, 3);
    const discovery = scene.started({
      sentinels: configured.map((index) => scene.sentinels[index]!.address),
    });
    expect(scene.heard()).toEqual(['master server-b']);
    return { scene, discovery };
  }

  test.each(['new files', 'REMOVE and MONITOR'])('the next failover is followed at once after %s', (how) => {
    const { scene, discovery } = afterFailovers();
    for (const sentinel of scene.sentinels) {
      if (how === 'new files') sentinel.setUpAnew(scene.b);
      else sentinel.switchTo(scene.b, 0);
    }
    scene.advance(1100);
    expect(scene.heard()).toEqual([]);
    expect(discovery.master?.configEpoch).toBe(0);
    scene.sentinels[1]!.switchTo(scene.a, 1);
    scene.sentinels[1]!.announceSwitch(scene.b);
    scene.advance(20);
    expect(scene.heard()).toEqual(['lost server-b: SUPERSEDED', 'master server-a']);
  });

  test('a majority is followed in one round when the master is gone', async () => {
    const { scene, discovery } = afterFailovers();
    scene.b.process.kill();
    scene.sentinels[0]!.process.kill();
    for (const sentinel of scene.sentinels) sentinel.setUpAnew(scene.a);
    scene.advance(50);
    expect(discovery.master?.address).toEqual(scene.a.address);
    expect((await scene.until(discovery.resolve())).address).toEqual(scene.a.address);
  });

  test('sentinels at other addresses are found through the one configured address', () => {
    const { scene, discovery } = afterFailovers([0]);
    const [first, ...gone] = scene.sentinels;
    const added = [4, 5].map(
      (number) => new ScriptedSentinel(scene.world.createProcess(`sentinel-${number}`), scene.a),
    );
    for (const sentinel of gone) sentinel.process.kill();
    first!.setUpAnew(scene.a);
    first!.others = added;
    scene.b.process.kill();
    scene.advance(100);
    expect(discovery.master?.address).toEqual(scene.a.address);
    expect(discovery.sentinels).toEqual([first!, ...added].map(({ address }) => address));
  });

  test('the only sentinel of a group is followed', () => {
    const scene = new MasterDiscoveryWorld();
    const only = scene.sentinels[0]!;
    only.others = [];
    only.configEpoch = 2;
    const discovery = scene.started({ sentinels: [only.address] });
    only.setUpAnew(scene.b);
    scene.promote();
    scene.advance(1500);
    expect(discovery.master?.address).toEqual(scene.b.address);
  });

  test.each([[[0, 1, 2]], [[0]]])(
    'one of three never wins, also when it is the last one alive (configured: %j)',
    (configured) => {
      const { scene, discovery } = afterFailovers(configured);
      const [fresh, ...others] = scene.sentinels;
      fresh!.setUpAnew(scene.a);
      fresh!.others = [];
      for (const member of [...others, scene.b]) member.process.kill();
      scene.advance(60_000);
      expect(discovery.master).toBeNull();
      expect(scene.told).not.toContain('master server-a');
    },
  );

  test('a sentinel that is left over from the former set-up does not win with its greater epoch', () => {
    const { scene, discovery } = afterFailovers();
    const [leftOver, second, third] = scene.sentinels;
    leftOver!.process.pause();
    for (const sentinel of [second!, third!]) sentinel.setUpAnew(scene.a);
    [second!.others, third!.others] = [[third!], [second!]];
    scene.advance(15_000);
    expect(discovery.master?.address).toEqual(scene.a.address);
    scene.heard();
    leftOver!.process.resume();
    for (const sentinel of [second!, third!]) sentinel.process.kill();
    scene.advance(60_000);
    expect(discovery.master?.address).toEqual(scene.a.address);
    expect(scene.told).not.toContain('master server-b');
  });

  test('the master in use is kept while a majority may still hear of it', () => {
    const { scene, discovery } = afterFailovers();
    const [first, second] = scene.sentinels;
    for (const sentinel of [first!, second!]) sentinel.setUpAnew(scene.a);
    scene.advance(5000);
    for (const sentinel of [first!, second!]) sentinel.switchTo(scene.b, 3);
    scene.advance(20_000);
    expect(scene.heard()).toEqual([]);
    expect(discovery.master?.address).toEqual(scene.b.address);
  });

  test('a majority that has merely missed a failover never wins against a sentinel that knows of it', () => {
    const { scene, discovery } = afterFailovers();
    const [, second, third] = scene.sentinels;
    for (const sentinel of [second!, third!]) sentinel.switchTo(scene.a, 2);
    for (let round = 0; round < 30; round++) {
      second!.announceSwitch(scene.b);
      scene.advance(1000);
    }
    expect(scene.heard()).toEqual([]);
    expect(discovery.master?.address).toEqual(scene.b.address);
  });

  test('a majority that has missed a failover is followed when the leader and its master stay away', () => {
    const { scene, discovery } = afterFailovers();
    const [leader, second, third] = scene.sentinels;
    for (const sentinel of [second!, third!]) sentinel.switchTo(scene.a, 2);
    for (const member of [leader!, scene.b]) member.process.kill();
    scene.advance(9000);
    expect(discovery.master).toBeNull();
    scene.advance(2000);
    expect(discovery.master?.address).toEqual(scene.a.address);
  });
});

describe('the connection to the master', () => {
  test('a broken connection to the master starts a new round instead of a reconnection to the old address', () => {
    const scene = new MasterDiscoveryWorld();
    const discovery = scene.started({ pollIntervalMs: 60_000 });
    scene.promote();
    scene.sentinels[0]!.switchTo(scene.b, 1);
    scene.world.network.cut('client', 'server-a');
    scene.advance(50);
    expect(scene.told).toEqual(['master server-a', 'lost server-a: ECONNRESET', 'master server-b']);
    expect(scene.a.clientCount).toBe(0);
    discovery.stop();
  });

  test('connections returned to the caller are closed when the master hangs or is superseded', async () => {
    const scene = new MasterDiscoveryWorld();
    const discovery = scene.make();
    discovery.start();
    const connecting = discovery.connect();
    scene.advance(50);
    await Promise.resolve();
    await Promise.resolve();
    scene.advance(50);
    const connection = await connecting;
    const closed: (Error | null)[] = [];
    connection.on('close', (error) => closed.push(error));

    scene.promote();
    scene.sentinels[0]!.switchTo(scene.b, 1);
    scene.sentinels[0]!.announceSwitch(scene.a);
    scene.advance(20);
    expect(closed).toMatchObject([{ code: 'SUPERSEDED' }]);
    discovery.stop();
    expect(scene.b.clientCount).toBe(1);
    scene.advance(10);
    expect(scene.b.clientCount).toBe(0);
  });
});

describe('the sentinels', () => {
  test('discovered sentinels are added after the configured ones', () => {
    const scene = new MasterDiscoveryWorld();
    const [first, second, third] = scene.sentinels;
    const discovery = scene.started({ sentinels: [second!.address] });
    expect(discovery.sentinels).toEqual([second!.address, first!.address, third!.address]);
    discovery.stop();
  });

  test('configured sentinels are never removed, but discovered ones are when no sentinel reports them', () => {
    const scene = new MasterDiscoveryWorld();
    const [first, second, third] = scene.sentinels;
    const nobody = { host: '10.9.9.9', port: 1 };
    const discovery = scene.started({ sentinels: [first!.address, nobody], pollIntervalMs: 300 }, 280);
    expect(discovery.sentinels).toEqual([first!.address, nobody, second!.address, third!.address]);
    first!.others = [third!];
    scene.advance(400);
    expect(discovery.sentinels).toEqual([first!.address, nobody, third!.address]);
    first!.others = [];
    scene.advance(400);
    expect(discovery.sentinels).toEqual([first!.address, nobody]);
    discovery.stop();
  });

  test('a sentinel that announces another address than the configured one is listed once', () => {
    const scene = new MasterDiscoveryWorld();
    const [first, second, third] = scene.sentinels;
    second!.announced = { host: '192.168.0.2', port: 26379 };
    const discovery = scene.started({ sentinels: [first!.address, second!.address], pollIntervalMs: 300 });
    // Only the sentinel's own answer shows that the two addresses belong to one sentinel.
    first!.process.kill();
    scene.advance(2000);
    expect(discovery.sentinels.map(formatAddress)).not.toContain('192.168.0.2:26379');
    expect(discovery.sentinels).toContainEqual(third!.address);
    discovery.stop();
  });

  test('a subscription that fails or hangs is replaced by one at another sentinel', () => {
    const scene = new MasterDiscoveryWorld();
    const discovery = scene.started({ pollIntervalMs: 200, retryDelayMs: 50 });
    expect(scene.sentinels.map((sentinel) => sentinel.subscriberCount)).toEqual([1, 1, 0]);
    scene.sentinels[0]!.process.kill();
    scene.advance(200);
    expect(scene.sentinels.map((sentinel) => sentinel.subscriberCount)).toEqual([0, 1, 1]);
    scene.sentinels[1]!.process.pause();
    scene.advance(2000);
    // The only sentinel that still answers always has a subscription.
    expect(scene.sentinels[2]!.subscriberCount).toBe(1);
    scene.sentinels[1]!.process.resume();
    scene.advance(2000);
    expect(scene.sentinels.map((sentinel) => sentinel.subscriberCount)).toEqual([0, 1, 1]);
    discovery.stop();
  });
});

test('addresses of discovered sentinels are translated behind NAT', () => {
  const scene = new MasterDiscoveryWorld();
  const [first, second] = scene.sentinels;
  first!.others = [second!];
  second!.announced = { host: '172.17.0.2', port: 7000 };
  const addressMap = { '172.17.0.2:7000': second!.address };
  const discovery = scene.started({ sentinels: [first!.address], addressMap });
  expect(discovery.sentinels).toEqual([first!.address, second!.address]);
  discovery.stop();
});

test('a discovery without sentinels is refused', () => {
  const scene = new MasterDiscoveryWorld();
  expect(() => scene.make({ sentinels: [] })).toThrow(TypeError);
});
