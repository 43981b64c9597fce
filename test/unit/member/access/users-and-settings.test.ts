/** The users and settings of a group of `vedette serve`, in virtual time. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ClientConnection } from '../../../../src/client/connection.js';
import { ReplyError, type Reply } from '../../../../src/client/reply.js';
import { KeyspaceEvents } from '../../../../src/base/config/keyspace-events.js';
import { accessOfSource } from '../../../../src/operations/migration/source/users-and-settings.js';
import {
  DIRECTORY,
  PASSWORD,
  type ServedOptions,
  type ServedWorld,
} from '../../../simulator/serve/served-world.js';
import { SEED } from '../../../support/fixed-seeds.js';
import { modelOfRule, ruleSteps } from '../../../support/ledgers.js';
import { call, connect, formed, LIMIT_MS, THREE, untilReady } from '../../../support/served-calls.js';

const NINE = { members: 'abcdefghi'.split(''), isCluster: true };
const LEAKED = 'user leaked on >old ~* +@all';
const APP = ['ACL', 'SETUSER', 'app', 'on', '>word', '~*', '&*', '+@all'];
const EVENTS = 'notify-keyspace-events';

function login(world: ServedWorld, host: string, user: string, password: string, port = 6379): Reply {
  return connect(world, host, port)('AUTH', user, password);
}

function setting(world: ServedWorld, host: string, name: string): string | undefined {
  return world.serverOf(host)?.server.config.get([name])[0][1];
}

function restart(world: ServedWorld, host: string, options?: ServedOptions, passwords?: string[]): void {
  world.terminate(host);
  world.until(() => !world.isRunning(host), LIMIT_MS);
  world.start(host, options, passwords);
  untilReady(world, [host]);
}

let senders = 0;

/** Sends commands without waiting. The list gets the replies, and errors as their whole text. */
function send(world: ServedWorld, host: string, ...commands: string[][]): Reply[] {
  const process = world.virtualWorld.createProcess(`sender-${++senders}`);
  const connection = new ClientConnection(process, { address: { host, port: 6379 }, password: PASSWORD });
  const replies: Reply[] = [];
  for (const command of commands)
    connection.ask(command, (error, reply) =>
      replies.push(error?.message ?? (reply instanceof ReplyError ? reply.message : reply)),
    );
  return replies;
}

function textOf(world: ServedWorld, host: string, ...command: string[]): Reply {
  const replies = send(world, host, command);
  world.until(() => replies.length > 0, LIMIT_MS);
  return replies[0];
}

describe('a change by command', () => {
  test.each([[THREE], [{ members: ['a', 'b'], witnesses: ['c'] }], [{ members: ['a'] }]])(
    'outlives FLUSHALL, a power failure of all and a new disk in %j',
    (list) => {
      const world = formed({ ...list, directives: [LEAKED] });
      const hosts = [...world.machines.keys()];
      const commands = [
        APP,
        ['ACL', 'DELUSER', 'leaked', 'nobody'],
        ['CONFIG', 'SET', EVENTS, 'Ex'],
        ['FLUSHALL'],
      ];
      expect(commands.map((command) => call(world, 'a', ...command))).toEqual(['OK', 1, 'OK', 'OK']);
      for (const host of hosts) world.losePower(host);
      for (const host of hosts) world.start(host);
      untilReady(world, hosts);
      for (const host of hosts.length > 1 ? hosts : []) {
        world.loseDisk(host);
        world.start(host);
        untilReady(world, hosts);
      }
      for (const host of list.members) {
        const logins = [login(world, host, 'app', 'word', 16379), login(world, host, 'leaked', 'old', 16379)];
        expect([...logins, setting(world, host, EVENTS)]).toEqual(['OK', 'WRONGPASS', 'xE']);
      }
    },
  );

  test('reaches a member that was away before it serves, also if it has to lead at once', () => {
    const world = formed({ ...THREE, directives: [LEAKED] });
    world.kill('c');
    expect(call(world, 'b', 'ACL', 'DELUSER', 'leaked')).toBe(1);
    world.kill('a');
    world.kill('b');
    world.start('c');
    world.until(() => world.serverOf('c') !== null, LIMIT_MS);
    world.advance(100);
    expect(login(world, 'c', 'leaked', 'old', 16379)).toBe('LOADING');
    expect(login(world, 'c', 'default', PASSWORD, 16379)).toBe('OK');
    world.start('b');
    untilReady(world, ['b', 'c']);
    expect(login(world, 'c', 'leaked', 'old', 16379)).toBe('WRONGPASS');
  });

  test('holds at a new master that reaches the other servers, but not their members', () => {
    const world = formed({ ...THREE, directives: [LEAKED] });
    world.kill('c');
    expect(call(world, 'b', 'ACL', 'DELUSER', 'leaked')).toBe(1);
    for (const host of ['a', 'b']) world.machine(host).process?.pause();
    world.start('c');
    world.until(() => world.machine('c').member?.report.servers[0].view?.isInSync === true, LIMIT_MS);
    // A sentinel that has not seen c return would choose another master.
    world.advance(3000);
    const ask = connect(world, 'a', 16379);
    ask('AUTH', PASSWORD);
    expect(ask('FAILOVER', 'TO', 'c', '16379')).toBe('OK');
    world.until(() => world.masters.includes('c'), LIMIT_MS);
    expect(login(world, 'c', 'leaked', 'old', 16379)).toBe('WRONGPASS');
  });

  test('holds at a server whose member hangs, as a replica and as the next master', () => {
    const world = formed({ ...THREE, directives: [LEAKED, 'acl-pubsub-default allchannels'] });
    world.serverOf('b')?.server.config.assign('replica-priority', 0);
    world.machine('c').process?.pause();
    expect([call(world, 'b', 'ACL', 'DELUSER', 'leaked'), call(world, 'b', ...APP)]).toEqual([1, 'OK']);
    world.advance(1200);
    expect(login(world, 'c', 'leaked', 'old', 16379)).toBe('LOADING');
    world.kill('a');
    expect(call(world, 'b', 'INCR', 'n')).toBe(1);
    expect(world.serverOf('c')?.server.role).toBe('master');
    expect([login(world, 'b', 'leaked', 'old'), login(world, 'b', 'app', 'word')]).toEqual([
      'WRONGPASS',
      'OK',
    ]);
  });

  test.each([
    ['DELUSER', 'app'],
    ['SETUSER', 'app', 'off'],
  ])('%s ends the connections of the user at every member', (...words) => {
    const world = formed();
    call(world, 'a', ...APP);
    const clients = THREE.members.flatMap((host) => [connect(world, host), connect(world, host, 16379)]);
    expect(clients.map((ask) => ask('AUTH', 'app', 'word'))).toEqual(clients.map(() => 'OK'));
    expect([1, 'OK']).toContain(call(world, 'b', 'ACL', ...words));
    for (const ask of clients) expect(ask('PING')).toMatch(/closed/i);
  });

  test('ends the subscriptions of a deleted user at a replica that cannot learn of it', () => {
    const world = formed();
    call(world, 'a', ...APP);
    const listen = (user: string, password: string, ...command: string[]): void => {
      const ask = connect(world, 'c', 16379, 100);
      ask('AUTH', user, password);
      ask('CLIENT', 'SETNAME', `listening-${user}`);
      ask(...command);
    };
    listen('app', 'word', 'SUBSCRIBE', 'news');
    listen('app', 'word', 'XREAD', 'BLOCK', '0', 'STREAMS', 'news', '$');
    listen('app', 'word', 'CLIENT', 'TRACKING', 'ON', 'BCAST');
    listen('default', PASSWORD, 'SUBSCRIBE', 'news');
    const listeners = (): string[] =>
      [...world.serverOf('c')!.server.clients.all()].flatMap(
        ({ name }) => /^listening-(.*)/.exec(name ?? '')?.[1] ?? [],
      );
    expect(listeners()).toHaveLength(4);
    world.machine('c').process?.pause();
    expect(call(world, 'b', 'ACL', 'DELUSER', 'app')).toBe(1);
    world.advance(10_000);
    expect(listeners()).toEqual(['default']);
  });

  test('keeps the part of a value that CONFIG GET does not show', () => {
    const world = formed({ ...THREE, directives: [`${EVENTS} EAn`] });
    const tellsOfNewKeys = (): boolean[] =>
      THREE.members.map(
        (host) => (world.serverOf(host)!.server.config.values[EVENTS] & KeyspaceEvents.NewKey) !== 0,
      );
    expect(call(world, 'b', 'CONFIG', 'SET', EVENTS, 'KEAn')).toBe('OK');
    restart(world, 'c');
    expect(tellsOfNewKeys()).toEqual([true, true, true]);
    expect(call(world, 'b', 'CONFIG', 'SET', EVENTS, 'EA')).toBe('OK');
    expect(tellsOfNewKeys()).toEqual([false, false, false]);
    expect(world.adminCommand('b', 'revert', `setting ${EVENTS}`)).toBeNull();
    expect(tellsOfNewKeys()).toEqual([true, true, true]);
  });

  test('of the size of the backlog, or of its rule, holds until the other one changes', () => {
    const world = formed();
    const [size, follows] = ['repl-backlog-size', 'repl-backlog-follows-maxmemory'];
    const sizesAfter = (...commands: string[][]): number[] => {
      for (const words of commands) expect(call(world, 'b', 'CONFIG', 'SET', ...words)).toBe('OK');
      restart(world, 'c');
      return THREE.members.map((host) => Number(setting(world, host, size)) / 2 ** 20);
    };
    expect(sizesAfter(['maxmemory', '160mb'], [size, '10mb'], ['maxmemory', '320mb'])).toEqual([10, 10, 10]);
    expect(sizesAfter([follows, 'yes'])).toEqual([20, 20, 20]);
    expect(sizesAfter([size, '20mb'], ['maxmemory', '480mb'])).toEqual([20, 20, 20]);
    expect(call(world, 'b', 'CONFIG', 'SET', 'maxmemory', '30mb')).toBe('ERR');
    expect(world.adminCommand('b', 'revert', `setting ${size}`)).toBeNull();
    expect(sizesAfter(['maxmemory', '32mb'])).toEqual([2, 2, 2]);
  });

  test.each([[THREE], [NINE]])('does not wait for a silent first machine of %j', (list) => {
    const world = formed(list);
    world.freeze('a');
    world.advance(4000);
    for (const host of ['b', 'c']) {
      const beganMs = world.nowMs;
      expect(call(world, host, ...APP)).toBe('OK');
      expect(world.nowMs - beganMs).toBeLessThan(200);
    }
  });

  test('is refused without an effect while most members are away', () => {
    const world = formed();
    call(world, 'a', 'CONFIG', 'SET', 'timeout', '66');
    for (const host of ['a', 'b']) world.kill(host);
    const ask = connect(world, 'c', 16379);
    ask('AUTH', PASSWORD);
    expect(ask('CONFIG', 'SET', 'timeout', '77')).toBe('TRYAGAIN');
    expect(world.adminCommand('c', 'revert', 'setting timeout')).toContain('nothing was changed');
    expect(setting(world, 'c', 'timeout')).toBe('66');
  });

  test('is refused with the next step while the member of the master hangs', () => {
    const world = formed();
    world.machine('a').process?.pause();
    expect(textOf(world, 'b', ...APP)).toMatch(/^TRYAGAIN .* Restart the member/);
  });

  test('works in a transaction and a pipeline, and errors change nothing', () => {
    const world = formed();
    const replies = send(
      world,
      'b',
      ['MULTI'],
      APP,
      ['INCR', 'n'],
      ['EXEC'],
      ['ACL', 'SETUSER', 'app', 'off', 'nonsense'],
      ['CONFIG', 'SET', 'timeout', '9', 'hz', 'x'],
      ['ACL', 'SETUSER', 'app', '-get', '(+get ~a"b)'],
    );
    world.until(() => replies.length === 7, LIMIT_MS);
    expect(replies.slice(3)).toEqual([
      ['OK', 1],
      expect.stringMatching(/^ERR/),
      expect.stringMatching(/^ERR/),
      expect.stringMatching(/^ERR|OK/),
    ]);
    const rules = THREE.members.map((host) => world.serverOf(host)?.server.acl.find('app')?.describe());
    expect(rules).toEqual([expect.stringMatching(/^on /), rules[0], rules[0]]);
    expect(THREE.members.map((host) => setting(world, host, 'timeout'))).toEqual(['0', '0', '0']);
  });

  test.each<[string, string[][], (world: ServedWorld) => void]>([
    ['hands over', [APP], (world) => world.terminate('a')],
    [
      'dies in its transaction',
      [['INCR', 'n'], ['MULTI'], APP, ['EXEC']],
      (world) => world.killComponent('a', 'server'),
    ],
  ])('is not sent twice if the master %s', (_how, commands, fail) => {
    const world = formed();
    world.machine('c').process?.pause();
    const replies = send(world, 'b', ...commands);
    world.until(() => world.serverOf('a')?.server.acl.find('app') !== undefined, LIMIT_MS);
    fail(world);
    world.until(() => replies.length === commands.length, LIMIT_MS);
    expect(replies.at(-1)).toMatch(/^UNCONFIRMED/);
  });

  test('is in no file of the data, and no password is in any file', () => {
    const world = formed();
    call(world, 'a', 'ACL', 'SETUSER', 'hidden-name', 'on', '>hidden-word');
    call(world, 'a', 'SAVE');
    const { disk } = world.virtualWorld.host('a');
    const textsIn = (folder: string): string =>
      disk
        .list(folder)
        .map((name) => (disk.status(`${folder}/${name}`)?.isFile ? disk.text(`${folder}/${name}`) : ''))
        .join();
    expect(textsIn(DIRECTORY) + textsIn(`${DIRECTORY}/appendonlydir`)).not.toContain('hidden-');
    expect(textsIn(`${DIRECTORY}/member`)).toContain('hidden-name');
    expect(textsIn(`${DIRECTORY}/member`)).not.toContain('hidden-word');
  });

  test.each(['maxclients 1', 'maxmemory-clients 1', 'maxmemory 1', 'min-replicas-to-write 1', 'timeout 1'])(
    '%s can be taken back',
    (line) => {
      const world = formed();
      const [name, value] = line.split(' ');
      const before = setting(world, 'b', name);
      send(world, 'a', ['CONFIG', 'SET', name, value]);
      world.advance(5000);
      restart(world, 'b');
      expect(setting(world, 'b', name)).toBe(value);
      expect(world.adminCommand('b', 'revert', `setting ${name}`)).toBeNull();
      expect(THREE.members.map((host) => setting(world, host, name))).toEqual([before, before, before]);
      expect(call(world, 'c', 'INCR', 'n')).toBe(1);
    },
  );
});

describe('the file of --config', () => {
  test('changes a setting and a user when it is edited, and revives nothing at a mere restart', () => {
    const world = formed({ ...THREE, directives: [LEAKED, 'timeout 100'] });
    call(world, 'a', 'CONFIG', 'SET', 'timeout', '200');
    call(world, 'a', 'ACL', 'DELUSER', 'leaked');
    const state = (host: string) => [
      setting(world, host, 'timeout'),
      login(world, host, 'leaked', 'old', 16379),
      login(world, host, 'leaked', 'new', 16379),
    ];
    restart(world, 'a', { ...THREE, directives: [LEAKED, 'timeout 100', 'hz 11'] });
    expect(state('a')).toEqual(['200', 'WRONGPASS', 'WRONGPASS']);
    const edited = { ...THREE, directives: ['user leaked on >new +ping', 'timeout 300'] };
    restart(world, 'b', edited);
    restart(world, 'c');
    for (const host of THREE.members) expect(state(host)).toEqual(['300', 'WRONGPASS', 'OK']);
    // The same edit reaches another member after a further command.
    call(world, 'a', 'ACL', 'DELUSER', 'leaked');
    restart(world, 'c', edited);
    expect(state('c')).toEqual(['300', 'WRONGPASS', 'WRONGPASS']);
    expect(world.adminCommand('c', 'revert', 'user leaked')).toBeNull();
    expect(state('c')).toEqual(['300', 'WRONGPASS', 'OK']);
  });

  test('includes --maxmemory, whose edit replaces an earlier command', () => {
    const world = formed({ ...THREE, maxMemoryBytes: 1e9 });
    call(world, 'a', 'CONFIG', 'SET', 'maxmemory', '1100000000');
    restart(world, 'b');
    expect(setting(world, 'b', 'maxmemory')).toBe('1100000000');
    restart(world, 'b', { ...THREE, maxMemoryBytes: 1.2e9 });
    world.advance(200);
    for (const host of THREE.members) expect(setting(world, host, 'maxmemory')).toBe('1200000000');
  });

  test('follows the model of its rule at whole members', async () => {
    const optionsWith = (line?: string) => ({
      ...THREE,
      directives: line === undefined ? [] : [`timeout ${line}`],
    });
    const world = formed(optionsWith('101'));
    const model = modelOfRule(false, ['101', '101', '101']);
    const thereAndBack = [
      ['command', 0, '102'],
      ['rollout', 0, '102'],
      ['restart', 1, '101'],
    ] as const;
    for (const [kind, first, line] of [
      ...thereAndBack,
      ...(await fc.sample(ruleSteps, { seed: SEED, numRuns: 8 })),
    ]) {
      for (const at of kind === 'rollout' ? [0, 1, 2] : [first]) {
        const host = THREE.members[at];
        if (kind === 'command') {
          expect(call(world, host, 'CONFIG', 'SET', 'timeout', line ?? '0')).toBe('OK');
          model.command(line ?? '0');
        } else if (kind === 'revert') {
          expect(world.adminCommand(host, 'revert', 'setting timeout') ?? 'done').toMatch(
            /done|has no change/,
          );
          model.revert();
        } else {
          restart(world, host, optionsWith(line));
          world.advance(200);
          model.restart(at, line);
        }
        expect(THREE.members.map((each) => setting(world, each, 'timeout'))).toEqual(
          model.values().map((value) => value ?? '0'),
        );
      }
    }
  });

  test('does not spread a value that would stop the group', () => {
    const world = formed();
    expect(call(world, 'a', 'CONFIG', 'SET', 'min-replicas-to-write', '1')).toBe('OK');
    restart(world, 'b', { ...THREE, directives: ['min-replicas-to-write 5'] });
    world.advance(2000);
    for (const host of THREE.members) expect(setting(world, host, 'min-replicas-to-write')).toBe('1');
  });

  test('deletes a changed user whose line is gone, also if all members start on new disks', () => {
    const world = formed({ ...THREE, directives: [LEAKED] });
    call(world, 'a', 'ACL', 'SETUSER', 'leaked', '-flushall');
    for (const host of THREE.members) {
      expect(login(world, host, 'leaked', 'old')).toBe('OK');
      world.kill(host);
      world.loseDisk(host);
      world.start(host, THREE);
      untilReady(world, THREE.members);
      world.advance(3000);
    }
    for (const host of THREE.members) expect(login(world, host, 'leaked', 'old')).toBe('WRONGPASS');
  });
});

test('the rights of the user default belong to the group, and its passwords to the files', () => {
  const world = formed();
  expect(call(world, 'b', 'ACL', 'SETUSER', 'default', 'on', `>${PASSWORD}`, '-flushall')).toBe('OK');
  for (const host of THREE.members) world.machine(host).passwords = ['new'];
  restart(world, 'a');
  const logins = () =>
    THREE.members.flatMap((host) =>
      [PASSWORD, 'new'].filter((word) => login(world, host, 'default', word, 16379) === 'OK'),
    );
  const ask = connect(world, 'a');
  expect([ask('AUTH', 'new'), ask('FLUSHALL'), logins()]).toEqual(['OK', 'NOPERM', ['new', 'new', 'new']]);
  expect(world.adminCommand('b', 'revert', 'user default')).toBeNull();
  expect([ask('FLUSHALL'), logins()]).toEqual(['OK', ['new', 'new', 'new']]);
});

test('ACL SAVE succeeds, because the group has saved its users', () => {
  expect(call(formed(), 'a', 'ACL', 'SAVE')).toBe('OK');
});

test('a client cannot read the login of the replicas', () => {
  const shown = call(formed(), 'a', 'CONFIG', 'GET', 'master*');
  expect(shown).toContain('masteruser');
  expect(shown).not.toContain('masterauth');
});

describe('a cluster', () => {
  test('has concurrent changes of one user at all nodes, and names a shard that lacks one', () => {
    const world = formed(NINE);
    const replies = NINE.members.map((host) => send(world, host, ['ACL', 'SETUSER', 'app', `~${host}`]));
    world.until(() => replies.every(({ length }) => length > 0), LIMIT_MS);
    expect(replies.flat()).toEqual(NINE.members.map(() => 'OK'));
    for (const host of NINE.members)
      expect(world.serverOf(host)?.server.acl.find('app')?.describe().match(/~/g)).toHaveLength(9);

    const shard = world
      .machine('a')
      .member!.report.group!.layout!.shards.find(
        ({ members }) => !members.some((name) => name.startsWith('a')),
      )!;
    const hosts = shard.members.map((name) => name[0]);
    for (const host of hosts) world.kill(host);
    expect(textOf(world, 'a', 'ACL', 'DELUSER', 'app')).toMatch(
      `INCOMPLETE The change is missing at the shard of ${shard.members.join(', ')}.`,
    );
    for (const host of hosts) world.start(host);
    untilReady(world, NINE.members);
    for (const host of NINE.members) expect(world.serverOf(host)?.server.acl.find('app')).toBeUndefined();
    world.kill(hosts[1]);
    expect(textOf(world, 'a', ...APP)).toBe('OK');
    expect(textOf(world, 'a', 'CLUSTER', 'RESET')).toMatch(/refused.*--members/);
    expect(textOf(world, 'a', 'CLUSTER', 'DELSLOTS', '1')).toMatch(/refused.*rebalance/);
    expect(textOf(world, 'a', 'CLUSTER', 'DELSLOTSRANGE', '1', '9')).toMatch(/refused.*rebalance/);
    const repair = send(
      world,
      'a',
      ['MULTI'],
      ['CLUSTER', 'DELSLOTS', '1'],
      ['CLUSTER', 'ADDSLOTS', '1'],
      ['EXEC'],
    );
    world.until(() => repair.length === 4, LIMIT_MS);
    expect(repair[3]).toEqual(['OK', 'OK']);

    // The proxy makes each change once, and needs no answer from the dead node.
    const ask = connect(world, 'a', 7379);
    ask('AUTH', PASSWORD);
    const commands = [
      ['ACL', 'SETUSER', 'app', '<word'],
      ['ACL', 'DELUSER', 'app'],
      ['CONFIG', 'SET', EVENTS, 'Ex'],
    ];
    expect(commands.map((command) => ask(...command))).toEqual(['OK', 1, 'OK']);
    for (const host of NINE.members.filter((each) => each !== hosts[1]))
      expect(setting(world, host, EVENTS)).toBe('xE');
  });
});

describe('a password that the group has given up', () => {
  const accepted = (world: ServedWorld, password: string) =>
    THREE.members.map((host) => login(world, host, 'default', password, 16379) === 'OK');

  test('does not stay with a member that returns right after the change', () => {
    const world = formed();
    world.kill('c');
    for (const host of ['a', 'b']) world.machine(host).passwords = ['new'];
    world.advance(1000);
    world.start('c', undefined, ['new', PASSWORD]);
    untilReady(world, THREE.members);
    expect(accepted(world, PASSWORD)).toEqual([false, false, false]);
  });

  test('is not the new one of a member that restarts, but a mistyped one after its correction', () => {
    const world = formed();
    restart(world, 'c', undefined, ['other']);
    world.kill('c');
    world.advance(2000);
    expect(accepted(world, 'other')).toEqual([true, true, false]);
    world.start('c', undefined, [PASSWORD]);
    untilReady(world, THREE.members);
    expect(accepted(world, 'other')).toEqual([false, false, false]);
  });

  test('does not return with an old file, but when it is written again or most members have it', () => {
    const world = formed();
    world.kill('c');
    for (const host of ['a', 'b']) world.machine(host).passwords = ['new'];
    world.advance(11_000);
    world.start('c', undefined, ['new', PASSWORD]);
    untilReady(world, THREE.members);
    expect([accepted(world, PASSWORD), accepted(world, 'new')]).toEqual([
      [false, false, false],
      [true, true, true],
    ]);
    expect(world.conditionsOf('a')).toEqual([
      expect.stringContaining('c:6379 has a password that the group has retired'),
    ]);
    restart(world, 'b', undefined, [PASSWORD]);
    world.advance(500);
    expect(accepted(world, PASSWORD)).toEqual([true, true, true]);
    for (const host of ['a', 'c']) world.machine(host).passwords = [PASSWORD];
    world.advance(1000);
    expect(accepted(world, 'new')).toEqual([false, false, false]);
    world.machine('c').passwords = ['new'];
    world.advance(5000);
    expect([accepted(world, PASSWORD), accepted(world, 'new')].flat()).not.toContain(false);
  });
});

test('a migration says that the source hides whether it sends events of new keys', () => {
  const remarksOn = (letters: string): readonly string[] => accessOfSource([[], [EVENTS, letters]]).remarks;
  expect([remarksOn('AKE'), remarksOn('xE')]).toEqual([[expect.stringContaining('letter n')], []]);
});
