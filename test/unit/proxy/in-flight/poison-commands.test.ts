/** Commands that stall or kill a master, through proxies without `vedette serve`, in virtual time. */
import { describe, expect, test } from 'vitest';
import { CommandLink } from '../../../../src/client/command-link.js';
import { ReplyError, type Reply } from '../../../../src/client/reply.js';
import { createLogger } from '../../../../src/base/log/logger.js';
import { blameFor, isBlamed } from '../../../../src/proxy/in-flight/poison-commands.js';
import { Proxy } from '../../../../src/proxy/proxy.js';
import { encodeCommand } from '../../../../src/base/resp/command-writer.js';
import { MASTER_NAME, SENTINEL_PORT } from '../../../simulator/world/simulated-sentinels.js';
import { makeHarmful } from '../../../simulator/faults/harmful-commands.js';
import { SentinelWorld } from '../../../support/sentinel-world.js';

const SERVERS = ['server-1', 'server-2', 'server-3', 'server-4', 'server-5'];
const PROXIES = ['proxy-1', 'proxy-2'];
const PORT = 6380;
const LONG = "for i = 1, 600 do redis.call('KEYS', 'slow:100') end";
const FATAL = "redis.call('KEYS', 'fatal')";
const WRITING = `redis.call('INCR', 'half'); ${LONG}`;

type Words = readonly string[];

class Group {
  readonly world = new SentinelWorld({ latency: 0.5 });
  private readonly links: CommandLink[] = [];

  constructor() {
    const { world } = this;
    const lines = ['min-replicas-to-acknowledge 2', 'busy-reply-threshold 0'];
    for (const name of SERVERS) world.startServer(name, name === SERVERS[0] ? null : SERVERS[0], lines);
    world.startSentinel('sentinel-1', { quorum: 1, downAfterMs: 1000 });
    world.untilReady(SERVERS.length - 1, 0);
    world.advance(1000);
    for (const name of SERVERS) {
      for (const command of ['keys', 'incr'])
        makeHarmful(world.service(name).server, command, () => world.kill(name));
    }
    for (const name of PROXIES) {
      const platform = world.virtualWorld.createProcess(name);
      const log = createLogger({ platform, level: 'nothing', file: '', role: 'P', format: 'redis' });
      const sentinels = [{ host: world.address('sentinel-1'), port: SENTINEL_PORT }];
      const settings = { sentinels, name: MASTER_NAME, host: '0.0.0.0', port: PORT, protectedMode: false };
      const proxy = new Proxy(platform, settings, log);
      proxy.start(() => undefined);
      world.until(() => proxy.master !== null);
    }
  }

  get failovers(): number {
    return this.world.channelsOf('sentinel-1').filter((channel) => channel === '+promoted-slave').length;
  }

  /** The function sends commands, and returns the list that gets their replies. An error is shown by its code. */
  connect(proxy = PROXIES[0]): (...commands: Words[]) => Reply[] {
    const { network } = this.world.virtualWorld.createProcess(`client-${this.links.length}`);
    const owner = { onConnect: () => undefined, onClose: () => expect.unreachable() };
    const link = new CommandLink(network, { host: this.world.address(proxy), port: PORT }, {}, owner);
    this.links.push(link);
    link.send(['SET', 'first', '1'], null);
    this.world.advance(20);
    return (...commands) => {
      const replies: Reply[] = [];
      link.cork();
      for (const words of commands)
        link.send(words, (reply) => replies.push(reply instanceof ReplyError ? reply.code : reply));
      link.uncork();
      return replies;
    };
  }

  untilAnswered(): void {
    this.world.until(() => this.links.every(({ pendingCount }) => pendingCount === 0));
  }
}

test.each<[string, Words[], Reply[], number]>([
  ['a script', [['EVAL', LONG, '0']], ['STALLED'], 1],
  ['a script that has written', [['EVAL', WRITING, '0']], ['STALLED'], 1],
  ['a read-only script', [['EVAL_RO', LONG, '0']], ['STALLED'], 1],
  [
    'a script in a transaction',
    [['MULTI'], ['INCR', 'half'], ['EVAL', LONG, '0'], ['EXEC']],
    ['OK', 'QUEUED', 'QUEUED', 'EXECABORT'],
    1,
  ],
  [
    'a slow read in a pipeline',
    [
      ['GET', 'first'],
      ['KEYS', 'slow:60000'],
      ['GET', 'first'],
    ],
    ['1', 'STALLED', '1'],
    2,
  ],
  [
    'a script that is killed for its memory',
    [['EVAL', `local t = string.rep('x', 2e7) ${FATAL}`, '0']],
    ['STALLED'],
    1,
  ],
  [
    'a script that is killed for its writes',
    [['EVAL', `redis.call('SETRANGE', 'half', 2e7, 'x') ${FATAL}`, '0']],
    ['STALLED'],
    1,
  ],
  [
    'a script that is slow, and then fatal',
    [['EVAL', `redis.call('KEYS', 'slow:300') ${FATAL}`, '0']],
    ['STALLED'],
    2,
  ],
  ['a fatal read', [['KEYS', 'fatal']], ['STALLED'], 2],
  ['a fatal quick write', [['INCR', 'fatal']], ['STALLED'], 2],
])('%s gets an error, and the commands beside it get their replies', (_, commands, expected, failovers) => {
  const group = new Group();
  const culprit = group.connect();
  const others = [...PROXIES, ...PROXIES].map((proxy) => group.connect(proxy));
  const innocent = (index: number): Words[] => [
    ['INCR', `n${index}`],
    ['EVAL', "return redis.call('INCR', KEYS[1])", '1', `n${index}`],
    ['KEYS', 'first'],
  ];
  const before = others.slice(0, 2).map((send, index) => send(...innocent(index)));
  const replies = culprit(...commands);
  const after = others.slice(2).map((send, index) => send(...innocent(index + 2)));
  group.untilAnswered();
  expect([...before, ...after]).toEqual(others.map(() => [1, 2, ['first']]));
  const later = culprit(['GET', 'half']);
  group.untilAnswered();
  expect([replies, later, group.failovers]).toEqual([expected, [null], failovers]);
});

test('a script that is merely in flight while two masters hang in turn gets its reply', () => {
  const group = new Group();
  const { world } = group;
  const send = group.connect();
  world.pause('server-1');
  const replies = send(['EVAL', "return redis.call('INCR', 'n')", '0']);
  world.untilPublished('+promoted-slave');
  world.pause(SERVERS.slice(1).find((name) => world.service(name).replication.asReplica === null)!);
  group.untilAnswered();
  expect(replies).toEqual([1]);
});

describe('the blame', () => {
  const slow = { name: 'eval', sentEnd: 5, slowSinceMs: 1000 };

  test('spares a slow script whose server was killed soon after its start', () => {
    expect(blameFor(slow, true, 1500)).toBeNull();
    expect([blameFor(slow, false, 1500), blameFor(slow, true, 4000)]).toEqual([
      { end: 5, name: 'eval' },
      { end: 5, name: 'eval' },
    ]);
  });

  test('falls only on reads that may be slow, if the server names no command', () => {
    const blamed = (number: number, ...words: string[]): boolean =>
      isBlamed({ end: 5, name: null }, number, encodeCommand(words), true);
    expect([blamed(4, 'KEYS', '*'), blamed(4, 'GET', 'a'), blamed(5, 'KEYS', '*')]).toEqual([
      true,
      false,
      false,
    ]);
  });
});
