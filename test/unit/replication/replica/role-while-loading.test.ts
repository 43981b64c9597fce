import { expect, it } from 'vitest';
import { Group } from '../../../support/simulated-group.js';

it('a replica that loads its files does not call itself a master', () => {
  const group = new Group(['a', 'b'], [], false);
  for (let i = 0; i < 300; i++) group.call('a', 'SET', `key ${i}`, i);
  group.advance(100);
  group.call('b', 'SAVE');
  group.kill('b');
  group.member('b').appendConfiguration(['key-load-delay 10000']);
  group.restart('b');
  group.advance(500);
  expect(String(group.call('b', 'INFO', 'persistence'))).toContain('\nloading:1');
  const host = group.address('a');
  expect(group.info('b')).toMatchObject({
    role: 'slave',
    master_host: host,
    master_link_status: 'down',
    slave_priority: '0',
  });
  expect(group.call('b', 'ROLE')).toEqual(['slave', host, 6379, 'connect', -1]);
  group.advance(5000);
  expect(group.info('b')).toMatchObject({ master_link_status: 'up', slave_priority: '100' });
});
