import { expect, test } from 'vitest';
import {
  blockingLines,
  type FailureEvidence,
} from '../../../../../src/apps/topologies/imported/config-line-diagnosis.js';

const linesOf = (file: string, text: string) =>
  text.split('; ').map((line, index) => ({ args: line.split(' '), location: `${file} ${index + 1}` }));
const denied = (username: string, reason: string, object = 'AUTH') =>
  ({ denials: [{ role: 'server', username, reason, object }] }) as const;

test.each<[string, string, Partial<FailureEvidence>, string[]]>([
  ['requirepass a; masterauth b', 'sentinel auth-pass m a', denied('default', 'auth'), ['server 2']],
  ['requirepass a; masterauth a', 'sentinel auth-pass m b', denied('default', 'auth'), ['sentinel 1']],
  ['user copy on >a +ping; masteruser copy', '', denied('copy', 'command', 'psync'), ['server 1']],
  ['user app on >a +ping', '', denied('app', 'command', 'get'), []],
  ['user a on; user b +wrong', '', { message: "server-1 exited:\n>>> 'user b +wrong'" }, ['server 2']],
  ['maxclients 2', '', { message: 'ERR max number of clients reached' }, ['server 1']],
  ['rename-command PUBLISH x', '', {}, ['server 1']],
  ['save 1 1; rename-command CONFIG x', '', { symptom: 'failover' }, ['server 2']],
  ['rename-command CONFIG x', 'sentinel rename-command m CONFIG x', { symptom: 'failover' }, []],
  ['rename-command CONFIG x', '', { symptom: 'failover', sentinels: null }, []],
  ['cluster-slave-no-failover YES', '', { symptom: 'failover', sentinels: null }, ['server 1']],
  ['', 'sentinel monitor m host 6379 3', { symptom: 'failover', sentinels: 2 }, ['sentinel 1']],
  ['min-replicas-to-write 2', '', { symptom: 'writes', message: 'NOREPLICAS' }, ['server 1']],
  ['min-replicas-to-write 2', '', { symptom: 'writes', message: 'READONLY' }, []],
])('among `%s` and `%s`, the signs %j name %j', (server, sentinel, signs, places) => {
  const sources = { server: linesOf('server', server), sentinel: linesOf('sentinel', sentinel) };
  const found = blockingLines(sources, {
    symptom: 'start',
    message: '',
    denials: [],
    sentinels: 3,
    ...signs,
  });
  expect(found.map((sentence) => sentence.split(':')[0])).toEqual(places);
});
