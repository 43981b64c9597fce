/** `vedette status` of this checkout and of the last release, at each step of an upgrade. The time is virtual. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { assess } from '../../src/operations/monitoring/model/assess-topology.js';
import type { Status } from '../../src/operations/monitoring/model/status.js';
import { TopologySurvey } from '../../src/operations/monitoring/reading/topology-survey.js';
import { PASSWORD } from '../simulator/serve/served-world.js';
import { targetOfMembers } from '../../src/operations/monitoring/reading/member-probe-target.js';
import { settled } from '../simulation/verdict/served-experiment.js';
import { builtRelease } from '../support/builds.ts';
import { THREE } from '../support/served-calls.js';
import { MixedGroup } from './mixed-group.js';

const CURRENT = {
  assess,
  TopologySurvey,
  targetOfMembers,
};
const RELEASED = {} as typeof CURRENT;
for (const path of [
  'operations/monitoring/model/assess-topology.js',
  'operations/monitoring/reading/topology-survey.js',
  'operations/monitoring/reading/member-probe-target.js',
])
  Object.assign(RELEASED, await import(pathToFileURL(join(await builtRelease(), 'dist', path)).href));

async function statusesOf(group: MixedGroup): Promise<Status[]> {
  const world = group.current;
  const running = group.hosts.filter((host) => group.worldOf(host).isRunning(host));
  const reports = running.map((host) => group.worldOf(host).machine(host).member!.report);
  const statuses: Status[] = [];
  for (const tool of [CURRENT, RELEASED]) {
    const target = tool.targetOfMembers(reports[0].list, { password: PASSWORD }, () => reports);
    const survey = new tool.TopologySurvey(world.virtualWorld.createProcess(`status-${world.nowMs}`), target);
    statuses.push(tool.assess(await settled(world, survey.readAll()), ['vedette-cli']));
    survey.close();
  }
  return statuses;
}

test.each([THREE, { members: ['a', 'b'], witnesses: ['c'] }])(
  'both call %j healthy at each step',
  async (options) => {
    const group = new MixedGroup(options);
    for (const host of [null, ...group.hosts]) {
      if (host !== null) group.restart(host);
      group.current.advance(3000);
      expect(
        (await statusesOf(group)).map(({ causes }) => causes),
        `after ${host}`,
      ).toEqual([[], []]);
    }
  },
);

test.each(['a', 'b', 'abc'])(
  'with %s upgraded, both name the copy that is left after two lost disks',
  async (hosts) => {
    const group = new MixedGroup(THREE);
    for (const host of hosts) group.restart(host);
    for (const host of 'bc') {
      group.worldOf(host).loseDisk(host);
      group.start(host, group.worldOf(host));
    }
    group.current.advance(10_000);
    for (const { causes } of await statusesOf(group))
      expect(causes[0]).toMatchObject({ severity: 'down', commands: ['vedette group accept-loss a'] });
  },
);
