/** Counts by name of the events in a run. They show runs that test nothing. */
import { ReplyError } from '../../../src/client/reply.js';
import { GROUP_FILE } from '../faults/fault.js';
import type { Ending, Scene } from '../run/scene.js';

export type Coverage = Map<string, number>;

const ENDINGS: Readonly<Record<Ending, string>> = {
  kill: 'kills',
  'power-loss': 'power losses',
  replacement: 'replaced machines',
  shutdown: 'shutdowns',
  exit: 'processes that ended themselves',
};

/** Counts what happens in a run. */
export function countCoverage(scene: Scene): Coverage {
  const coverage: Coverage = new Map();
  const count = (name: string, by = 1): void => {
    coverage.set(name, (coverage.get(name) ?? 0) + by);
  };
  const candidates = new Map<bigint, Set<string>>();
  scene.on('failover-event', (_member, event) => {
    switch (event.kind) {
      case 'suspected':
        count('suspicions');
        break;
      case 'confirmed':
        count('confirmed failures');
        break;
      case 'held-back':
        count(`failovers refused: ${event.reason.cause}`);
        break;
      case 'vote-cast': {
        count('votes');
        const sameEpoch = candidates.get(event.votedEpoch) ?? new Set<string>();
        candidates.set(event.votedEpoch, sameEpoch.add(event.candidate));
        if (sameEpoch.size === 2) count('epoch collisions');
        break;
      }
      case 'elected':
        count(event.forced ? 'manual failovers' : 'elections won');
        break;
      case 'aborted': {
        const { reason } = event;
        const isSplit = reason.cause === 'not-elected' && reason.why === 'split';
        count(isSplit ? 'split votes' : `failovers aborted: ${reason.cause}`);
        break;
      }
      case 'promoted':
        count('promotions');
        break;
      default:
        break;
    }
  });
  scene.on('composed', () => count('process starts'));
  scene.on('ending', (_member, how) => count(ENDINGS[how]));
  scene.on('snapshot', () => count('snapshots taken'));
  scene.on('composed', ({ dataService }) => {
    dataService?.persistence.snapshots.idleListeners.push(() => {
      const isOvertaken = dataService.server.persistenceStatus.lastSaveCopiedBytes > 0;
      if (isOvertaken) count('snapshots with values that changed meanwhile');
    });
  });
  scene.on('proxied', ({ reply }) => {
    count(
      reply instanceof ReplyError ? `errors through the proxy: ${reply.code}` : 'commands through the proxy',
    );
  });
  scene.on('mixed', (_command, reply) => {
    count(reply instanceof ReplyError ? 'commands on shared keys refused' : 'commands on shared keys');
  });
  scene.on('started', ({ dataService }) => {
    const loaded = dataService?.server.persistenceStatus.lastLoadKeysLoaded ?? 0;
    if (loaded > 0) count('starts from a snapshot with keys');
    const isLogged = dataService?.server.config.values.appendonly === true;
    if (isLogged && dataService.replication.streamPosition !== null)
      count('starts from a log with a position');
  });
  scene.on('rewinding', () => count('logs cut or left unloaded'));
  scene.on('acknowledged', () => count('writes acknowledged'));
  scene.on('waited', (_write, replicas) => count(replicas > 0 ? 'WAIT fulfilled' : 'WAIT timed out'));
  countSynchronizations(scene, count);
  countSlotMoves(scene, count);
  countOperatorsWork(scene, count);
  return coverage;
}

function countOperatorsWork(scene: Scene, count: (name: string) => void): void {
  scene.on('log: failed sync', () => count('failed fsyncs of an AOF'));
  scene.on('fault', (fault) => {
    if (fault.kind === 'outage') count(`outages: ${fault.how}`);
    if (fault.afterStep !== undefined) count(`faults aimed at the AOF: ${fault.afterStep.step}`);
    if (fault.kind === 'disk-hang') count('hanging disks');
    if (fault.kind === 'renumbering') count('changes of all addresses');
    if (fault.kind === 'new-identity') count('nodes with a new id');
    if (fault.kind === 'relocation') count('machines at new addresses');
    if (fault.kind === 'drop') count('silent drops');
    if (fault.kind === 'new-sentinels') count('sentinels set up anew');
    if (fault.kind === 'password-rotation') count('passwords rotated');
    if (fault.kind === 'shared-address') count(`shared addresses: ${fault.by}`);
    if (fault.kind === 'disk') count(fault.path === GROUP_FILE ? 'faults of a group file' : 'disk faults');
  });
  scene.on('failover-event', (_member, { kind }) => {
    if (kind === 'found-dead') count('masters suspected before their timeout');
    if (kind === 'chain-stopped') count('chains of failovers stopped');
  });
  scene.on('setting-changed', (_server, { name }) => count(`settings changed: ${name}`));
  scene.on('mode-switched', (isOn) => count(`durable mode switched ${isOn ? 'on' : 'off'}`));
  scene.on('trial-skipped', (reason) => count(`trials skipped: ${reason}`));
  scene.on('repaired', (what) => count(`repairs: ${what}`));
  scene.on('counted', (name) => count(name));
  scene.on('trial-passed', ({ kind }) => count(`trials passed: ${kind}`));
  scene.on('composed', ({ dataService }) => {
    if (dataService === null) return;
    const { server, persistence, replication } = dataService;
    const report = (): void => {
      if (persistence.snapshots.isRunning || persistence.saving.isRunning)
        count('shutdowns during a snapshot');
      if ((replication.asReplica?.progress ?? null) !== null) count('shutdowns during a synchronization');
    };
    server.shutdown.addParticipant({ report });
  });
}

/** Servers count resynchronizations themselves. The counts of a process are added when it ends. */
function countSynchronizations(scene: Scene, count: (name: string, by: number) => void): void {
  const add = (member: Parameters<Parameters<typeof scene.on<'composed'>>[1]>[0]): void => {
    const statistics = member.dataService?.server.statistics;
    if (statistics === undefined) return;
    count('full resyncs', statistics.syncFull);
    count('partial resyncs', statistics.syncPartialOk);
    count('partial resyncs from the log', member.dataService?.replication.diskBacklog.resumeCount ?? 0);
    count('partial resyncs refused', statistics.syncPartialError);
  };
  scene.on('ending', (member) => add(member));
  scene.on('settled', () => scene.world.members.forEach(add));
}

/** A move that opened a slot and never assigned it to its new owner was interrupted. */
function countSlotMoves(scene: Scene, count: (name: string, by?: number) => void): void {
  let open = 0;
  scene.on('slot-move', (stage) => {
    switch (stage) {
      case 'opened':
        open++;
        break;
      case 'keys-moved':
        count('MIGRATEs done');
        break;
      case 'keys-refused':
        count('MIGRATEs that failed');
        break;
      case 'made':
        open--;
        count('slot moves made');
        break;
    }
  });
  scene.on('key-moved', () => count('keys moved by MIGRATE'));
  scene.on('slots-taken', () => count('moves of whole slots'));
  scene.on('settled', () => count('slot moves interrupted', open));
}

/** The state of a {@link CoverageSum}, as plain data. */
export interface CoverageTotals {
  readonly runs: number;
  readonly counts: Readonly<Record<string, { readonly total: number; readonly runs: number }>>;
}

/** Adds up the counts of many runs, and the number of runs in which each count was above zero. */
export class CoverageSum {
  runs: number;
  private readonly totals: Map<string, { readonly total: number; readonly runs: number }>;

  /** @param before the totals to continue from */
  constructor(before: CoverageTotals = { runs: 0, counts: {} }) {
    this.runs = before.runs;
    this.totals = new Map(Object.entries(before.counts));
  }

  add(coverage: ReadonlyMap<string, number>): void {
    this.runs++;
    for (const [name, value] of coverage) {
      if (value === 0) continue;
      const known = this.totals.get(name) ?? { total: 0, runs: 0 };
      this.totals.set(name, { total: known.total + value, runs: known.runs + 1 });
    }
  }

  toTotals(): CoverageTotals {
    return { runs: this.runs, counts: Object.fromEntries(this.totals) };
  }

  /** Sorted by name. */
  rows(): { readonly name: string; readonly total: number; readonly runs: number }[] {
    return [...this.totals]
      .map(([name, counts]) => ({ name, ...counts }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }
}
