/** The notes of a member, and the lines that its log takes from its parts. */
import { expect, test } from 'vitest';
import { createLogger } from '../../../src/base/log/logger.js';
import { parseMemberName } from '../../../src/member/model/member-list.js';
import { waitingFor } from '../../../src/member/model/status-conditions.js';
import { StatusConditionLog } from '../../../src/member/status-condition-log.js';
import { corruptFiles } from '../../simulator/serve/file-corruption.js';
import { ServedWorld } from '../../simulator/serve/served-world.js';
import { ComponentLogFilter } from '../../../src/apps/vedette/serve/component-log-filter.js';
import { call, formed, THREE, untilReady } from '../../support/served-calls.js';

const RULES = { level: 'notice', format: 'redis', hasMember: true } as const;
const warning = (text: string): string => `7:M 17 May 2031 10:29:01.788 # ${text}\n`;
const logOf = (world: ServedWorld, host: string): string => world.machine(host).process.output.join('\n');

test('the log offers accept-loss only when no member is silent', () => {
  const world = formed(THREE, new ServedWorld({}, 'notice'));
  for (const host of ['a', 'b']) world.loseDisk(host);
  world.advance(10_000);
  expect(logOf(world, 'c')).toContain('Start the unreachable members');
  expect(logOf(world, 'c')).not.toContain('accept-loss');
  for (const host of ['a', 'b']) world.start(host);
  world.advance(10_000);
  expect(logOf(world, 'c')).toContain('vedette group accept-loss c:6379');
});

test('the log advises no manual repair while a member waits briefly for the others', () => {
  const world = formed(THREE, new ServedWorld({}, 'notice'));
  world.advance(1500);
  for (const host of THREE.members) world.kill(host);
  corruptFiles(world, 'c', /\.manifest$/);
  world.start('c');
  world.advance(3000);
  expect(world.conditionsOf('c').join()).toContain('check-aof');
  for (const host of ['a', 'b']) world.start(host);
  untilReady(world, THREE.members);
  expect(logOf(world, 'c')).toContain('is resynchronizing');
  expect(logOf(world, 'c')).not.toContain('check-aof --fix');
});

test('a warning of a part is logged once while it keeps coming', () => {
  const lines = new ComponentLogFilter(RULES);
  const line = warning('WARNING: Sentinel was not able to save the new configuration on disk!!!');
  const shown = [0, 100, 50_000, 100_000, 200_000].map((nowMs) => lines.filter('sentinel', line, nowMs));
  expect(shown).toEqual([line, null, null, null, line]);
});

test('failed handshakes are one warning, whatever their ports', () => {
  const lines = new ComponentLogFilter(RULES);
  const failures = [40_001, 40_002].map((port) =>
    warning(`Error accepting a client connection: timeout (addr=10.0.0.2:${port} laddr=10.0.0.1:16379)`),
  );
  expect(failures.map((line) => lines.filter('server', line, 0))).toEqual([failures[0], null]);
});

test.each([
  'Bad file format reading the append only file a.aof: make a backup of your AOF file, then use ./redis-check-aof',
  'This master cannot reach enough members of its durable group, and serves no data until they are back.',
])('the advice for a single server is logged only at the level verbose: %s', (text) => {
  expect(new ComponentLogFilter(RULES).filter('server', warning(text), 0)).toBeNull();
  expect(
    new ComponentLogFilter({ ...RULES, level: 'verbose' }).filter('server', warning(text), 0),
  ).not.toBeNull();
});

test('a wait is one notice and one warning, although its reason changes', () => {
  const world = new ServedWorld();
  const platform = world.virtualWorld.createProcess('a');
  const notes = new StatusConditionLog(
    platform.clock,
    createLogger({ platform, level: 'notice', file: '', role: 'P', format: 'redis' }),
  );
  for (let second = 0; second < 70; second++) {
    const reason = second % 4 < 2 ? 'No route to host' : 'No connection';
    notes.replace([waitingFor(parseMemberName('b'), { kind: 'absent', reason })]);
    world.advance(1000);
  }
  expect(platform.output).toEqual([
    expect.stringContaining('* Waiting for b'),
    expect.stringContaining('# For a minute now'),
  ]);
});

test('the log names the master that waits for a replica with all data', () => {
  const directives = ['repl-diskless-sync-delay 20', 'repl-diskless-sync-max-replicas 0'];
  const world = formed({ members: ['a', 'b'] }, new ServedWorld({}, 'notice'));
  for (const line of directives) call(world, 'a', 'CONFIG', 'SET', ...line.split(' '));
  world.loseDisk('b');
  world.start('b');
  world.advance(12_000);
  expect(logOf(world, 'a')).not.toContain('accept-loss');
  expect(logOf(world, 'a')).toContain('because too few replicas are in sync with a');
});

test('a member says that the masters are spread unevenly, until it has taken its shard back', () => {
  const members = [...'abcdefghi'];
  const world = new ServedWorld();
  for (const [index, host] of members.entries())
    world.start(host, { members, isCluster: true, zone: `zone-${index % 3}` });
  untilReady(world, members);
  const master = world.masters[0]!;
  world.kill(master);
  world.advance(5000);
  world.start(master);
  untilReady(world, members);
  world.advance(2000);
  expect(world.conditionsOf(master).join()).toContain('is about to start');
  world.advance(15_000);
  expect(world.masters).toContain(master);
  expect(world.conditionsOf(master)).toEqual([]);
});
