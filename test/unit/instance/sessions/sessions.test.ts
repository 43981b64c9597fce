/** The master's and the replicas' side of sessions, with connections that speak the protocol of a proxy. */
import { describe, expect, it } from 'vitest';
import { errorReply } from '../../../support/resp.js';
import { SessionWorld } from '../../../support/session-world.js';

const NO_SESSION = errorReply('NOSESSION No such session. Its commands may or may not have run.');
const PUSH = "return redis.call('RPUSH', KEYS[1], 'x')";

/** A master `a` with a replica `b`, and a session on `a`. */
function start(...lines: string[]) {
  const world = new SessionWorld().start('a', null, ...lines).start('b', 'a', ...lines);
  world.advance(500);
  const proxy = world.connect('a');
  return { world, proxy, token: proxy.open() };
}

describe('a promoted replica', () => {
  it('has the replies of writes and of the reads before them, but not of later reads', () => {
    const { world, proxy, token } = start();
    proxy.send(['GET', 'n'], ['INCR', 'n'], ['GET', 'n'], ['INCR', 'n'], ['GET', 'n']);
    expect(proxy.writes).toBe(2);
    world.promote('b');
    expect(world.outcome('b', token, 0)).toEqual([4, 2, ['$-1\r\n', ':1\r\n', '$1\r\n1\r\n', ':2\r\n']]);
    expect(world.outcome('b', token, 3)).toEqual([4, 2, [':2\r\n']]);
    expect(world.outcome('b', token, 5)).toEqual([4, 2, []]);
  });

  it('has the replies of transactions, scripts, messages and refused commands', () => {
    const { world, proxy, token } = start();
    proxy.send(['GET'], ['MULTI'], ['INCR', 'n'], ['SESSION', 'CONFIRM', 0], ['EXEC']);
    proxy.send(['EVAL', PUSH, 1, 'list'], ['PUBLISH', 'news', 'x']);
    world.promote('b');
    const wrongArity = "-ERR wrong number of arguments for 'get' command\r\n";
    const replies = [wrongArity, '+OK\r\n', '+QUEUED\r\n', '*1\r\n:1\r\n', ':1\r\n', ':0\r\n'];
    expect(world.outcome('b', token, 0)).toEqual([6, 2, replies]);
  });

  it('has the replies of blocking commands that were served or timed out', () => {
    const { world, proxy, token } = start();
    proxy.send(['BLPOP', 'list', 0.05], ['BLPOP', 'list', 0], ['BLPOP', 'list', 0]);
    world.advance(100);
    const other = world.connect('a');
    const otherToken = other.open();
    other.send(['RPUSH', 'list', 'x'], ['INCR', 'n']);
    world.promote('b');
    expect(world.outcome('b', token, 0)).toEqual([2, 1, ['*-1\r\n', '*2\r\n$4\r\nlist\r\n$1\r\nx\r\n']]);
    expect(world.outcome('b', otherToken, 0)).toEqual([2, 2, [':1\r\n', ':1\r\n']]);
  });

  it('numbers a command that has waited for a pause once', () => {
    const { world, proxy, token } = start();
    world.call('a', 'CLIENT', 'PAUSE', 100, 'WRITE');
    expect(proxy.send(['INCR', 'n'], ['INCR', 'n'])).toEqual([]);
    world.advance(200);
    world.promote('b');
    expect(world.outcome('b', token, 0)).toEqual([2, 2, [':1\r\n', ':2\r\n']]);
  });

  it('knows that a transaction has run that made its master a replica', () => {
    const { world, proxy, token } = start();
    proxy.send(['MULTI'], ['INCR', 'n'], ['REPLICAOF', world.address('c'), 6379], ['EXEC'], ['INCR', 'n']);
    expect(proxy.isClosed).toBe(true);
    world.promote('a');
    expect(world.outcome('a', token, 3)).toEqual([4, 0, ['']]);
  });

  it('lacks a unit together with its mark, and so shows the loss', () => {
    const { world, proxy, token } = start();
    proxy.send(['INCR', 'n']);
    world.virtualWorld.network.partition(['a'], ['b']);
    proxy.send(['INCR', 'n'], ['INCR', 'n']);
    const later = world.connect('a').open();
    world.promote('b');
    expect(proxy.writes).toBe(3);
    expect(world.outcome('b', token, 3)).toEqual([1, 1, []]);
    expect(world.outcome('b', later, 0)).toEqual([0, 0, []]);
  });
});

describe('the stream', () => {
  it('has one transaction and one mark for a pipeline of short commands, without confirmed replies', () => {
    const { world, proxy, token } = start();
    proxy.send(['SET', 'k', 'v'], ['GET', 'k']);
    const stream = world.streamOf('a', () =>
      proxy.send(['SESSION', 'CONFIRM', 2], ['INCR', 'n'], ['INCR', 'n']),
    );
    const handle = Buffer.alloc(4);
    handle.writeInt32BE(Number.parseInt(token.slice(0, 8), 16) >>> 2);
    const mark = `session  ${handle.latin1Slice()}\x04\x01\x02\x02\x1411:@=30E\r\n:1\r\n4::2\r\n`;
    const words = stream.split(/(?:^|\r\n)(?:\*\d+\r\n)?\$\d+\r\n/).slice(1);
    expect(words).toEqual(['MULTI', 'INCR', 'n', 'INCR', 'n', 'REPLCONF', 'CAPA', mark, 'EXEC\r\n']);
  });

  it('has nothing for reads and for writes that change nothing, and no mark for other clients', () => {
    const { world, proxy } = start();
    expect(world.streamOf('a', () => proxy.send(['GET', 'k'], ['LPOP', 'list']))).toBe('');
    expect(world.streamOf('a', () => world.call('a', 'INCR', 'n'))).not.toMatch(/MULTI|REPLCONF/);
  });

  it('gets the writes of a pipeline before its WAIT counts replicas', () => {
    const { world, proxy } = start();
    world.virtualWorld.network.partition(['a'], ['b']);
    expect(proxy.send(['INCR', 'n'], ['WAIT', 1, 5])).toEqual([1, 0]);
  });
});

describe('SESSION RESUME', () => {
  it('closes the older connection, whose waiting commands never run', () => {
    const { world, proxy, token } = start();
    proxy.send(['INCR', 'n'], ['BLPOP', 'list', 0], ['INCR', 'n']);
    expect(world.outcome('a', token, 0)).toEqual([1, 1, [':1\r\n']]);
    expect(proxy.isClosed).toBe(true);
    world.call('a', 'RPUSH', 'list', 'x');
    expect([world.call('a', 'LLEN', 'list'), world.call('a', 'GET', 'n')]).toEqual([1, '1']);
  });

  it('works on a master without replicas and without a log', () => {
    const world = new SessionWorld().start('a', null);
    const proxy = world.connect('a');
    const token = proxy.open();
    proxy.send(['INCR', 'n']);
    expect(world.outcome('a', token, 0)).toEqual([1, 1, [':1\r\n']]);
  });

  it('has the reply of a script that was suspended, and is refused meanwhile', () => {
    const { world, proxy, token } = start('busy-reply-threshold 1');
    const { clock } = world.processOf('a');
    const read = clock.monotonicMs.bind(clock);
    let aheadMs = 0;
    clock.monotonicMs = () => read() + (aheadMs += 0.5);
    const other = world.connect('a');
    proxy.handler.onData(Buffer.from(`EVAL "for i = 1, 300000 do end ${PUSH}" 1 list\r\n`));
    expect(world.service('a').server.suspension.isActive).toBe(true);
    other.handler.onData(Buffer.from(`SESSION RESUME ${token} 0\r\n`));
    world.until(() => !world.service('a').server.suspension.isActive);
    world.promote('b');
    expect(other.replies()).toEqual([errorReply(expect.stringMatching(/^BUSY /) as string)]);
    expect(world.outcome('b', token, 0)).toEqual([1, 1, [':1\r\n']]);
  });

  it('is answered only to the user of the session, who needs no permission for it', () => {
    const world = new SessionWorld().start('a', null, 'requirepass secret', 'user app on >pw ~* +incr');
    const [proxy, owner, admin] = [world.connect('a'), world.connect('a'), world.connect('a')];
    expect(proxy.open()).toEqual(errorReply('NOAUTH Authentication required.'));
    proxy.call('AUTH', 'app', 'pw');
    const token = proxy.open();
    proxy.send(['INCR', 'n']);
    expect(admin.send(['AUTH', 'secret'], ['SESSION', 'RESUME', token, 0])[1]).toEqual(NO_SESSION);
    expect(proxy.isClosed).toBe(false);
    expect(owner.send(['AUTH', 'app', 'pw'], ['SESSION', 'RESUME', token, 0])[1]).toEqual([1, 1, [':1\r\n']]);
  });

  it('waits for the replicas of a durable group', () => {
    const { world, proxy, token } = start('min-replicas-to-acknowledge 1');
    const heal = world.virtualWorld.network.partition(['a'], ['b']);
    expect(proxy.send(['INCR', 'n'])).toEqual([]);
    const again = world.connect('a');
    expect(again.send(['SESSION', 'RESUME', token, 0])).toEqual([]);
    heal();
    world.advance(1000);
    expect(again.replies()).toEqual([[1, 1, [':1\r\n']]]);
  });

  it('counts no SESSION command', () => {
    const { world, proxy, token } = start();
    proxy.send(['SESSION', 'FORGET', token], ['SESSION', 'OPEN'], ['INCR', 'n']);
    expect(world.outcome('a', token, 0)).toEqual([1, 1, [':1\r\n']]);
  });

  it('is refused by a replica, and with invalid arguments', () => {
    const { world, token } = start();
    expect(world.outcome('b', token, 0)).toEqual(
      errorReply("READONLY You can't write against a read only replica."),
    );
    expect(world.outcome('a', 'x', 0)).toEqual(errorReply('ERR invalid session token'));
    expect(world.outcome('a', token, -1)).toEqual(errorReply('ERR value is not an integer or out of range'));
    expect(world.connect('a').call('SESSION', 'CONFIRM', 1)).toEqual(
      errorReply('ERR This connection has no session'),
    );
  });
});

describe('a session reaches', () => {
  const OUTCOME = [2, 2, [':1\r\n', ':2\r\n']];

  it.each(['disabled', 'swapdb'])('a new replica and its own replica, with repl-diskless-load %s', (load) => {
    const { world, proxy, token } = start();
    proxy.send(['INCR', 'n']);
    world.start('c', 'a', `repl-diskless-load ${load}`).start('d', 'c', `repl-diskless-load ${load}`);
    proxy.send(['INCR', 'n']);
    for (const name of ['d', 'c']) {
      world.promote(name);
      expect(world.outcome(name, token, 0)).toEqual(OUTCOME);
    }
  });

  it.each([
    ['a log', 'PING', 'appendonly yes'],
    ['a rewritten log', 'BGREWRITEAOF', 'appendonly yes'],
    ['a rewritten log of commands', 'BGREWRITEAOF', 'appendonly yes\naof-use-rdb-preamble no'],
    ['a snapshot', 'SAVE', ''],
  ])('a master and a replica that restart from %s', (_what, command, lines) => {
    const { world, proxy, token } = start(lines);
    proxy.send(['INCR', 'n']);
    if (command === 'SAVE') proxy.send(['INCR', 'n']);
    for (const name of ['a', 'b']) world.call(name, command);
    world.advance(500);
    if (command !== 'SAVE') proxy.send(['INCR', 'n']);
    for (const name of ['b', 'a']) {
      world.kill(name);
      world.restart(name);
      world.advance(500);
    }
    world.untilFollowing('b');
    expect(world.service('a').server.info.render(['stats'])).toContain('sync_full:0');
    expect(world.outcome('a', token, 0)).toEqual(OUTCOME);
    world.promote('b');
    expect(world.outcome('b', token, 0)).toEqual(OUTCOME);
  });

  it('no server whose dataset is replaced by one without it', () => {
    const { world, proxy, token } = start();
    proxy.send(['INCR', 'n']);
    world.start('c', null).call('a', 'REPLICAOF', world.address('c'), 6379);
    expect(proxy.isClosed).toBe(true);
    world.untilFollowing('a');
    world.promote('a');
    expect(world.outcome('a', token, 0)).toEqual(NO_SESSION);
  });
});

describe('the limits:', () => {
  it('a reply that is too large is not kept, and its command still counts as executed', () => {
    const { world, proxy, token } = start('session-max-reply-bytes 100');
    proxy.send(['SET', 'k', 'x'.repeat(200)], ['GETDEL', 'k'], ['INCR', 'n']);
    world.promote('b');
    expect(world.outcome('b', token, 0)).toEqual([3, 3, ['+OK\r\n', '', ':1\r\n']]);
    expect(world.outcome('b', token, 2)).toEqual([3, 3, [':1\r\n']]);
  });

  it('replies that are never confirmed do not fill the memory', () => {
    const { world, proxy, token } = start('session-max-reply-bytes 100');
    for (let i = 0; i < 20; i++) proxy.send(...Array.from({ length: 50 }, () => ['INCR', 'n']));
    for (const name of ['a', 'b']) expect(world.count(name, 'sessions_memory')).toBeLessThan(2000);
    world.promote('b');
    expect(world.outcome('b', token, 0)).toEqual([1000, 1000, []]);
  });

  it('a large reply in several pieces of the output is kept whole', () => {
    const { world, proxy, token } = start();
    const value = 'abcdefg'.repeat(100_000);
    world.call('a', 'SET', 'k', value);
    proxy.send(['PING'], ['GETDEL', 'k']);
    world.promote('b');
    expect(world.outcome('b', token, 1)).toEqual([2, 1, [`$${value.length}\r\n${value}\r\n`]]);
  });

  it('only a session without a connection expires, on the replicas too', () => {
    const { world, proxy, token } = start('session-timeout 2');
    world.advance(3000);
    proxy.handler.onClose(null);
    world.advance(1500);
    expect(world.count('b', 'sessions')).toBe(1);
    world.advance(1000);
    expect([world.count('a', 'sessions_expired'), world.count('b', 'sessions_memory')]).toEqual([1, 0]);
    world.promote('b');
    expect(world.outcome('b', token, 0)).toEqual(NO_SESSION);
  });

  it('sessions without a connection make room, and then no further session is opened', () => {
    const { world, proxy, token } = start('session-max-memory 900');
    proxy.handler.onClose(null);
    const tokens = [1, 2, 3].map(() => world.connect('a').open());
    expect(tokens.map((answer) => typeof answer)).toEqual(['string', 'string', 'object']);
    expect(world.outcome('a', token, 0)).toEqual(NO_SESSION);
  });

  it('SESSION END and SESSION FORGET free a session everywhere', () => {
    const { world, proxy, token } = start();
    const other = world.connect('a');
    other.open();
    expect(other.send(['INCR', 'n'], ['SESSION', 'END'], ['INCR', 'n'])).toEqual([1, 2]);
    proxy.handler.onClose(null);
    expect(other.call('SESSION', 'FORGET', token)).toBe('OK');
    world.advance(200);
    for (const name of ['a', 'b']) expect(world.count(name, 'sessions_memory')).toBe(0);
  });
});
