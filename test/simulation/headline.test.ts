/** The headline names the cause whose removal ends the outage: following only its advice improves the verdict. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { SEED } from '../support/fixed-seeds.js';
import { drawGroupCase, groupSite, type GroupCase } from './advice/group-site.js';
import { instanceSite, siteOf } from './advice/instance-site.js';
import { wrongHeadline, type Site } from './advice/operator.js';
import { Bench, type Layout } from './verdict/bench.js';
import { drawCase } from './verdict/experiment.js';

// A case takes seconds of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 300_000 });

/** Longer than the time within which failures count as one event. */
const INTERVAL_MS = 70_000;
const LAYOUT = { isFast: false, replicas: 2, voters: 3, login: 'none', hosts: null } as const;
const SENTINELS = 'sentinel-1 sentinel-2 sentinel-3';

/** @param stops the instances to stop, in several steps */
async function watchedSite(
  layout: Pick<Layout, 'mode' | 'isDurable'>,
  stops: readonly string[],
): Promise<Site> {
  const bench = new Bench({ ...LAYOUT, ...layout }, 1);
  bench.start(() => []);
  const survey = bench.survey();
  onTestFinished(() => survey.close());
  await bench.statusOf(survey);
  for (const names of stops) {
    for (const name of names.split(' ')) bench.world.kill(name);
    await bench.statusOf(survey);
    bench.world.advance(names === stops.at(-1) ? 5000 : INTERVAL_MS);
  }
  return siteOf(bench, () => bench.statusOf(survey));
}

test('stopped sentinels are the cause, and not a replica that stopped before them', async () => {
  const site = await watchedSite({ mode: 'sentinel', isDurable: false }, ['server-2', SENTINELS]);
  const { causes } = await site.status();
  expect(causes.slice(0, 2).map(({ severity, members }) => [severity, members.length])).toEqual([
    ['down', 3],
    ['advice', 1],
  ]);
});

test.each<[Layout['mode'], boolean, string[]]>([
  ['sentinel', false, ['server-2', SENTINELS]],
  ['sentinel', true, ['server-2', SENTINELS]],
  ['sentinel', false, [SENTINELS, 'server-2']],
  ['sentinel', false, ['sentinel-1', 'server-2 server-3']],
  ['sentinel', false, ['server-2', 'sentinel-1 sentinel-2']],
  ['sentinel', false, ['server-2', 'sentinel-1 sentinel-2', 'server-1']],
  ['sentinel', false, ['sentinel-1', 'server-2 server-3', 'server-1']],
  ['sentinel', true, ['sentinel-1', 'server-2', 'server-3']],
  ['sentinel', true, ['sentinel-1', 'server-2', 'server-1']],
  ['sentinel', true, [SENTINELS, 'server-1']],
  ['cluster', false, ['server-2', 'master-1']],
  ['cluster', false, ['server-2', 'server-3', 'server-1']],
  ['cluster', true, ['server-2', 'master-1 master-2']],
])('%s, durable %s, after the stops %j', async (mode, isDurable, stops) => {
  expect(await wrongHeadline(() => watchedSite({ mode, isDurable }, stops))).toBeNull();
});

test.each<[GroupCase['shape'], string, number[]]>([
  ['witness', 'ba', [1]],
  ['witness', 'ab', [1]],
  ['three', 'ca', [1]],
  ['five', 'bacd', [1]],
  ['five', 'bcda', [3]],
  ['spread shards', 'bac', [1]],
])('members in the shape %s, after the stops %s with pauses at %j', async (shape, hosts, pauses) => {
  const faults = [...hosts].map((host) => ['kill', host] as const);
  expect(await wrongHeadline(() => groupSite({ seed: 1, shape, faults, pauses }))).toBeNull();
});

const seeds = (count: number): number[] => Array.from({ length: count }, (_, index) => SEED + index);

test.each(seeds(40))('sentinels and clusters with the random mistakes of seed %i', async (seed) => {
  expect(await wrongHeadline(() => instanceSite(drawCase(seed)))).toBeNull();
});

test.each(seeds(12))('members with the random faults of seed %i', async (seed) => {
  expect(await wrongHeadline(() => groupSite(drawGroupCase(seed)))).toBeNull();
});
