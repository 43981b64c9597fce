/** A copy whose log ends between a write and its mark keeps its place in the group's history. The time is virtual. */
import { expect, test } from 'vitest';
import { BareGroup } from '../../../support/bare-group.js';

test.each([
  ['a', 'yes'],
  ['b', 'yes'],
  ['b', 'no'],
])('%s rewrites such a log while the group waits, with aof-use-rdb-preamble %s', (host, preamble) => {
  const group = new BareGroup({ directives: [`aof-use-rdb-preamble ${preamble}`] });
  const other = host === 'a' ? 'b' : 'a';
  // A replica converts its first snapshot into a base of commands, which begins another increment.
  const logFiles = () => group.filesOf(host).filter(([path]) => /\.(incr\.aof|base\.rdb)$/.test(path));
  if (preamble === 'no') group.untilHolds(() => logFiles().length === 1);
  group.each('c', 'kill');
  for (const count of [1, 2]) expect(group.call('a', 'INCR', 'count')).toBe(count);
  const folder = group.service(host).persistence.aof.path;
  group.each('ab', 'kill');

  const { disk } = group.virtualWorld.createProcess(`${host}/editor`, { host, directory: `/${host}` });
  const path = `${folder}/${disk.listDirectorySync(folder).find((name) => name.endsWith('.incr.aof'))}`;
  const log = disk.readFileSync(path);
  disk.replaceFileSync(path, log.subarray(0, log.indexOf('#REPL', log.lastIndexOf('count'))), 0o600);

  const restart = () => {
    group.each(host, 'start');
    group.until(() => group.stateOf(host)?.hasStarted === true);
    return group.service(host);
  };
  const { replication, persistence, server } = restart();
  const { history } = replication.group.status();
  expect([replication.streamPosition, history.term.number > 0]).toEqual([null, true]);
  persistence.aof.rewrites.request();
  group.advance(1000);
  expect(server.persistenceStatus).toMatchObject({ aofRewrites: 1, aofRewriteInProgress: false });
  group.each(host, 'kill');
  expect(restart().replication.group.status().history).toEqual(history);

  group.each(`${other}c`, 'start');
  group.write();
  expect(group.call(group.masters[0], 'INCR', 'count')).toBe(3);
});
