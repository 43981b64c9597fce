/** The work of whole members, with their servers and proxies, counted with few users and with many. */
import { expect, onTestFinished, test } from 'vitest';
import type { ConnectionEnd } from '../../../../src/base/platform/virtual/network/connection-end.js';
import { PASSWORD, type ServedWorld } from '../../../simulator/serve/served-world.js';
import { buildCounted } from '../../../support/counted-server.js';
import { connect, formed, THREE, untilReady } from '../../../support/served-calls.js';

const built = buildCounted<{ ServedWorld: typeof ServedWorld; ConnectionEnd: typeof ConnectionEnd }>(`
  export { ServedWorld } from './dist/simulator/serve/served-world.js';
  export { ConnectionEnd } from './dist/base/platform/virtual/network/connection-end.js';`);

const totals = { sentBytes: 0, writtenBytes: 0, jsonBytes: 0 };

/** Lets a listener see each call of a method until the end of the test. A mock would keep all arguments. */
function observe(owner: object, name: string, listener: (args: unknown[], result: unknown) => void): void {
  const original = Reflect.get(owner, name) as (...args: unknown[]) => unknown;
  Reflect.set(owner, name, function (this: unknown, ...args: unknown[]) {
    const result = original.apply(this, args);
    listener(args, result);
    return result;
  });
  onTestFinished(() => void Reflect.set(owner, name, original));
}

function costOf(action: () => void): Record<string, number> {
  Object.assign(totals, { sentBytes: 0, writtenBytes: 0, jsonBytes: 0 });
  built.work.units = 0;
  action();
  return { units: built.work.units, ...totals };
}

/** A quarter of the users comes from `--config`. */
function costsWith(userCount: number): Record<string, Record<string, number>> {
  const names = Array.from({ length: userCount }, (_, index) => `user${index}`);
  const options = { ...THREE, directives: names.splice(0, userCount / 4).map((name) => `user ${name} on`) };
  const world = formed(options, new built.ServedWorld());
  for (const host of THREE.members)
    observe(
      world.virtualWorld.host(host).disk,
      'write',
      (args) => (totals.writtenBytes += (args[3] as Buffer).length),
    );
  const ask = connect(world, 'b');
  ask('AUTH', PASSWORD);
  ask('MULTI');
  for (const name of names) ask('ACL', 'SETUSER', name, 'on', '>word');
  expect(ask('EXEC')).toHaveLength(names.length);
  const change = (): void => {
    const replies = ['x', 'y', 'z'].map((name) => [
      ask('ACL', 'SETUSER', name, 'on'),
      ask('ACL', 'DELUSER', name),
    ]);
    expect(replies.join()).toBe('OK,1,OK,1,OK,1');
  };
  // The rewrite of the file belongs to the cost of the large transaction.
  change();
  world.advance(2000);
  const changes = costOf(change);
  const idle = costOf(() => world.advance(4000));
  world.kill('c');
  change();
  // A start has to read all users.
  const { sentBytes, writtenBytes } = costOf(() => {
    world.start('c');
    untilReady(world, ['c']);
    world.advance(2000);
  });
  return { changes, idle, return: { sentBytes, writtenBytes } };
}

test('changes, idle time and the return of a member cost the same with 12 users and with 2000', () => {
  observe(built.ConnectionEnd.prototype, 'write', (args) => {
    const bytes = args[0] as Buffer;
    // A server that starts tells its member the lines of `--config`.
    if (!bytes.includes('"batch":null,"files":')) totals.sentBytes += bytes.length;
  });
  observe(JSON, 'stringify', (_, text) => (totals.jsonBytes += String(text).length));
  const [few, many] = [costsWith(12), costsWith(2000)];
  for (const [phase, costs] of Object.entries(few))
    for (const [name, cost] of Object.entries(costs))
      expect.soft(many[phase][name], `${name} of ${phase}`).toBeLessThanOrEqual(1.3 * cost);
});
