/**
 * What must work in every test runner, with its fake timers and in its context.
 *
 * Each scenario gets the package and the runner's clock: `fake()` switches fake timers on unless they are on, `skip(ms)`
 * advances them, `set(ms)` sets the date, and `real()` switches them off.
 */
const assert = require('node:assert');

const HOUR_MS = 3_600_000;
/** Shorter than the jumps of the clock, and longer than any delay on a busy machine. */
const PATIENCE_MS = 60_000;
const PATIENT_DISCOVERY = { masterTimeoutMs: PATIENCE_MS, pollIntervalMs: 20 };

/** Stops the topology also after a failure. */
async function using(start, use) {
  const topology = await start;
  try {
    await use(topology);
  } finally {
    await topology.stop();
  }
}

/** Moves the clock forward, back and to the real time. After each jump the members' timers have run, and `check` passes. */
async function jump(clock, master, check) {
  for (const move of [() => clock.skip(HOUR_MS), () => clock.set(1000), () => clock.real()]) {
    move();
    assert.strictEqual(await master.call('BLPOP', '{key}:none', 0.12), null);
    await check();
  }
  clock.fake();
}

exports['keys expire by the clock of the test'] = ({ startServer }, clock) =>
  using(startServer({ directives: ['appendonly yes', 'appendfsync always'] }), async (server) => {
    clock.fake();
    clock.set(Date.UTC(2001, 0, 1));
    await server.call('SET', 'key', 'value', 'EX', 3600);
    clock.skip(HOUR_MS - 1);
    await server.restart();
    assert.strictEqual(await server.call('PTTL', 'key'), 1);
    assert.strictEqual(await server.call('XADD', 'stream', '*', 'a', 'b'), `${Date.now()}-0`);
    assert.strictEqual((await server.call('TIME'))[0], String(Math.floor(Date.now() / 1000)));
    clock.skip(1);
    assert.strictEqual(await server.call('GET', 'key'), null);
    clock.real();
    await server.call('SET', 'key', 'value', 'PX', 10);
    await server.call('BLPOP', 'none', 0.02);
    assert.strictEqual(await server.call('GET', 'key'), null);
  });

exports['a durable group with TLS fails over after a kill, and not after a jump'] = (vedette, clock) => {
  const options = { durable: true, tls: true, downAfterMs: PATIENCE_MS, failoverTimeoutMs: 2000 };
  return using(vedette.startSentinelTopology(options), async (topology) => {
    const { sentinels, masterName } = topology;
    const tellSentinels = (...args) => Promise.all(sentinels.map((each) => each.call('SENTINEL', ...args)));
    await tellSentinels('DEBUG', 'tilt-trigger', PATIENCE_MS);
    clock.fake();
    const discovery = new vedette.MasterDiscovery({
      name: masterName,
      sentinels,
      sentinelTimeoutMs: PATIENCE_MS,
      tls: { ca: Buffer.from(topology.tls.ca) },
      ...PATIENT_DISCOVERY,
    });
    const nextMaster = () => new Promise((resolve) => discovery.once('master', resolve));
    try {
      const master = await topology.master();
      discovery.start();
      assert.strictEqual((await nextMaster()).address.port, master.port);
      await jump(clock, master, async () => {
        assert.strictEqual(await master.call('SET', 'key', 'value'), 'OK');
        assert.strictEqual(await master.call('GET', 'key'), 'value');
      });
      assert.strictEqual(JSON.stringify(topology.timeline()), '[]');
      for (const sentinel of sentinels) assert.doesNotMatch(sentinel.readLog(), /tilt/);

      const found = nextMaster();
      await master.kill();
      await tellSentinels('SET', masterName, 'down-after-milliseconds', 500);
      const { address } = await found;
      const successor = topology.servers.find(({ port }) => port === address.port);
      assert.notStrictEqual(successor, master);
      assert.match(JSON.stringify(topology.timeline()), /"kind":"promoted"/);
    } finally {
      discovery.stop();
    }
  });
};

exports['a cluster does not fail over after a jump, and a discovery passes a dead node'] = (vedette, clock) =>
  using(vedette.startCluster({ masters: 2, nodeTimeoutMs: PATIENCE_MS }), async (cluster) => {
    clock.fake();
    const master = await cluster.master('key');
    await jump(clock, master, async () => assert.strictEqual(await master.call('SET', 'key', 'value'), 'OK'));
    assert.strictEqual(JSON.stringify(cluster.timeline()), '[]');

    const [replica] = await cluster.replicasOf(master);
    await replica.kill();
    const nodes = [replica, master];
    const discovery = new vedette.ClusterDiscovery({
      nodes,
      nodeTimeoutMs: PATIENCE_MS,
      ...PATIENT_DISCOVERY,
    });
    try {
      assert.strictEqual((await discovery.resolve('key')).address.port, master.port);
    } finally {
      discovery.stop();
    }
  });

exports['errors of the system are recognised'] = async ({ startServer, MasterDiscovery }) => {
  await using(startServer(), async (server) => {
    await assert.rejects(startServer({ port: server.port }), { code: 'PORT_IN_USE' });
    await server.kill();
    const discovery = new MasterDiscovery({
      name: 'any',
      sentinels: [server],
      sentinelTimeoutMs: PATIENCE_MS,
    });
    await assert.rejects(discovery.resolve(), { code: 'NO_MASTER', message: /ECONNREFUSED/ });
    discovery.stop();
  });
};
