/** The rules by which members compare each other as masters. */
import { expect, test } from 'vitest';
import {
  decideSwitchover,
  electionPenaltyOf,
  isWorthReporting,
  weaknessesOf,
  type ServerFitness,
} from '../../../../src/member/decisions/master-fitness.js';
import type { MemberName } from '../../../../src/member/model/member-list.js';

type Traits = Partial<ServerFitness['delaysMs'] & ServerFitness>;

function copy(
  name: string,
  { cpu = 0, disk = 0, distance = 0, link = 0, clock = 0, ...rest }: Traits = {},
): ServerFitness {
  return {
    name: name as MemberName,
    delaysMs: { cpu, disk, distance, link, clock },
    priority: 100,
    isInPreferredZone: false,
    links: [],
    ...rest,
  };
}

test.each<[string, Traits, Traits, Traits, string?]>([
  ['a distant master hands over to the nearest replica', { distance: 60 }, { distance: 10 }, {}, 'c'],
  ['a master that is a little further away stays', { distance: 10 }, {}, {}],
  ['a master stays if all are far apart', { distance: 90 }, { distance: 40 }, { distance: 40 }],
  ['a master stays if all are starved', { cpu: 400 }, { cpu: 30 }, { cpu: 25 }],
  ['a master stays if the others are almost starved', { cpu: 25 }, { cpu: 15 }, { cpu: 10 }],
  ['one weakness is not traded for another', { cpu: 50 }, { disk: 900 }, { distance: 60 }],
  ['a common weakness is no obstacle', { cpu: 50, disk: 900 }, { disk: 900 }, { disk: 900 }, 'b'],
  ['a replica with a worse priority does not take over', { disk: 900 }, { priority: 0 }, { priority: 101 }],
  ['the better priority comes before the shorter delay', { disk: 900 }, {}, { priority: 1, cpu: 10 }, 'c'],
  ['the master stays in the preferred zone', { disk: 900, isInPreferredZone: true }, {}, {}],
  ['a weakness that has followed the role ends the hand-overs', { cpu: 50 }, { yieldedFor: 'cpu' }, {}],
  ['a second weak machine hands over too', { cpu: 50 }, { cpu: 50, yieldedFor: 'cpu' }, {}, 'c'],
  ['a former master does not get the role back', { disk: 900 }, { yieldedFor: 'cpu' }, {}, 'c'],
])('%s', (_title, a, b, c, successor = undefined) => {
  expect(decideSwitchover(copy('a', a), [copy('b', b), copy('c', c)], [], () => true)?.successor).toBe(
    successor,
  );
});

test('an operator accepts only the weaknesses that the master had', () => {
  const decide = (traits: Traits) =>
    decideSwitchover(copy('a', traits), [copy('b')], ['distance'], () => true);
  expect(decide({ distance: 60 })).toBeNull();
  expect(decide({ distance: 60, disk: 900 })).toEqual({ successor: 'b', weakness: 'disk' });
});

test('a starved member is not called distant', () => {
  expect(weaknessesOf(copy('a', { cpu: 50, distance: 50 }), [copy('b')])).toEqual(['cpu']);
});

test('a worse priority ends the note about a distant replica', () => {
  const isNoted = (priority: number) =>
    isWorthReporting('distance', copy('a', { priority }), [copy('b')], false);
  expect([100, 200, 0].map(isNoted)).toEqual([true, false, false]);
});

test('the handicap grows with the delay, up to the limit of the directive', () => {
  expect([0, 5, 60, 1e9].map((distance) => electionPenaltyOf(copy('a', { distance })))).toEqual([
    0, 1, 4, 15,
  ]);
});
