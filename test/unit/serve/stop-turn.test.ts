import { expect, test } from 'vitest';
import { decideStopTurn } from '../../../src/serve/decisions/stop-turn.js';
import type { Report } from '../../../src/serve/model/report.js';
import { patientStop } from '../../../src/tool/serve/patient-stop.js';
import { formed } from '../../support/served-calls.js';

/**
 * Decides for the member `*` of a group with a letter for each member: `r` ready, `u` unready, `a` ready but apart from the master, `l` leaving, `-` silent, and `n`
 * ready with a list of the first three. The result is the awaited member, or the delay of the stop.
 */
function turnIn(letters: string, own: object = {}): string | number {
  const names = letters.split('').map((_, index) => `m${index}`);
  const reports = letters.split('').map((letter, index) => ({
    name: names[index],
    list: { names: letter === 'n' ? names.slice(0, 3) : names, witnesses: [], isCluster: false },
    phase: 'running',
    isReady: letter !== 'u',
    server: { counts: letter !== 'a' },
    isLeaving: 'l*'.includes(letter),
  })) as unknown as Report[];
  const others = reports.filter((_, index) => !'*-'.includes(letters[index]));
  const turn = decideStopTurn({ ...reports[letters.indexOf('*')], ...own }, others);
  return turn.kind === 'stop' ? turn.afterMs : /m\d+/.exec(turn.reason)![0];
}

test.each([
  ['a whole group spares a member', 'rr*', 1000],
  ['a member waits for an earlier one that is down', '-r*', 'm0'],
  ['a member waits for a later one that the majority needs', '*ru', 'm2'],
  ['a member waits for one that has just lost the master', 'r*a', 'm2'],
  ['five spare a member while a later one is down', 'rr*r-', 10_000],
  ['five do not spare a third member', 'rr*--', 'm3'],
  ['of two that leave, the earlier one goes', 'r*l', 1000],
  ['of two that leave, the later one waits', 'rl*', 'm1'],
  ['members that all leave do not wait', '-l*', 0],
  ['a member that is alone stops', '--*', 15_000],
  ['two members cannot spare one, so waiting is useless', '*r', 0],
  ['a removed member waits for the restart of a kept one', 'r-n*l', 'm1'],
  ['a removed member stays between two restarts', 'rrn*l', 60_000],
])('%s', (_, letters, turn) => {
  expect(turnIn(letters)).toBe(turn);
});

test('a member that is unready or has retired waits for nobody', () => {
  expect(turnIn('-r*', { isReady: false })).toBe(15_000);
  expect(turnIn('-r*', { isReady: false, phase: 'retired' })).toBe(0);
});

test('a member of a cluster waits only for its shard', () => {
  const shards = [{ members: ['m0', 'm1', 'm2'] }, { members: ['m3', 'm4', 'm5'] }];
  const own = {
    list: { names: shards.flatMap(({ members }) => members), isCluster: true },
    group: { layout: { shards } },
  };
  expect([turnIn('-rrrr*', own), turnIn('rrr-r*', own)]).toEqual([1000, 'm3']);
});

test('masters of a cluster hand over one after the other', () => {
  const shards = [0, 3].map((first) => ({ members: [0, 1, 2].map((index) => `m${first + index}`) }));
  const list = { names: shards.flatMap(({ members }) => members), isCluster: true };
  /** The masters m0 and m3 are asked to stop. */
  const turnsWith = (changes: Record<string, object>): string[] => {
    const reports = list.names.map((name, index) => ({
      name,
      list,
      group: { layout: { shards } },
      phase: 'running',
      isReady: true,
      isLeaving: index % 3 === 0,
      server: { counts: true, node: { slots: index % 3 === 0 ? 8192 : 0 } },
      ...changes[name],
    })) as unknown as Report[];
    return [reports[0], reports[3]].map(
      (own) =>
        decideStopTurn(
          own,
          reports.filter((each) => each !== own),
        ).kind,
    );
  };
  expect(turnsWith({})).toEqual(['stop', 'wait']);
  expect(turnsWith({ m3: { phase: 'stopping' } })).toEqual(['wait', 'stop']);
  // A master that waits for its own shard holds no other one up.
  expect(turnsWith({ m1: { isReady: false } })).toEqual(['wait', 'stop']);
  expect(turnsWith({ m0: { phase: 'stopping', server: { node: { slots: 0 } } } })).toEqual(['stop', 'stop']);
});

test('a member does not rely on the last report of one that has just gone silent', () => {
  const world = formed();
  world.advance(2000);
  const { process, member } = world.machine('b');
  const log = { notice: () => undefined, warning: () => undefined };
  let hasStopped = false;
  const heal = world.virtualWorld.network.partition(['c']);
  patientStop(process, member!, log as never, 3_600_000, () => (hasStopped = true))();
  expect(world.holdsWithin(() => hasStopped, 10_000)).toBe(false);
  heal();
  world.until(() => hasStopped, 20_000);
});
