/** The configuration file of a durable group's member is written beside its clients. */
import { expect, it } from 'vitest';
import { Group } from '../../../support/simulated-group.js';

/** A group in which the configuration file of one member does not reach the disk until `release` is called. */
function withSlowFile(name: string) {
  const group = new Group(['a', 'b', 'c'], []);
  group.untilSafe('a');
  const member = group.member(name);
  const release = group.virtualWorld.host(name).disk.faults.hang(member.configPath);
  return { group, release, member, text: () => member.durableText(member.configPath) };
}

it('a successor acknowledges writes before its role is saved, and ends only afterwards', () => {
  const { group, release, member, text } = withSlowFile('b');
  group.call('a', 'FAILOVER', 'TO', group.address('b'), 6379);
  group.untilWrites('b', 200);
  group.send('b', ['SHUTDOWN', 'NOW'], () => undefined);
  group.advance(500);
  expect(member.dataService).not.toBeNull();
  expect(text()).toContain('replicaof');
  release();
  group.until(() => member.dataService === null);
  expect(text()).not.toContain('replicaof');
});

it('CONFIG REWRITE makes only its client wait, also when a transaction asks for a second one', () => {
  const { group, release, text } = withSlowFile('a');
  const replies: unknown[] = [];
  const send = (...commands: string[]) => {
    const client = group.client('a', replies);
    for (const command of commands) client.send(command.split(' '), (reply) => replies.push(reply));
    group.advance(50);
  };
  send('CONFIG SET maxclients 77', 'CONFIG REWRITE');
  send('MULTI', 'CONFIG SET maxclients 88', 'CONFIG REWRITE', 'EXEC');
  group.untilWrites('a', 50);
  expect(replies).toEqual(['OK']);
  release();
  group.until(() => replies.length === 6);
  expect(replies).toEqual(['OK', 'OK', 'OK', 'QUEUED', 'QUEUED', ['OK', 'OK']]);
  expect(text()).toContain('maxclients 88');
});
