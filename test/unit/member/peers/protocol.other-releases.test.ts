import { describe, expect, test } from 'vitest';
import { PROTOCOL_VERSION } from '../../../../src/failover/protocol-version.js';
import { Member } from '../../../../src/member/member.js';
import { addressOf } from '../../../../src/member/model/member-list.js';
import type { Report } from '../../../../src/member/model/status-report.js';
import type { ServedWorld } from '../../../simulator/serve/served-world.js';
import { statusAt } from '../../../simulation/verdict/served-experiment.js';
import { connect, formed } from '../../../support/served-calls.js';

const STEP = 'Upgrade the whole group one release at a time, or stop all';

/** The error code that `a` gives to a request from `c` without credentials. */
function refusalOf(world: ServedWorld, fields: object): unknown {
  const { name, runId } = world.machine('c').member!.report;
  const sender = { name, stamp: `${runId} 1` };
  const request = { groupToken: null, passwordTokens: [], wantsSecret: true, sender, order: null, ...fields };
  return connect(world, 'a', addressOf(name, 'peers').port)('MEMBER', JSON.stringify(request));
}

function changeReport(world: ServedWorld, fields: Partial<Report>): void {
  const member = world.machine('c').member!;
  Object.defineProperty(member, 'report', {
    get: () => ({ ...Reflect.get(Member.prototype, 'report', member), ...fields }),
  });
  world.advance(5000);
}

test('the requests of the previous and the next release get as far as the password', () => {
  const world = formed();
  const accepted = [{ protocol: PROTOCOL_VERSION - 1 }, { protocol: PROTOCOL_VERSION + 1 }];
  const refused = [
    {},
    { sender: null },
    { protocol: PROTOCOL_VERSION - 2 },
    { protocol: PROTOCOL_VERSION + 2 },
    { protocol: PROTOCOL_VERSION + 2, sender: null, subscribes: 'routing' },
  ];
  expect(accepted.map((fields) => refusalOf(world, fields))).toEqual(Array(2).fill('WRONGPASS'));
  expect(refused.map((fields) => refusalOf(world, fields))).toEqual(Array(5).fill('OLDRELEASE'));
});

describe.each([
  ['0.6 or earlier', { protocol: undefined }],
  [`0.${PROTOCOL_VERSION + 2}`, { protocol: PROTOCOL_VERSION + 2 }],
])('a member of %s', (release, fields) => {
  test('is named by the members and by `status`, with the upgrade step', async () => {
    const world = formed();
    changeReport(world, fields);
    expect(world.conditionsOf('a').join()).toMatch(
      new RegExp(`c:6379 is refused: it runs Vedette ${release},.*${STEP}`),
    );
    expect(JSON.stringify((await statusAt(world, 'a')).causes)).toContain(STEP);
  });
});
