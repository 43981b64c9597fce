/** Deliberate faults in the use of the log as a backlog. */
import { BacklogCursor } from '../../../src/replication/stream/backlog.js';
import { DiskBacklog } from '../../../src/replication/disk-backlog/disk-backlog.js';
import { AofSpanDecoder } from '../../../src/replication/disk-backlog/aof-span-decoder.js';
import { EditWriter } from '../../../src/replication/disk-backlog/aof-to-replication-edits.js';
import { History } from '../../../src/replication/stream/history.js';
import { forksOf } from '../../../src/replication/ids-and-offsets.js';
import { at, replicationScenario } from '../../simulator/scenarios/scenarios.js';
import { simulate, testMutations, testMutationsWith } from './mutation.js';
import { patch } from './patch.js';

/** Both commands have the same length. */
const SPLIT_SCRIPT =
  "redis.set_repl(redis.REPL_AOF) redis.call('SET', 'split', 'a') " +
  "redis.set_repl(redis.REPL_REPLICA) redis.call('SET', 'split', 'b')";

const command = (atMs: number, ...args: string[]) =>
  at(atMs, 0, { kind: 'command', target: 'server-1', args });

/** Only a replaced increment of a restarted master has the writes that a replica has missed. */
const absence = (seed: string) =>
  replicationScenario(seed, [
    at(500, 2500, { kind: 'kill', target: 'server-2' }),
    command(700, 'EVAL', SPLIT_SCRIPT, '0'),
    command(750, 'DEL', 'split'),
    command(800, 'PUBLISH', 'news', 'x'.repeat(50)),
    command(1000, 'BGREWRITEAOF'),
    at(2000, 200, { kind: 'kill', target: 'server-1' }),
  ]);

testMutations([
  {
    name: 'the log stands for the stream without a comparison',
    apply: () =>
      patch(
        BacklogCursor,
        'skipEqual',
        () =>
          function (this: BacklogCursor, _bytes, start, end) {
            this.skip(end - start);
            return true;
          },
      ),
    plan: absence,
    rules: ['stream-prefix'],
  },
  {
    name: 'several commands stand for one message',
    apply: () =>
      patch(
        EditWriter,
        'write',
        (original) =>
          function (this: EditWriter, ...args) {
            // Six PINGs have the length of the message.
            return original.apply(this, args).replace('~84', 'p*6');
          },
      ),
    plan: absence,
    rules: ['stream-prefix'],
  },
  {
    name: 'the stream from the disk begins at its span, before the offset of the replica',
    apply: () =>
      patch(
        DiskBacklog,
        'open',
        (original) =>
          function (this: DiskBacklog, session, backlog, offset) {
            return original.call(
              this,
              session,
              backlog,
              this.recorder.spans[this.recorder.spanIndexOf(offset)].offset,
            );
          },
      ),
    plan: absence,
    rules: ['stream-prefix'],
  },
  {
    name: 'a replica resumes although it has more of an earlier history',
    apply: () =>
      patch(
        History,
        'decide',
        (original) =>
          function (this: History, request) {
            const isEarlier = forksOf(this.identity).findIndex(({ replid }) => replid === request.replid) > 0;
            return original.call(
              this,
              isEarlier
                ? { ...request, offset: Math.min(request.offset, this.sharedEnd(request.replid)!) }
                : request,
            );
          },
      ),
    // With the guards the restarted master would accept no write before the replica is back.
    plan: (seed) => ({
      ...replicationScenario(seed, [
        command(1000, 'CONFIG', 'SET', 'appendfsync', 'no'),
        at(1400, 3000, { kind: 'kill', target: 'server-2' }),
        at(1500, 200, { kind: 'power-loss', target: 'server-1', torn: false }),
        at(3000, 200, { kind: 'kill', target: 'server-1' }),
      ]),
      unguarded: 'all',
    }),
    timings: 3,
    rules: ['stream-prefix'],
  },
]);

/** The disk changes a key in each block that is read for a replica. */
const simulateWithDamage: typeof simulate = async (plan) => {
  const [damage] = patch(
    AofSpanDecoder,
    'feed',
    (original) =>
      function (this: AofSpanDecoder, bytes) {
        original.call(this, Buffer.from(bytes.latin1Slice().replaceAll('split', 'splat'), 'latin1'));
      },
  );
  try {
    return await simulate(plan);
  } finally {
    damage.remove();
  }
};

testMutationsWith(simulateWithDamage, [
  {
    name: 'a damaged increment is sent',
    apply: () => patch(AofSpanDecoder, 'isConfirmed', () => () => true),
    plan: absence,
    rules: ['stream-prefix'],
  },
]);
