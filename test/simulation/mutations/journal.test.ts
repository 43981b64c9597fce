/** Deliberate faults in the journal of the AOF, and in the handling of failed fsyncs. */
import type { FileHandle } from '../../../src/base/platform/platform.js';
import { AofAppender } from '../../../src/engine/persistence/aof/aof-appender.js';
import { Journal } from '../../../src/engine/persistence/aof/journal/journal.js';
import { AofDirectory } from '../../../src/engine/persistence/aof/aof-directory.js';
import { FailedFsyncs } from '../../../src/engine/persistence/aof/recovery/failed-fsyncs.js';
import { IncrementalFileCopy } from '../../../src/engine/persistence/aof/recovery/incremental-file-copy.js';
import { JournalReplay } from '../../../src/engine/persistence/aof/recovery/journal-replay.js';
import type { Fault } from '../../simulator/faults/fault.js';
import type { Plan, PlannedMembers, ServedPlan } from '../../simulator/plan/plan.js';
import { at, replicationScenario } from '../../simulator/scenarios/scenarios.js';
import { servedScenario } from '../../simulator/scenarios/served-scenarios.js';
import { BareGroup } from '../../support/bare-group.js';
import { testMutations, testMutationsWith } from './mutation.js';
import { all, patch, patchPrivate } from './patch.js';
import { journaledDeadWrite } from './rewind-stories.js';

type Done = (error: Error | null) => void;

const MACHINES = ['node-1', 'node-2', 'node-3'];
/** The second one is reported first if a master has lost the write. */
const RULES = ['synced-log', 'recovery'];

function segmentsOf(journal: Journal): { readonly handle: FileHandle; usedBytes: number }[] {
  return journal['segments'];
}

function blackoutAt(atMs: number): Fault {
  return at(atMs, 100, { kind: 'blackout', targets: MACHINES, torn: false });
}

function blackout(seed: string): ServedPlan {
  return { ...servedScenario(seed, [blackoutAt(1500)]), syncLatency: 20 };
}

/** Writes go on while the checkpoint does not end. */
function blackoutDuringCheckpoint(seed: string): ServedPlan {
  const hangs = MACHINES.map((target) => at(1000, 1600, { kind: 'disk-hang', target, path: '.incr.aof' }));
  return servedScenario(seed, [...hangs, blackoutAt(2500)]);
}

function rebootAfterFailedSync(persistence: PlannedMembers['persistence']): (seed: string) => ServedPlan {
  const failure = { kind: 'disk', operation: 'sync', code: 'ENOSPC', path: '.incr.aof', times: 1 } as const;
  const faults = [
    ...MACHINES.map((target) => at(1000, 1200, { ...failure, target })),
    ...MACHINES.map((target) => at(7000, 100, { kind: 'reboot', target, flushesDisk: true })),
  ];
  return (seed) => servedScenario(seed, faults, { persistence });
}

/** The master leaves out its fsyncs during a long save, resumes them, and loses power before the next checkpoint. */
function powerFailureAfterSkippedSyncs(seed: string): Plan {
  const target = 'server-1';
  const tell = (atMs: number, ...args: string[]): Fault => at(atMs, 0, { kind: 'command', target, args });
  const faults = [
    tell(900, 'CONFIG', 'SET', 'no-appendfsync-on-rewrite', 'yes', 'rdb-key-save-delay', '100000'),
    tell(1000, 'BGSAVE'),
    tell(1200, 'CONFIG', 'SET', 'no-appendfsync-on-rewrite', 'no', 'rdb-key-save-delay', '0'),
    at(1400, 100, { kind: 'power-loss', target, torn: false }),
  ];
  return replicationScenario(seed, faults, { persistence: 'aof-always' });
}

testMutations([
  {
    name: 'a start does not complete the AOF from its journal',
    apply: () => patch(JournalReplay, 'apply', () => (done) => done(null)),
    plan: blackout,
    timings: 3,
    rules: RULES,
  },
  {
    name: 'a segment of the journal is reused before its checkpoint has ended',
    apply: () =>
      patch(
        Journal,
        'beginCheckpoint',
        () =>
          function (this: Journal) {
            for (const segment of segmentsOf(this)) segment.usedBytes = 0;
          },
      ),
    plan: blackoutDuringCheckpoint,
    rules: RULES,
  },
  {
    name: 'a write counts as durable while the journal is still syncing it',
    apply: () =>
      patch(
        Journal,
        'append',
        (append) =>
          function (this: Journal, ...args) {
            const handle = segmentsOf(this).at(0)?.handle;
            if (handle !== undefined && !Object.hasOwn(handle, 'sync')) {
              const sync = handle.sync.bind(handle);
              handle.sync = (done) => {
                handle.write(Buffer.alloc(0), done);
                sync(() => undefined);
              };
            }
            return append.apply(this, args);
          },
      ),
    plan: blackout,
    timings: 15,
    rules: RULES,
  },
  {
    name: 'a record of the journal follows a write that is not durable',
    apply: () =>
      patchPrivate(
        AofAppender,
        (self) => self['copyToJournal'],
        (copy) =>
          function (this: AofAppender) {
            const durable = this['durable'];
            this['durable'] = this['written'];
            copy.call(this);
            this['durable'] = durable;
          },
      ),
    plan: powerFailureAfterSkippedSyncs,
    timings: 24,
    rules: RULES,
  },
  ...(['aof-always', 'aof-everysec'] as const).map((persistence) => ({
    name: `a running server forgets a failed fsync (${persistence})`,
    apply: () =>
      patchPrivate(
        AofAppender,
        (self) => self['syncFailed'],
        () => (_file, _error, done) => (done as Done)(null),
      ),
    plan: rebootAfterFailedSync(persistence),
    rules: RULES,
  })),
  {
    name: 'a failed fsync is not recorded for the next process',
    apply: () => patch(FailedFsyncs, 'record', () => (_sequence, _syncedBytes, done) => done()),
    plan: rebootAfterFailedSync('aof-always'),
    rules: RULES,
  },
  {
    name: 'the next process keeps a file whose fsync has failed',
    apply: () => patch(IncrementalFileCopy, 'run', () => (done) => done(null)),
    plan: rebootAfterFailedSync('aof-always'),
    rules: RULES,
  },
]);

testMutationsWith(() => {
  const rule = journaledDeadWrite();
  return rule === null ? null : { rule, report: `journaledDeadWrite breaks ${rule}` };
}, [
  {
    name: 'the journal survives the cut of a rewind',
    apply: () =>
      all(
        patch(Journal, 'close', () => (done) => done(null)),
        patch(
          AofDirectory,
          'truncate',
          () =>
            function (this: AofDirectory, path, sizeBytes, done) {
              this.watermark.remove(() => this['truncateFile'](path, sizeBytes, done));
            },
        ),
      ),
    plan: () => null,
    rules: ['returned-data'],
  },
]);

/** Only `a` and `b` have the last write, and an operator deletes the journal of `b` after a blackout. */
function deletedJournal(): { rule: string; report: string } | null {
  const group = new BareGroup({ fsync: 'always' });
  group.each('c', 'kill');
  group.advance(2000);
  for (let i = 1; i <= 6; i++) group.call('a', 'SET', 'last', i);
  group.each('ab', 'lose power');
  for (const letter of 'ab')
    group.virtualWorld.host('b').disk.unlink(`/b/appendonlydir/appendonly.aof.journal-${letter}`);
  group.each('bc', 'start');
  group.advance(10_000);
  group.each('a', 'start');
  group.write();
  const last = group.call(group.masters[0], 'GET', 'last');
  return last === '6' ? null : { rule: 'durable-writes', report: `the key has ${String(last)} instead of 6` };
}

testMutationsWith(deletedJournal, [
  {
    name: 'a start does not notice that the journal is missing',
    apply: () =>
      patch(
        JournalReplay,
        'compare',
        (compare) =>
          function (this: JournalReplay, manifest, done) {
            compare.call(this, { ...manifest, journal: [] }, done);
          },
      ),
    plan: () => null,
    rules: ['durable-writes'],
  },
]);
