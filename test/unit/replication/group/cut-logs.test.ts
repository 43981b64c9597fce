/** A copy whose log ends between a write and its mark keeps its place in the group's history. The time is virtual. */
import { expect, test } from 'vitest';
import { call, formed, LIMIT_MS } from '../../support/served-calls.js';

test.each([
  ['a', 'yes'],
  ['b', 'yes'],
  ['b', 'no'],
])('%s rewrites such a log while the group waits, with aof-use-rdb-preamble %s', (host, preamble) => {
  const world = formed({ members: ['a', 'b', 'c'], directives: [`aof-use-rdb-preamble ${preamble}`] });
  const other = host === 'a' ? 'b' : 'a';
  world.kill('c');
  for (const count of [1, 2]) expect(call(world, 'a', 'INCR', 'count')).toBe(count);
  const folder = world.serverOf(host)!.persistence.aof.path;
  for (const each of ['a', 'b']) world.kill(each);

  const { disk } = world.virtualWorld.createProcess(`${host}/editor`, { host });
  const path = `${folder}/${disk.listDirectorySync(folder).find((name) => name.endsWith('.incr.aof'))}`;
  const log = disk.readFileSync(path);
  disk.replaceFileSync(path, log.subarray(0, log.indexOf('#REPL', log.lastIndexOf('count'))), 0o600);

  const restart = () => {
    world.start(host);
    world.until(() => world.serverOf(host)?.replication.group.hasStarted === true, LIMIT_MS);
    return world.serverOf(host)!;
  };
  const { replication, persistence, server } = restart();
  const { history } = replication.group;
  expect([replication.streamPosition, history.term.number > 0]).toEqual([null, true]);
  persistence.aof.rewrites.request();
  world.advance(1000);
  expect(server.persistenceStatus).toMatchObject({ aofRewrites: 1, aofRewriteInProgress: false });
  world.kill(host);
  expect(restart().replication.group.history).toEqual(history);

  for (const each of [other, 'c']) world.start(each);
  expect(call(world, host, 'INCR', 'count')).toBe(3);
});
