/** The list with which a member restarts after its operator has changed it. */
import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import type { ServeFlags } from '../../../../../src/apps/vedette/serve/serve-flags.js';
import { findStartList } from '../../../../../src/apps/vedette/serve/start-list.js';
import type { Logger } from '../../../../../src/base/log/logger.js';
import { DIRECTORY, MEMBERS_PATH } from '../../../../simulator/serve/served-world.js';
import { formed, LIMIT_MS } from '../../../../support/served-calls.js';

describe('a member with shards that has run with a, b and c', () => {
  const members = [...'abc'];

  async function restart(text: string, flags: Partial<ServeFlags>, state = {}) {
    const world = formed({ members, shardCount: 1 });
    world.until(() => world.machine('a').member!.report.agreedNames !== undefined, LIMIT_MS);
    world.kill('a');
    const process = world.virtualWorld.createProcess('a');
    const statePath = `${DIRECTORY}/member/member.json`;
    const saved = JSON.parse(process.disk.readFileSync(statePath).toString());
    process.host.disk.put(statePath, JSON.stringify({ ...saved, ...state }));
    process.host.disk.put(MEMBERS_PATH, text);
    const given = { self: 'a', port: 6379, dir: DIRECTORY, shards: 1, membersFile: MEMBERS_PATH, ...flags };
    const log = { warning: () => undefined } as unknown as Logger;
    const result = findStartList(process, given as ServeFlags, log).then(
      ({ list }) => list.names.map((name) => name[0]).join(''),
      (error: Error) => error.message,
    );
    for (let step = 0; step < 30; step++) await setImmediate(world.advance(100));
    return result;
  }

  test.each<[string, string, Partial<ServeFlags>, string]>([
    ['takes a new list that has it', 'a,b,d', {}, 'abd'],
    ['keeps its list if the file lacks it', 'b,c,d', {}, 'abc'],
    ['keeps its list if --members lacks it', '', { membersFile: undefined, members: 'b,c,d' }, 'abc'],
    ['keeps its list if the file is invalid', 'a,b', {}, 'abc'],
    ['refuses an invalid --members', '', { membersFile: undefined, members: 'a,b' }, 'needs 3 members'],
    ['refuses a missing file', 'a,b,c', { membersFile: '/missing' }, '/missing: No such file'],
    ['refuses a name that neither list has', 'b,c,d', { self: 'x' }, 'of members, b:6379,c:6379,d:6379'],
    ['refuses the name of another former member', 'c,d,e', { self: 'b' }, 'is not in the list'],
  ])('%s', async (_title, text, flags, expected) => {
    expect(await restart(text, flags)).toContain(expected);
  });

  test('does not start with its former list after it has left', async () => {
    expect(await restart('b,c,d', {}, { hasLeft: true })).toContain('is not in the list');
  });
});
