import { describe, expect, test } from 'vitest';
import { PROTOCOL_VERSION } from '../../../../src/failover/protocol-version.js';
import { Member } from '../../../../src/member/member.js';
import { addressOf } from '../../../../src/member/model/member-list.js';
import type { Report } from '../../../../src/member/model/status-report.js';
import { passwordLogin } from '../../../../src/member/model/internal-users.js';
import { parseResponse, commandOf } from '../../../../src/member/peers/protocol.js';
import { PASSWORD, type ServedWorld } from '../../../simulator/serve/served-world.js';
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
  const accepted = [{ subscribes: 'report' }, { protocol: PROTOCOL_VERSION + 1 }, { sender: null }];
  const refused = [
    {},
    { protocol: PROTOCOL_VERSION - 2 },
    { protocol: PROTOCOL_VERSION + 2 },
    { protocol: PROTOCOL_VERSION + 2, sender: null, subscribes: 'routing' },
  ];
  expect(accepted.map((fields) => refusalOf(world, fields))).toEqual(Array(3).fill('WRONGPASS'));
  expect(refused.map((fields) => refusalOf(world, fields))).toEqual(Array(4).fill('OLDRELEASE'));
});

describe.each([
  ['0.5 or earlier', { protocol: undefined, memory: undefined }],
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

  test('gets no answer once its report has shown the release', () => {
    const world = formed();
    changeReport(world, fields);
    expect(refusalOf(world, { subscribes: 'report' })).toBe('OLDRELEASE');
  });
});

test('a tool without a version gets the format of 0.6.0, which this release reads as version 6', () => {
  const world = formed();
  const { hash } = world.virtualWorld.createProcess('tool');
  const login = passwordLogin(hash, [PASSWORD]);
  const request = { groupToken: null, wantsSecret: false, sender: null, order: null, ...login };
  const [before, now] = [['MEMBER', JSON.stringify(request)], commandOf(request)].map((command) =>
    connect(world, 'a', 9379)(...command),
  );
  expect(JSON.parse(String(before))).toMatchObject({
    streams: true,
    report: { hasObserverUser: true, notes: [], server: { counts: true } },
  });
  expect(String(now)).not.toMatch(/hasObserverUser|"counts"|"streams"/);
  expect([before, now].map((reply) => parseResponse(reply))).toMatchObject(
    [6, PROTOCOL_VERSION].map((protocol) => ({
      report: { protocol, servers: [{ view: { isInSync: true } }] },
    })),
  );
});
