/** Shared look-ups for each name, and the last address meanwhile. */
import { expect, test } from 'vitest';
import {
  FRESH_RESULT_WAIT_MS,
  DnsCache,
  CACHE_TTL_MS,
  type AddressesCallback,
} from '../../../../src/base/platform/dns-cache.js';
import { VirtualWorld } from '../../../../src/base/platform/virtual/index.js';
import { connect, listen } from './virtual-fixture.js';

function fixture() {
  const world = new VirtualWorld();
  const lookUps: AddressesCallback[] = [];
  const answers: string[] = [];
  const { timers, clock } = world.createProcess('asker');
  const names = new DnsCache((_name, callback) => lookUps.push(callback), timers, clock);
  const ask = () =>
    names.resolveOne('db', (error, address, isLastKnown) =>
      answers.push(error?.message ?? `${address}${isLastKnown ? ' (last)' : ''}`),
    );
  return { world, lookUps, answers, ask, names };
}

test('callers share a look-up, and one that has cancelled gets no answer', () => {
  const { lookUps, answers, ask } = fixture();
  ask();
  ask().cancel();
  ask();
  expect(lookUps).toHaveLength(1);
  lookUps[0](null, ['10.0.0.1', '10.0.0.2']);
  expect(answers).toEqual(['10.0.0.1', '10.0.0.1']);
});

test('a look-up that hangs is repeated at growing intervals, and the first answer counts', () => {
  const { world, lookUps, answers, ask } = fixture();
  const counts = [0, 1999, 1, 3999, 1].map((ms) => {
    world.advance(ms);
    ask();
    return lookUps.length;
  });
  expect(counts).toEqual([1, 1, 2, 2, 3]);
  lookUps[2](null, ['10.0.0.2']);
  lookUps[0](new Error('late'), []);
  expect(answers).toEqual(Array(5).fill('10.0.0.2'));
});

test('an answer is used again for a moment, without a look-up', () => {
  const { world, lookUps, answers, ask } = fixture();
  ask();
  lookUps.pop()?.(null, ['10.0.0.1']);
  world.advance(CACHE_TTL_MS - 1);
  ask();
  world.advance(1);
  expect([answers, lookUps.length]).toEqual([['10.0.0.1', '10.0.0.1'], 0]);
  ask();
  expect(lookUps).toHaveLength(1);
});

test('a failure is passed on only for a name that has never resolved', () => {
  const { world, lookUps, answers, ask } = fixture();
  for (const addresses of [[], ['10.0.0.1'], []]) {
    world.advance(CACHE_TTL_MS);
    ask();
    lookUps.pop()?.(addresses.length === 0 ? new Error('no answer') : null, addresses);
  }
  expect(answers).toEqual(['no answer', '10.0.0.1', '10.0.0.1 (last)']);
});

test('only the first caller waits for a late answer, and a later one gets it', () => {
  const { world, lookUps, answers, ask } = fixture();
  ask();
  lookUps.pop()?.(null, ['10.0.0.1']);
  world.advance(CACHE_TTL_MS);
  ask();
  world.advance(FRESH_RESULT_WAIT_MS - 1);
  expect(answers).toHaveLength(1);
  world.advance(1);
  ask();
  world.advance(1);
  expect(answers.slice(1)).toEqual(['10.0.0.1 (last)', '10.0.0.1 (last)']);
  expect(lookUps).toHaveLength(1);
  lookUps.pop()?.(null, ['10.0.0.2']);
  world.advance(CACHE_TTL_MS);
  ask();
  lookUps.pop()?.(new Error('no answer'), []);
  expect(answers.slice(3)).toEqual(['10.0.0.2 (last)']);
});

test('a connection attempt to the last address ends when the name turns out to have moved', () => {
  const world = new VirtualWorld();
  const client = world.createProcess('client');
  listen(world.createProcess('db'), { host: '0.0.0.0', port: 1 });
  connect(client, { host: 'db', port: 1 });
  world.advance(10 + CACHE_TTL_MS);
  world.network.partition('db');
  world.network.names.set('db', '10.9.9.9');
  world.network.names.addFault({ names: null, delayMs: 1000, fails: false });
  const attempt = connect(client, { host: 'db', port: 1 });
  world.advance(1010);
  expect(attempt.closeError?.message).toBe('db has another address now');
});

test('the address book stands in for a name that has never resolved, and for an older answer', () => {
  const { world, lookUps, answers, ask, names } = fixture();
  let saved = ['10.0.0.1'];
  names.book = { lastAddresses: () => saved, localHostFor: () => null };
  ask();
  lookUps.pop()?.(new Error('no such name'), []);
  ask();
  lookUps.pop()?.(null, ['10.0.0.2']);
  saved = ['10.0.0.3'];
  world.advance(CACHE_TTL_MS);
  ask();
  world.advance(FRESH_RESULT_WAIT_MS);
  expect(answers).toEqual(['10.0.0.1 (last)', '10.0.0.2', '10.0.0.3 (last)']);
});

test('a link-local address is not the first one of a name', () => {
  const { lookUps, answers, ask } = fixture();
  ask();
  lookUps[0](null, ['fe80::1', '10.0.0.1']);
  expect(answers).toEqual(['10.0.0.1']);
});

test('a late answer counts until the address book has a later entry', () => {
  const { world, lookUps, answers, ask, names } = fixture();
  let entry = '10.0.0.1';
  names.book = { lastAddresses: () => [entry], localHostFor: () => null };
  const askInVain = () => {
    world.advance(CACHE_TTL_MS);
    ask();
    world.advance(FRESH_RESULT_WAIT_MS);
  };
  askInVain();
  lookUps[0](null, ['10.0.0.2']);
  askInVain();
  entry = '10.0.0.3';
  askInVain();
  expect(answers).toEqual(['10.0.0.1 (last)', '10.0.0.2 (last)', '10.0.0.3 (last)']);
});
