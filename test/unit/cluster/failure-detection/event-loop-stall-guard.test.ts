/** A master whose event loop stood still acknowledges no write to a slot that it may have lost. */
import { beforeEach, describe, expect, it } from 'vitest';
import { CommandLink } from '../../../../src/client/command-link.js';
import { ReplyError, type Reply } from '../../../../src/client/reply.js';
import { ClusterWorld, PORT } from '../../../support/cluster-world.js';

const TIMEOUT_MS = 1000;
/** In a slot of the first master. */
const KEY = '{b}key';

let cluster: ClusterWorld;
let link: CommandLink;
let hasClosed: boolean;

beforeEach(() => {
  cluster = ClusterWorld.of(3, 1, [`cluster-node-timeout ${TIMEOUT_MS}`, 'enable-debug-command yes']);
  hasClosed = false;
  link = new CommandLink(
    cluster.virtualWorld.createProcess('client').network,
    { host: cluster.address('m1'), port: PORT },
    {},
    { onConnect: () => undefined, onClose: () => (hasClosed = true) },
  );
  expect(answersTo('SET', KEY, 'old')).toEqual(['OK']);
});

/** Sends a command and returns its reply. */
function answersTo(...args: string[]): Reply[] {
  const answers: Reply[] = [];
  link.send(args, (reply) => answers.push(reply));
  cluster.until(() => answers.length > 0);
  return answers;
}

function isReplaced(): boolean {
  return cluster.claimants(0).includes('r1-1');
}

describe('a write that waits in the socket of a stopped process', () => {
  it('is refused if a replica has replaced the master before the process resumes', () => {
    const answers: Reply[] = [];
    cluster.processOf('m1').pause();
    link.send(['SET', KEY, 'new'], (reply) => answers.push(reply));
    cluster.until(isReplaced);
    cluster.processOf('m1').resume();
    cluster.untilReady();
    expect(String(answers[0])).toContain('CLUSTERDOWN');
    expect(cluster.call('r1-1', 'GET', KEY)).toBe('old');
  });

  it('is served after a short standstill', () => {
    const answers: Reply[] = [];
    cluster.processOf('m1').pause();
    link.send(['SET', KEY, 'new'], (reply) => answers.push(reply));
    cluster.advance(TIMEOUT_MS / 2);
    cluster.processOf('m1').resume();
    cluster.advance(10);
    expect(answers).toEqual(['OK']);
  });
});

describe('a master that stands still while a client writes', () => {
  // Around the time at which the other nodes mark it as failed, and at which its replica starts the election.
  it.each([900, 1000, 1100, 1200, 1400, 1600, 1800, 2000, 2400])(
    'for %i ms acknowledges no write that is lost',
    (standstillMs) => {
      const acknowledged: string[] = [];
      const write = (key: string): void =>
        link.send(['SET', key, 'x'], (reply) => reply === 'OK' && acknowledged.push(key));
      cluster.processOf('m1').pause();
      write(`${KEY}:early`);
      cluster.advance(standstillMs);
      cluster.processOf('m1').resume();
      for (let i = 0; i < 200; i++) {
        write(`${KEY}:${i}`);
        cluster.advance(20);
      }
      cluster.untilReady();
      const [owner] = cluster.claimants(0);
      const { databases } = cluster.service(owner).server.keyspace;
      expect(acknowledged.filter((key) => !databases[0].exists(key))).toEqual([]);
      if (owner === 'm1') expect(acknowledged).not.toEqual([]);
    },
  );
});

it('a master whose replica asks for votes does not serve, because a majority holds it to have failed', () => {
  cluster.processOf('m1').pause();
  cluster.until(() => cluster.seen('r1-1', 'm1').health === 'failed');
  cluster.processOf('m1').resume();
  const states = new Set<boolean>();
  cluster.until(() => {
    if (cluster.hasLine('m1', 'Failover auth denied')) states.add(cluster.cluster('m1').view.isServing);
    return isReplaced();
  });
  expect([...states]).toEqual([false]);
});

describe('a command that takes longer than the node timeout', () => {
  it('gets no reply from a master that was replaced meanwhile', () => {
    const answers: Reply[] = [];
    for (const command of ['MULTI', `SET ${KEY} new`, 'DEBUG SLEEP 5', 'EXEC']) {
      link.send(command.split(' '), (reply) => answers.push(reply));
    }
    cluster.until(isReplaced);
    cluster.until(() => hasClosed);
    expect(answers.filter((answer) => Array.isArray(answer))).toEqual([]);
  });

  it('gets a late reply from a master that was not replaced', () => {
    for (const name of ['r1-1']) cluster.call(name, 'CONFIG', 'SET', 'cluster-replica-no-failover', 'yes');
    cluster.advance(TIMEOUT_MS);
    const beganMs = cluster.nowMs;
    for (const command of ['MULTI', `SET ${KEY} new`, 'DEBUG SLEEP 5'])
      link.send(command.split(' '), () => undefined);
    expect(answersTo('EXEC')).toEqual([['OK', 'OK']]);
    expect(cluster.nowMs - beganMs).toBeGreaterThanOrEqual(5000 + TIMEOUT_MS);
  });

  it('gets its reply at once if it has written nothing, although a replica has replaced the master', () => {
    const answers: Reply[] = [];
    cluster.advance(TIMEOUT_MS);
    link.send(['DEBUG', 'SLEEP', '5'], (reply) => answers.push(reply));
    cluster.until(isReplaced);
    cluster.until(() => answers.length > 0);
    expect(answers).toEqual(['OK']);
  });
});

it('a master without replicas serves at once after a standstill, because no node can have replaced it', () => {
  cluster = ClusterWorld.of(3, 0, [`cluster-node-timeout ${TIMEOUT_MS}`]);
  cluster.processOf('m1').pause();
  cluster.advance(3 * TIMEOUT_MS);
  cluster.processOf('m1').resume();
  expect(cluster.call('m1', 'SET', KEY, 'new')).not.toBeInstanceOf(ReplyError);
});
