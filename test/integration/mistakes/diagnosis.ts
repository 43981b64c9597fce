/** Makes a mistake of the catalog with real processes, and compares each claim of `vedette status` with what these processes do. */
import { test } from 'vitest';
import { leadCauseOf } from '../../../src/operations/monitoring/status-headline.js';
import type { Status } from '../../../src/operations/monitoring/model/status.js';
import { addressOf, vedette } from '../../support/monitoring.js';
import { oracleEngine } from '../../support/oracles.js';
import { printed } from '../../support/printed-status.js';
import { flawsOfWording } from '../../support/status-wording.js';
import { MISTAKES, type Mistake } from './catalog.js';
import { Deployment } from './deployment.js';

const SETTLING = { timeout: 30_000, interval: 1000 };
/** The advice that any deployment on one host without persistence gets. */
const OF_TEST_SETUP = /^(All voters are on|A master has neither persistence|The number of voters is even)/;

export function testMistakes(product: 'redis8' | 'vedette'): void {
  // The tests mostly wait for the timers of sentinels.
  test.concurrent.for(Object.keys(MISTAKES))(
    `${product}: the status names the cause if %s`,
    { timeout: 120_000 },
    async (name, { expect, onTestFinished }) => {
      const deployment = new Deployment(product === 'vedette' ? product : oracleEngine(product));
      onTestFinished(() => deployment.close());
      const mistake = MISTAKES[name];
      await mistake.make(deployment);
      const flaws = async (): Promise<string[]> => {
        const status = JSON.parse((await vedette('status', '--json', ...deployment.flags)).output) as Status;
        const found = [...flawsOf(status, mistake, deployment), ...(await falseClaims(status, deployment))];
        return found.length === 0 ? [] : [...found, printed(status)];
      };
      await expect.poll(flaws, SETTLING).toEqual([]);
    },
  );
}

function* flawsOf(
  status: Status,
  { cause, culprits, ...mistake }: Mistake,
  deployment: Deployment,
): Iterable<string> {
  const health = (deployment.engine === 'vedette' ? null : mistake.healthOfRedis) ?? mistake.health;
  const [firstLine] = printed(status).split('\n');
  if (!cause.test(firstLine)) yield 'the first line does not name the cause';
  if (status.health !== health) yield `the health is not ${health}`;
  const lead = leadCauseOf(status);
  // Masters and replicas with the same mistake get a cause each.
  const further = status.causes.filter(({ title }) => !OF_TEST_SETUP.test(title) && !cause.test(title));
  for (const { title } of further) yield `a further problem: ${title}`;
  const guilty = culprits?.(deployment).map(({ address }) => addressOf(address));
  if (guilty !== undefined && lead?.members.some((member) => !guilty.includes(member)) !== false)
    yield 'it blames an instance that is configured correctly';
  if (deployment.engine !== 'vedette' && /vedette-(server|sentinel)/.test(JSON.stringify(status)))
    yield 'it advises another engine';
  yield* flawsOfWording(status);
}

async function falseClaims(status: Status, deployment: Deployment): Promise<string[]> {
  const text = printed(status).replace(/\s+/g, ' ');
  const running = deployment.members.filter(({ state }) => state === 'running');
  const found = running
    .map(({ address }) => addressOf(address))
    .filter((address) => new RegExp(`${address} (\\w+ down|(and \\S+ )?(is|are) down)`).test(text))
    .map((address) => `${address} is running`);
  const [master] = deployment.servers;
  if (master === undefined) return found;
  // This key is in the first shard of a cluster.
  const [write] = await Promise.allSettled([master.call('SET', '{06S}', '1')]);
  const isNamed = status.groups.some((group) => group.master === addressOf(master.address));
  if (write.status === 'fulfilled' && isNamed && /accepts no writes|No writes are possible/.test(text))
    found.push('the master accepts writes');
  if (write.status === 'rejected' && text.includes('is available')) found.push('the master refuses writes');
  const hasReplicas = String(await master.call('INFO', 'replication')).includes('state=online');
  if (hasReplicas && isNamed && status.mode === 'sentinel' && /has no replica|only one copy/.test(text))
    found.push('the master has replicas');
  return found;
}
