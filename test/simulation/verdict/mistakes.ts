/** Mistakes of operators and faults of machines. A mistake tells nothing about its consequences: the experiment finds them. */
import { NAME, PASSWORD, type Bench, type Layout } from './bench.js';

export interface Mistake {
  /** The members that it can be made at. It is made at one of them, or at several. */
  readonly at: 'master' | 'replicas' | 'servers' | 'voters';
  readonly fits?: (layout: Layout) => boolean;
  /** Lines of the configuration file. */
  readonly lines?: readonly string[];
  /** Lines for the files of all sentinels. */
  readonly sentinelLines?: readonly string[];
  readonly make?: (bench: Bench, name: string) => unknown;
}

const withSentinels = ({ mode }: Layout): boolean => mode === 'sentinel';
const inCluster = ({ mode }: Layout): boolean => mode === 'cluster';
const withPassword = ({ login }: Layout): boolean => login !== 'none';
const withUsers = ({ login }: Layout): boolean => login === 'users';
const withSentinelUser = (layout: Layout): boolean => withSentinels(layout) && withUsers(layout);

/** Commands for the member, with blanks between the words. */
function run(...commands: readonly string[]): NonNullable<Mistake['make']> {
  return (bench, name) => commands.forEach((command) => bench.call(name, ...command.split(' ')));
}

function kill(bench: Bench, name: string): void {
  if (bench.world.member(name).isRunning) bench.world.kill(name);
}

function freeze(bench: Bench, name: string): void {
  if (bench.isResponsive(name)) bench.world.pause(name);
}

function restart(bench: Bench, name: string): void {
  if (!bench.isResponsive(name)) return;
  bench.world.kill(name);
  bench.world.restart(name);
}

function fillDisk(bench: Bench, name: string): void {
  bench.hostOf(name).disk.faults.add({ operation: 'write', code: 'ENOSPC', path: `/${name}/` });
}

function cutFrom(others: (bench: Bench) => readonly string[]): NonNullable<Mistake['make']> {
  return (bench, name) => {
    const side = others(bench).filter((other) => other !== name);
    if (side.length > 0) bench.network.partition([name], side);
  };
}

function both(...steps: readonly NonNullable<Mistake['make']>[]): NonNullable<Mistake['make']> {
  return (bench, name) => steps.forEach((step) => step(bench, name));
}

const RELINK = 'CLIENT KILL TYPE master';

export const MISTAKES: Readonly<Record<string, Mistake>> = {
  'a server is killed': { at: 'replicas', make: kill },
  'a server hangs': { at: 'replicas', make: freeze },
  'a replica restarts': { at: 'replicas', make: restart },
  'the master was killed before': { at: 'master', make: kill },
  'a voter is killed': { at: 'voters', make: kill },
  'a voter hangs': { at: 'voters', make: freeze },
  'a voter has a full disk': { at: 'voters', make: fillDisk },
  'a replica has a full disk': { at: 'replicas', make: fillDisk },
  'a save fails': {
    at: 'servers',
    make: both(fillDisk, (bench, name) => bench.call(name, 'CONFIG', 'SET', 'save', '3600 1'), run('BGSAVE')),
  },
  'a replica is cut off from the master': { at: 'replicas', make: cutFrom(({ servers }) => [servers[0]]) },
  'a replica is cut off from the voters': { at: 'replicas', make: cutFrom(({ voters }) => voters) },
  'a replica is cut off from one voter': { at: 'replicas', make: cutFrom(({ voters }) => [voters[0]]) },
  'a voter is cut off from the other voters': { at: 'voters', make: cutFrom(({ voters }) => voters) },
  'a voter is cut off from all': { at: 'voters', make: cutFrom(({ names }) => names) },
  'maxmemory is reached': { at: 'servers', make: run('CONFIG SET maxmemory 1') },
  'maxmemory is reached with nothing to evict': {
    at: 'servers',
    make: run('CONFIG SET maxmemory-policy volatile-lru maxmemory 1'),
  },
  'maxmemory is generous': {
    at: 'servers',
    make: run('CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru'),
  },
  'min-replicas-to-write is 1': {
    at: 'servers',
    make: run('CONFIG SET min-replicas-to-write 1 min-replicas-max-lag 3'),
  },
  'min-replicas-to-write is 2': {
    at: 'servers',
    make: run('CONFIG SET min-replicas-to-write 2 min-replicas-max-lag 3'),
  },
  'min-replicas-to-write is switched off by the lag': {
    at: 'servers',
    make: run('CONFIG SET min-replicas-to-write 5 min-replicas-max-lag 0'),
  },
  'writes are paused': { at: 'master', make: run('CLIENT PAUSE 600000 WRITE') },
  'no user may write': { at: 'servers', make: run('ACL SETUSER default -@write') },
  'the master refuses replicas': {
    at: 'master',
    make: run(
      'ACL SETUSER default -psync -sync',
      'ACL SETUSER replica -psync -sync',
      'CLIENT KILL TYPE replica',
    ),
  },
  'a replica would refuse replicas': {
    at: 'replicas',
    make: run('ACL SETUSER default -psync -sync', 'ACL SETUSER replica -psync -sync'),
  },
  'masterauth is wrong': {
    at: 'replicas',
    fits: withPassword,
    make: run('CONFIG SET masterauth wrong', RELINK),
  },
  'masterauth is stale': { at: 'replicas', fits: withPassword, make: run('CONFIG SET masterauth wrong') },
  'a replica restarts empty with a wrong masterauth': {
    at: 'replicas',
    fits: withPassword,
    make: both(run('CONFIG SET masterauth wrong', 'CONFIG REWRITE'), (bench, name) => {
      bench.hostOf(name).disk.removeTree(`/${name}/dump.rdb`);
      restart(bench, name);
    }),
  },
  'a replica has another password': { at: 'replicas', make: run('CONFIG SET requirepass other') },
  'a replica serves no stale data': { at: 'replicas', make: run('CONFIG SET replica-serve-stale-data no') },
  'CONFIG is renamed': { at: 'servers', lines: ['rename-command CONFIG ""'] },
  'the observer has a wrong password': {
    at: 'master',
    fits: withPassword,
    make: (bench) => (bench.observerLogin = { password: 'wrong' }),
  },
  'the observer may only read': {
    at: 'master',
    make: (bench) => {
      for (const name of bench.names.filter((each) => !each.startsWith('sentinel')))
        run(`ACL SETUSER observer on >${PASSWORD} +info +config|get +cluster`)(bench, name);
      bench.observerLogin = { username: 'observer', password: PASSWORD };
    },
  },
  'the observer is cut off': { at: 'servers', make: cutFrom(() => ['status']) },

  'the priority is 0': { at: 'replicas', fits: withSentinels, make: run('CONFIG SET replica-priority 0') },
  'the priority is 1': { at: 'replicas', fits: withSentinels, make: run('CONFIG SET replica-priority 1') },
  'a replica is cut off from the other replicas': {
    at: 'replicas',
    fits: (layout) => withSentinels(layout) && layout.isDurable,
    make: cutFrom(({ servers }) => servers.slice(1)),
  },
  'a replica is not announced': { at: 'replicas', fits: withSentinels, lines: ['replica-announced no'] },
  'SLAVEOF is renamed': {
    at: 'replicas',
    fits: (layout) => withSentinels(layout) && withPassword(layout),
    lines: ['rename-command SLAVEOF ""'],
  },
  'SLAVEOF is renamed, and the sentinels know it': {
    at: 'replicas',
    fits: (layout) => withSentinels(layout) && !withPassword(layout),
    lines: ['rename-command SLAVEOF FOLLOW'],
    sentinelLines: [`sentinel rename-command ${NAME} SLAVEOF FOLLOW`],
  },
  'the sentinels may not promote': {
    at: 'replicas',
    fits: withSentinelUser,
    make: run('ACL SETUSER sentinel -slaveof +replicaof'),
  },
  'the sentinels may not ask for INFO': {
    at: 'replicas',
    fits: withSentinelUser,
    make: run('ACL SETUSER sentinel -info'),
  },
  'the sentinels may not use MULTI': {
    at: 'replicas',
    fits: withSentinelUser,
    make: run('ACL SETUSER sentinel -multi'),
  },
  'the sentinels may not use EXEC': {
    at: 'replicas',
    fits: withSentinelUser,
    make: run('ACL SETUSER sentinel -exec'),
  },
  'the sentinels may not kill clients': {
    at: 'replicas',
    fits: withSentinelUser,
    make: run('ACL SETUSER sentinel -client'),
  },
  'the sentinels may not subscribe': {
    at: 'replicas',
    fits: withSentinelUser,
    make: run('ACL SETUSER sentinel resetchannels'),
  },
  'the user of the sentinels is deleted': {
    at: 'replicas',
    fits: withSentinelUser,
    make: run('ACL DELUSER sentinel'),
  },
  'auth-pass is wrong': {
    at: 'voters',
    fits: (layout) => withSentinels(layout) && withPassword(layout),
    make: run(`SENTINEL SET ${NAME} auth-pass wrong`),
  },
  'auth-pass is stale': {
    at: 'servers',
    fits: (layout) => withSentinelUser(layout) && layout.voters >= 3,
    make: run('ACL SETUSER sentinel resetpass >other'),
  },
  'the quorum is 1': { at: 'voters', fits: withSentinels, make: run(`SENTINEL SET ${NAME} quorum 1`) },
  'the quorum is 4': { at: 'voters', fits: withSentinels, make: run(`SENTINEL SET ${NAME} quorum 4`) },
  'a sentinel has removed the master': {
    at: 'voters',
    fits: withSentinels,
    make: run(`SENTINEL REMOVE ${NAME}`),
  },
  'a sentinel has a password of its own': {
    at: 'voters',
    fits: withSentinels,
    make: run('ACL SETUSER default resetpass >other', 'CLIENT KILL TYPE normal'),
  },
  'a sentinel waits longer': {
    at: 'voters',
    fits: withSentinels,
    make: run(`SENTINEL SET ${NAME} down-after-milliseconds 3000`),
  },

  'a replica never fails over': {
    at: 'replicas',
    fits: inCluster,
    make: run('CONFIG SET cluster-replica-no-failover yes'),
  },
  'data of any age are valid': {
    at: 'replicas',
    fits: inCluster,
    make: run('CONFIG SET cluster-replica-validity-factor 0'),
  },
  'only fresh data are valid': {
    at: 'replicas',
    fits: inCluster,
    make: run('CONFIG SET cluster-replica-validity-factor 1 repl-ping-replica-period 1'),
  },
  'a master has forgotten a replica': {
    at: 'voters',
    fits: inCluster,
    make: (bench, name) => bench.call(name, 'CLUSTER', 'FORGET', bench.idOf(bench.servers[1])),
  },
  'a replica follows another master': {
    at: 'replicas',
    fits: (layout) => inCluster(layout) && !layout.isDurable,
    make: (bench, name) => bench.call(name, 'CLUSTER', 'REPLICATE', bench.idOf(bench.voters[0])),
  },
};

/** These are added to drawn cases one by one, so that each of them is tried (overload.test.ts). */
export const OVERLOADS: Readonly<Record<string, Mistake>> = {
  'clients have taken all connections': { at: 'master', make: run('CONFIG SET maxclients 1') },
  'the backlog fills maxmemory': {
    at: 'master',
    make: (bench, name) => {
      bench.call(name, 'CONFIG', 'SET', 'repl-backlog-size', '8mb');
      for (let count = 0; count < 12; count++) bench.asClient('SET', 'large', 'x'.repeat(200_000));
      bench.call(name, 'CONFIG', 'SET', 'maxmemory', '3mb');
    },
  },
  'a command stalls a replica': { at: 'replicas', make: run('DEBUG SLEEP 600') },
  'a guarded replica restarts empty, and gets no snapshot': {
    at: 'replicas',
    fits: (layout) => withPassword(layout) && !layout.isDurable,
    lines: ['cluster-replica-validity-factor 0'],
    make: both(run('CONFIG SET masterauth wrong', 'CONFIG REWRITE'), (bench, name) => {
      bench.hostOf(name).disk.removeTree(`/${name}/dump.rdb`);
      restart(bench, name);
    }),
  },
};

/** Sentinels undo this within seconds, so it is not drawn. */
export const RIVALS: Readonly<Record<string, Mistake>> = {
  'a replica is promoted by hand, and gets a write': {
    at: 'replicas',
    make: run('REPLICAOF NO ONE', 'SET {06S}rival 1'),
  },
};
