/** Faults at exact steps of going back, on bare servers. A story returns the rule that it finds broken, or null. */
import { encodeCommands } from '../../../src/base/resp/command-writer.js';
import { DEAD_WRITE, DivergedGroup } from '../../support/diverged-group.js';

export type Story = () => string | null;

const SLOW_LOADS = 'key-load-delay 400000';

/** Waits for a master, which must have this acknowledged key. */
function verdict(group: DivergedGroup, key: string): string | null {
  if (!group.acceptsWrite(20_000)) return 'majority-serves';
  return group.call(group.masters[0], 'EXISTS', key) === 1 ? null : 'durable-writes';
}

/**
 * Only `a` and `b` have the acknowledged key `rare`. `c` votes for `b`, and dies before it has that key.
 * @param sharesMark the log of `a` has no mark between that key and an unconfirmed one
 */
function withUnconfirmedSuccessor(sharesMark: boolean): DivergedGroup {
  const group = new DivergedGroup({ directives: [SLOW_LOADS, 'durable-lease 250'] }).watch();
  group.call('a', 'CONFIG', 'SET', 'rdb-key-save-delay', 60_000_000);
  const heals = [group.cut('a', 'c')];
  const mendDisk = sharesMark ? group.member('a').host.disk.faults.hang('.incr.aof') : null;
  // Nothing is written to a new increment until the earlier one is synced.
  if (sharesMark) group.sendWithoutWaiting(['BGREWRITEAOF']);
  let isAcknowledged = false;
  group.send('a', ['SET', 'rare', 1], (reply) => (isAcknowledged = reply === 'OK'));
  group.advance(60);
  heals.push(group.cut('a', 'b'));
  group.sendWithoutWaiting(DEAD_WRITE);
  mendDisk?.();
  group.sendWithoutWaiting(['CONFIG', 'SET', 'rdb-key-save-delay', 0]);
  group.until(() => group.successor !== '');
  if (!isAcknowledged || group.successor !== 'b')
    throw new Error(`The story has gone another way. ${group.describe()}`);
  group.each('c', 'kill');
  for (const heal of heals) heal();
  return group;
}

function loseSuccessor(group: DivergedGroup): string | null {
  group.replaceDisk('b', []);
  group.each('bc', 'start');
  return verdict(group, 'rare');
}

export const successorLostAfterCut: Story = () => {
  const group = withUnconfirmedSuccessor(true);
  group.until(() => group.stage === 'loading' || group.fullSyncs > 0);
  return loseSuccessor(group);
};

export const successorLostDuringLoad: Story = () => {
  const group = withUnconfirmedSuccessor(false);
  group.until(() => group.stage === 'loading');
  return loseSuccessor(group);
};

/** `a` is the only whole copy with the key then. */
export const successorKilledDuringLoad: Story = () => {
  const group = withUnconfirmedSuccessor(false);
  group.until(() => group.stage === 'loading');
  group.each('b', 'kill');
  group.each('c', 'start');
  return verdict(group, 'rare');
};

/** `a` stops in order, cuts its log at the next start, and loses power before it has loaded it. */
export const powerFailureAfterCutAtStart: Story = () => {
  const group = withUnconfirmedSuccessor(false);
  const heal = group.isolate();
  group.sendWithoutWaiting(['SHUTDOWN', 'NOSAVE', 'NOW']);
  group.until(() => !group.member('a').isRunning);
  heal();
  group.each('a', 'start');
  group.until(() => group.rewinds > 0 && group.loads > 0);
  group.each('a', 'lose power');
  group.each('b', 'kill');
  group.each('ac', 'start');
  return verdict(group, 'rare');
};

/** The unconfirmed writes are in two increments. Power fails when one of them is cut, and `a` starts alone. */
export const powerFailureBetweenCuts: Story = () => {
  const group = new DivergedGroup({ fsync: 'always' }).watch();
  group.call('a', 'CONFIG', 'SET', 'rdb-key-save-delay', 60_000_000);
  group.divergeMaster(DEAD_WRITE, ['BGREWRITEAOF'], ['SET', 'dead-too', 1])();
  const paths = group
    .filesOf('a')
    .flatMap(([path, text]) => (path.endsWith('.incr.aof') && text.includes('\ndead') ? [path] : []));
  if (paths.length !== 2) throw new Error('The unconfirmed writes are not in two files');
  group.until(() => paths.some((path) => !group.member('a').durableText(path)?.includes('\ndead')));
  group.each('a', 'lose power');
  const heal = group.isolate();
  group.each('a', 'start');
  group.until(() => group.stateOf('a')!.hasStarted);
  const [database] = group.service('a').server.keyspace.databases;
  if (database.exists('dead-too') && !database.exists('dead')) return 'log-position';
  heal();
  return group.awaitReturn() && 'returned-data';
};

/** The unconfirmed write is also in the journal of `a`. It must be gone when `a` has loaded its shortened log. */
export const journaledDeadWrite: Story = () => {
  const group = new DivergedGroup({ fsync: 'always' }).watch();
  const heal = group.divergeMaster(DEAD_WRITE);
  if (!group.filesOf('a').some(([path, text]) => path.includes('.journal-') && text.includes('\ndead')))
    throw new Error('The unconfirmed write is not in the journal');
  heal();
  group.until(() => group.stage === 'loading');
  group.until(() => group.stage === 'idle');
  if (group.service('a').server.keyspace.databases[0].exists('dead')) return 'returned-data';
  return group.awaitReturn() && 'returned-data';
};

/** No proxy resumes the session, so the successor still has it when `a` returns. */
export const unconfirmedWriteInSession: Story = () => {
  const group = new DivergedGroup();
  const { address: host, port } = group.member('a');
  const { network } = group.virtualWorld.createProcess('proxy');
  const send = (...command: string[]): unknown => connection.write(encodeCommands([command]));
  const ignore = (): void => undefined;
  const connection = network.connect(
    { host, port },
    {},
    {
      onConnect: () => {
        send('SESSION', 'VERSION', '3');
        send('SESSION', 'OPEN');
      },
      onData: ignore,
      onDrain: ignore,
      onEnd: ignore,
      onClose: ignore,
    },
  );
  group.advance(100);
  send('INCR', 'count');
  group.divergeMaster()();
  return group.awaitReturn() && 'returned-data';
};

/** An operator forces `c`, which lacks an acknowledged key of `a` and `b`. */
export const lossAccepted: Story = () => {
  const group = new DivergedGroup().watch();
  group.each('c', 'kill');
  group.call('a', 'SET', 'rare', 1);
  group.each('ab', 'kill');
  group.each('c', 'start');
  group.untilHolds(() => group.call('c', 'FAILOVER', 'ACCEPT-LOSS') === 'OK');
  group.each('a', 'start');
  if (group.awaitReturn() !== null) return 'returned-data';
  const kept = group.filesOf('a').find(([path]) => path.includes('lost-writes'))?.[1];
  return kept === '*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*3\r\n$3\r\nSET\r\n$4\r\nrare\r\n$1\r\n1\r\n'
    ? null
    : 'accept-loss';
};

/** `a` has left its log unloaded, and both others are lost before its snapshot. An operator goes on with that log. */
export const othersLostBeforeSnapshot: Story = () => {
  const group = new DivergedGroup().watch();
  group.startWithUselessLog();
  group.each('bc', 'kill');
  group.advance(3000);
  if (group.call('a', 'FAILOVER', 'ACCEPT-LOSS') !== 'OK') return 'accept-loss';
  return group.service('a').server.keyspace.databases[0].exists('key-1') ? null : 'durable-writes';
};

/** `a` is replaced, and does not know it. `b` has a write of the next term, restarts, and reaches only `a`. */
export const startBesideReplacedMaster: Story = () => {
  const group = new DivergedGroup({ shape: 'directed' });
  const heal = group.isolate();
  group.untilHolds(() => group.call('b', 'REPLICAOF', 'NO', 'ONE') === 'OK');
  group.call('c', 'REPLICAOF', group.address('b'), group.member('b').port);
  group.untilHolds(() => group.call('b', 'SET', 'rare', 1) === 'OK');
  group.each('bc', 'kill');
  heal();
  group.each('b', 'start');
  group.until(() => group.stateOf('b')!.hasStarted);
  return group.service('b').server.keyspace.databases[0].exists('rare') ? null : 'durable-writes';
};
