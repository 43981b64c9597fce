/** The clients that a promoted member of a durable group disconnects. */
import { expect, test } from 'vitest';
import { Group } from '../../../support/simulated-group.js';

test.each([
  ['a sentinel ends only the readers of the former replica', 'sentinel-0123abcd-cmd', [true, false, false]],
  ['any other client ends all connections', 'operator', [true, true, true]],
])('after a promotion, CLIENT KILL TYPE from %s', (_title, name, closed) => {
  const group = new Group(['a', 'b', 'c']);
  const connect = (...commands: string[]): unknown[] => {
    const replies: unknown[] = [];
    const link = group.client('b', replies);
    for (const command of commands) link.send(command.split(' '), (reply) => replies.push(reply));
    group.advance(100);
    return replies;
  };
  const [reader, watcher] = [connect('GET key'), connect('INFO')];
  group.kill('a');
  expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
  group.point('c', 'b');
  const writer = connect('SET key value');
  expect(writer).toEqual(['OK']);

  connect(`CLIENT SETNAME ${name}`, 'CLIENT KILL TYPE normal');
  expect([reader, watcher, writer].map((replies) => replies.includes('closed'))).toEqual(closed);
});
