/** Deliberate faults in the way that `vedette serve` tells a busy server from a dead one. */
import { BusyPeers } from '../../../src/replication/group/busy-peers.js';
import { QuarantinedCommands } from '../../../src/member/components/quarantined-commands.js';
import { DEFAULT_DOWN_AFTER_MS } from '../../../src/member/timeouts.js';
import { RunQueue } from '../../../src/engine/server/dispatch/run-queue.js';
import { RunningCommandReporter } from '../../../src/engine/server/dispatch/running-command-reporter.js';
import { testMutations } from './mutation.js';
import { patch } from './patch.js';
import { withProcedure } from './served-plans.js';

const DEFAULT_TIMES = { downAfterMs: DEFAULT_DOWN_AFTER_MS, watchesMachines: true };

testMutations([
  {
    name: 'a server runs all waiting commands in one turn',
    apply: () => patch(RunQueue, 'defers', () => () => false),
    plan: withProcedure('long pipeline', DEFAULT_TIMES),
    rules: ['harmless-load'],
  },
  {
    name: 'a server ignores the report that its master is busy',
    apply: () => patch(BusyPeers, 'recordReport', () => () => undefined),
    plan: withProcedure('slow read', DEFAULT_TIMES),
    rules: ['harmless-load'],
  },
  {
    name: 'a replica does not report that it replays a slow write',
    apply: () => patch(RunningCommandReporter, 'setReplaying', () => () => undefined),
    plan: withProcedure('slow write', DEFAULT_TIMES),
    rules: ['harmless-load'],
  },
  {
    name: 'a command that has cost a master is not quarantined',
    apply: () => patch(QuarantinedCommands, 'calls', () => () => []),
    plan: withProcedure('endless script', DEFAULT_TIMES),
    rules: ['own-client'],
  },
]);
