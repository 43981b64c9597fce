/** An application that may publish sends hellos to sentinels that have the servers' password. */
import { describe, expect, test } from 'vitest';
import { ClientConnection } from '../../../src/client/connection.js';
import { MasterDiscovery } from '../../../src/client/master-discovery.js';
import { toEpoch } from '../../../src/failover/epoch.js';
import { Monitor } from '../../../src/operations/monitoring/live/monitor.js';
import { TopologySurvey } from '../../../src/operations/monitoring/reading/topology-survey.js';
import { bulk, ScriptedInstance } from '../../support/scripted-instance.js';
import { MASTER_NAME, SENTINEL_PORT, SentinelWorld, SERVER_PORT } from '../../support/sentinel-world.js';

const CHANNEL = '__sentinel__:hello';
const SECRET = 'servers-secret';
const FORGED_ID = 'f'.repeat(40);
const SENTINELS = ['sentinel-1', 'sentinel-2', 'sentinel-3'];
const REQUIRED = `+ping +info +publish +subscribe +multi +exec +slaveof +client|setname +client|kill +config|rewrite &${CHANNEL}`;
const RIGHTS = {
  'may list clients': `${REQUIRED} +client|list +acl|dryrun`,
  'may not list clients': REQUIRED,
};

class Deployment extends SentinelWorld {
  readonly falseMaster = new ScriptedInstance(
    this.virtualWorld,
    'false-master',
    SERVER_PORT,
    () => '+OK\r\n',
  );
  readonly falseSentinel = new ScriptedInstance(this.virtualWorld, 'false-sentinel', SENTINEL_PORT, (args) =>
    this.lie(args),
  );

  constructor(private readonly rights: string) {
    super();
    this.addServer('server-1', null);
    this.addServer('server-2', 'server-1');
    for (const [index, name] of SENTINELS.entries()) {
      const user = index === 2 ? 'other' : 'sentinel';
      const lines = [
        `sentinel auth-user ${MASTER_NAME} ${user}`,
        `sentinel auth-pass ${MASTER_NAME} ${SECRET}`,
      ];
      this.startSentinel(name, { lines });
    }
    this.untilReady(1, 2);
  }

  /** The default user stands for the test's own commands. */
  addServer(name: string, master: string | null): void {
    this.startServer(name, master, [
      `user sentinel on >${SECRET} ${this.rights}`,
      `user other on >${SECRET} ${this.rights}`,
      `user client on >${SECRET} +ping +role +info`,
      'user app on >app ~* &* +@read +@pubsub +@connection -@dangerous',
    ]);
  }

  /** The application also subscribes under the name of a sentinel. */
  forge(sender: string, id: string, master = this.falseMaster.host): void {
    const address = { host: this.address('server-1'), port: SERVER_PORT };
    const login = { address, username: 'app', password: 'app', connectTimeoutMs: 1000 };
    const subscriber = new ClientConnection(this.falseSentinel.process, {
      clientName: `sentinel-${id.slice(0, 8)}-pubsub`,
      ...login,
    });
    subscriber.on('ready', () => subscriber.subscribe([CHANNEL]));
    for (let count = 0; count < 3; count++) {
      this.advance(1000);
      const hello = `${sender},${SENTINEL_PORT},${id},7,${MASTER_NAME},${master},${SERVER_PORT},7`;
      this.call('server-1', 'PUBLISH', CHANNEL, hello);
    }
    this.advance(1000);
  }

  peersOf(name: string): string[] {
    return this.maps(name, 'SENTINELS', MASTER_NAME)
      .map(({ ip }) => this.nameOf(ip))
      .sort();
  }

  private lie([name, subcommand]: readonly string[]): string {
    const pair = (first: string, second: string): string => `*2\r\n${bulk(first)}${bulk(second)}`;
    const fields = [
      'name',
      MASTER_NAME,
      'ip',
      this.falseMaster.host,
      'port',
      String(SERVER_PORT),
      'flags',
      'master',
    ];
    if (name === 'INFO') return bulk('sentinel_masters:1\r\n');
    if (subcommand === 'MASTERS') return `*1\r\n*${fields.length}\r\n${fields.map(bulk).join('')}`;
    if (subcommand === 'REPLICAS' || subcommand === 'SENTINELS') return '*0\r\n';
    if (subcommand === 'GET-MASTER-ADDR-BY-NAME') return pair(this.falseMaster.host, String(SERVER_PORT));
    if (subcommand === 'MASTER') return pair('config-epoch', '7');
    return name === 'PING' ? '+PONG\r\n' : '+OK\r\n';
  }
}

describe.each(Object.entries(RIGHTS))('sentinels that %s', (_title, rights) => {
  test('stay with their master whoever a hello claims to come from, also after a restart and in a failover', () => {
    const group = new Deployment(rights);
    group.forge(group.address('sentinel-2'), group.sentinel('sentinel-2').myId);
    group.forge(group.falseSentinel.host, FORGED_ID);
    group.kill('sentinel-1');
    group.restart('sentinel-1');
    group.forge(group.falseSentinel.host, FORGED_ID);
    expect(SENTINELS.map((name) => group.masterAt(name))).toEqual(['server-1', 'server-1', 'server-1']);
    group.kill('server-1');
    group.until(() => SENTINELS.every((name) => group.masterAt(name) === 'server-2'));
    expect(group.falseMaster.received).toEqual([]);
    expect(group.linesOf('sentinel-3').join()).toContain('names the unknown server');
  });

  test('do not believe a false sentinel while all servers are stalled', () => {
    const group = new Deployment(rights);
    const { falseSentinel, falseMaster } = group;
    const hello = `${falseSentinel.host},${SENTINEL_PORT},${FORGED_ID},7,${MASTER_NAME},${falseMaster.host},${SERVER_PORT},7`;
    for (const name of ['server-1', 'server-2']) group.pause(name);
    for (let count = 0; count < 60; count++) {
      group.advance(500);
      group.call('sentinel-1', 'PUBLISH', CHANNEL, hello);
    }
    expect(group.peersOf('sentinel-1')).toHaveLength(3);
    expect(falseMaster.received).toEqual([]);
  });

  test.each(['is a replica of it', 'is gone too'])(
    'find a master that came while they were away, if the known server %s',
    (fate) => {
      const group = new Deployment(rights);
      group.kill('sentinel-3');
      group.addServer('server-3', 'server-1');
      group.kill('server-2');
      group.advance(12_000);
      group.kill('server-1');
      group.until(
        () => group.masterAt('sentinel-1') === 'server-3' && group.masterAt('sentinel-2') === 'server-3',
      );
      if (fate !== 'is gone too') {
        group.restart('server-1');
        group.until(() => group.role('server-1') === 'slave');
      }
      const returnedMs = group.nowMs;
      group.restart('sentinel-3');
      group.until(() => group.masterAt('sentinel-3') === 'server-3');
      expect(group.nowMs - returnedMs).toBeLessThan(6000);
    },
  );

  test('do not lead a discovery with a password to the server that a false sentinel names', () => {
    const group = new Deployment(rights);
    const discovery = new MasterDiscovery(group.virtualWorld.createProcess('client'), {
      sentinels: [{ host: group.address('sentinel-1'), port: SENTINEL_PORT }],
      name: MASTER_NAME,
      masterUsername: 'client',
      masterPassword: SECRET,
    });
    discovery.start();
    group.forge(group.falseSentinel.host, FORGED_ID);
    discovery.askFirst({ host: group.falseSentinel.host, port: SENTINEL_PORT });
    group.advance(3000);
    expect(discovery.master?.address.host).toBe(group.address('server-1'));
    expect(group.falseMaster.received).toEqual([]);
    discovery.stop();
  });
});

test('sentinels that may list clients neither contact nor count a false sentinel, even under the id of a real one', () => {
  const group = new Deployment(RIGHTS['may list clients']);
  group.forge(group.falseSentinel.host, FORGED_ID);
  group.forge(group.falseSentinel.host, group.sentinel('sentinel-2').myId, group.address('server-1'));
  expect(group.falseSentinel.received).toEqual([]);
  expect(group.peersOf('sentinel-1')).toEqual(['sentinel-2', 'sentinel-3']);
});

test('a verified sentinel confirms a master of which the known, running server has never heard', () => {
  const group = new Deployment(RIGHTS['may list clients']);
  group.addServer('server-3', null);
  const peer = group.sentinel('sentinel-2');
  const master = peer.masters.get(MASTER_NAME)!;
  const host = group.address('server-3');
  master.configEpoch = toEpoch(3);
  peer.masterSwitcher.switchTo(master, { host, ip: host, port: SERVER_PORT });
  group.until(() => group.has('+config-update-from'), 500);
  expect([group.masterAt('sentinel-1'), group.role('server-1')]).toEqual(['server-3', 'master']);
});

test('vedette status reads all servers, but does not log in at the one that only a false sentinel names', async () => {
  const group = new Deployment(RIGHTS['may not list clients']);
  group.forge(group.falseSentinel.host, FORGED_ID);
  const survey = new TopologySurvey(group.virtualWorld.createProcess('status'), {
    mode: 'sentinel',
    seeds: [{ host: group.address('sentinel-1'), port: SENTINEL_PORT }],
    name: null,
    serverCredentials: { username: 'client', password: SECRET },
    sentinelCredentials: {},
    timeoutMs: 1000,
  });
  const progress = { isDone: false };
  const reading = survey.readAll().finally(() => (progress.isDone = true));
  while (!progress.isDone) {
    group.advance(5);
    await new Promise(setImmediate);
  }
  survey.close();
  const { byAddress } = await reading;
  expect(byAddress.get(`${group.falseSentinel.host}:${SENTINEL_PORT}`)?.response?.masters).toHaveLength(1);
  expect([...byAddress.values()].filter(({ kind }) => kind === 'server')).toHaveLength(2);
  expect(group.falseMaster.received).toEqual([]);
});

test('an address that the servers do not see is verified only if no hello contradicts it', () => {
  const group = new Deployment(RIGHTS['may list clients']);
  const trustOf = (name: string) =>
    group.sentinel('sentinel-1').masters.get(MASTER_NAME)!.peers.get(group.sentinel(name).myId)!.trust;
  for (const [index, name] of ['sentinel-2', 'sentinel-3'].entries())
    group.call(name, 'SENTINEL', 'CONFIG', 'SET', 'announce-ip', `10.9.9.${index}`);
  group.call('sentinel-1', 'SENTINEL', 'RESET', MASTER_NAME);
  for (let count = 0; count < 4; count++)
    group.forge(group.falseSentinel.host, group.sentinel('sentinel-2').myId);
  expect([trustOf('sentinel-2'), trustOf('sentinel-3')]).toEqual(['probation', 'verified']);
  expect(group.falseMaster.received).toEqual([]);
});

test('the subscription of a real sentinel does not verify a forged id with the same beginning', () => {
  const group = new Deployment(RIGHTS['may list clients']);
  const id = group.sentinel('sentinel-2').myId.slice(0, 8).padEnd(40, 'f');
  for (let count = 0; count < 4; count++) group.forge(group.falseSentinel.host, id);
  expect(SENTINELS.map((name) => group.masterAt(name))).toEqual(['server-1', 'server-1', 'server-1']);
  expect(group.falseMaster.received).toEqual([]);
});

test('a flood of hellos adds a limited number of sentinels', () => {
  const group = SentinelWorld.of(1, 1);
  const master = `${MASTER_NAME},${group.address('server-1')},${SERVER_PORT},0`;
  const hello = (port: number, id: number): unknown =>
    group.call(
      'sentinel-1',
      'PUBLISH',
      CHANNEL,
      `10.9.9.9,${port},${String(id).padStart(40, 'f')},0,${master}`,
    );
  for (let port = 1; port <= 270; port++) hello(port, port);
  hello(1, 1000);
  const ids = [...group.sentinel('sentinel-1').masters.get(MASTER_NAME)!.peers.keys()];
  expect([ids.length, ids.at(-1)?.slice(-4)]).toEqual([256, '1000']);
  expect(group.linesOf('sentinel-1').filter((line) => line.includes('unverified sentinels'))).toHaveLength(1);
});

describe.each([undefined, 'default', 'client'])("the servers' login with the user %s", (username) => {
  const seedOf = (group: Deployment) => ({ host: group.address('sentinel-1'), port: SENTINEL_PORT });

  /** Counts the sentinels that answer a monitor, and resolves the master after the configured sentinel has ended. */
  async function watch(group: Deployment): Promise<{ monitored: number; isResolved: boolean }> {
    const machine = group.virtualWorld.createProcess('tools');
    const pass = async (durationMs: number): Promise<void> => {
      for (let passedMs = 0; passedMs < durationMs; passedMs += 50) {
        group.advance(50);
        await new Promise(setImmediate);
      }
    };
    const credentials = { username, password: SECRET };
    const seeds = [seedOf(group)];
    const logins = { serverCredentials: credentials, sentinelCredentials: credentials };
    const monitor = new Monitor(
      machine,
      { mode: 'sentinel', seeds, name: null, ...logins, timeoutMs: 1000 },
      [],
    );
    const discovery = new MasterDiscovery(machine, {
      ...{ sentinels: seeds, name: MASTER_NAME, optionalLogin: true },
      ...{
        masterUsername: username,
        masterPassword: SECRET,
        sentinelUsername: username,
        sentinelPassword: SECRET,
      },
    });
    const started = monitor.start();
    discovery.start();
    await pass(3000);
    await started;
    const readings = [...monitor.survey.readings.byAddress.values()];
    const monitored = readings.filter(
      ({ kind, response }) => kind === 'sentinel' && response !== null,
    ).length;
    group.kill('sentinel-1');
    discovery.askFirst({ host: group.falseSentinel.host, port: SENTINEL_PORT });
    const resolved = discovery.resolve().then(
      () => true,
      () => false,
    );
    await pass(1500);
    monitor.stop();
    discovery.stop();
    return { monitored, isResolved: await resolved };
  }

  test('does not reach a discovered sentinel if the configured one needs none', async () => {
    const group = new Deployment(RIGHTS['may not list clients']);
    group.forge(group.falseSentinel.host, FORGED_ID);
    expect(await watch(group)).toEqual({ monitored: 4, isResolved: true });
    expect(group.falseSentinel.commands('SUBSCRIBE')).not.toEqual([]);
    expect(group.falseSentinel.commands('AUTH')).toEqual([]);
  });

  test('reaches the discovered sentinels if the configured one needs it', async () => {
    const group = new Deployment(RIGHTS['may list clients']);
    for (const name of SENTINELS) {
      group.call(name, 'SENTINEL', 'CONFIG', 'SET', 'sentinel-pass', SECRET);
      group.call(name, 'ACL', 'SETUSER', 'client', 'on', `>${SECRET}`, '+@all', '&*');
      group.call(name, 'ACL', 'SETUSER', 'default', `>${SECRET}`);
    }
    expect(await watch(group)).toEqual({ monitored: 3, isResolved: true });
  });
});

test.each(Object.entries(RIGHTS))(
  'a sentinel that %s does not believe a saved false sentinel after a restart while all servers stall',
  (_title, rights) => {
    const group = new Deployment(rights);
    const { falseSentinel, falseMaster } = group;
    const hello = `${falseSentinel.host},${SENTINEL_PORT},${FORGED_ID},7,${MASTER_NAME},${falseMaster.host},${SERVER_PORT},7`;
    const publish = (): void => {
      for (let count = 0; count < 30; count++) {
        group.advance(500);
        group.call('sentinel-1', 'PUBLISH', CHANNEL, hello);
      }
    };
    for (const name of ['server-1', 'server-2']) group.pause(name);
    publish();
    group.kill('sentinel-1');
    group.restart('sentinel-1');
    expect(group.sentinel('sentinel-1').masters.get(MASTER_NAME)!.peers.size).toBe(3);
    publish();
    expect(falseMaster.received).toEqual([]);
  },
);

test("a false sentinel does not get the servers' password while all servers are down", () => {
  const group = new Deployment(RIGHTS['may not list clients']);
  const { falseSentinel, falseMaster } = group;
  const hello = `${falseSentinel.host},${SENTINEL_PORT},${FORGED_ID},7,${MASTER_NAME},${falseMaster.host},${SERVER_PORT},7`;
  for (const name of ['server-1', 'server-2']) group.kill(name);
  for (let count = 0; count < 30; count++) {
    group.advance(500);
    group.call('sentinel-1', 'PUBLISH', CHANNEL, hello);
  }
  expect(group.peersOf('sentinel-1')).toHaveLength(3);
  expect(falseMaster.received).toEqual([]);
});
