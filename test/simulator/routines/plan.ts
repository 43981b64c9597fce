/** A manually configured group and the routines that an operator performs on it, as plain data. */

/** `diskless` and `cache` are the two configurations in which a server writes no rescued file. */
export type Persistence = 'none' | 'snapshots' | 'aof' | 'diskless' | 'cache';

/** A server by its role at the start of the routine, whatever it becomes later. */
export type Role = 'master' | 'replica-1' | 'replica-2';

/** A process that votes in a failover: a sentinel, or the master of another shard. */
export type Voter = `voter-${number}`;

export type Ending = 'shutdown' | 'kill' | 'power-loss';

export interface Setup {
  readonly topology: 'sentinel' | 'replication' | 'cluster';
  readonly replicas: 1 | 2;
  readonly persistence: Persistence;
  /** The servers that stand for Redis in both runs: no guards, and no replication id in their AOF. */
  readonly stock: 'none' | 'first-master' | 'all';
  /** `run-time`: the first files have no `replicaof`. */
  readonly roles: 'files' | 'run-time';
  readonly syncDelaySeconds: number;
  /** One timeout for each master name of the sentinels, or the node timeout of a cluster. */
  readonly downAfterMs: readonly number[];
  /** The number of keys before the first routine. With 0 the group has had a key, which was deleted. */
  readonly keys: number;
  /** Whether the first keys are large, and each volume holds only 2.6 times their size. */
  readonly hasSmallDisks: boolean;
  /** `cluster-replica-validity-factor 0` */
  readonly prefersAvailability: boolean;
}

export type Action =
  | { readonly kind: 'stop'; readonly target: Role | Voter; readonly how: Ending }
  | {
      readonly kind: 'start';
      readonly target: Role | Voter;
      /** `old`: as it was at `back-up`. The configuration file and `nodes.conf` survive a lost volume. */
      readonly volume?: 'lost' | 'old';
      /** The file is made from a template that names this master. A server whose template names itself has no `replicaof`. */
      readonly template?: Role;
    }
  /** The application writes to the master that it discovers, to a fixed server, or not at all. It begins each routine idle. */
  | { readonly kind: 'clients'; readonly target: Role | 'discovered' | 'idle' }
  | { readonly kind: 'write'; readonly target: Role; readonly keys: number }
  /** Overwrites more bytes of the first keys than the backlog holds. */
  | { readonly kind: 'overwrite'; readonly target: Role }
  | { readonly kind: 'save' | 'back-up'; readonly target: Role }
  | { readonly kind: 'replicaof'; readonly target: Role; readonly master: Role }
  /** Cuts a server off from the other servers and the voters, but not from clients. */
  | { readonly kind: 'isolate'; readonly target: Role }
  | { readonly kind: 'heal' }
  /** Two stopped servers get each other's address. */
  | { readonly kind: 'swap-addresses'; readonly target: Role; readonly other: Role }
  /** An unrelated server, which loads its own keys from an AOF, gets the address of a stopped one. */
  | { readonly kind: 'reuse-address'; readonly target: Role }
  /** At all sentinels: SENTINEL RESET, or REMOVE and MONITOR. At all replicas: REPLICAOF with their present master. */
  | { readonly kind: 'reset' | 'monitor-again' | 'repeat-replicaof' };

/** The time counts from the start of the routine. */
export type Step = Action & { readonly atMs: number };

/** The group gets time to settle after the last step, and is then judged. */
export interface Routine {
  readonly name: string;
  readonly steps: readonly Step[];
}

export interface RoutinePlan {
  readonly seed: string;
  readonly setup: Setup;
  readonly routines: readonly Routine[];
}

export function rolesOf({ replicas }: Setup): Role[] {
  return replicas === 1 ? ['master', 'replica-1'] : ['master', 'replica-1', 'replica-2'];
}

export function votersOf({ topology }: Setup): Voter[] {
  const count = { sentinel: 3, cluster: 2, replication: 0 }[topology];
  return Array.from({ length: count }, (_, index): Voter => `voter-${index + 1}`);
}

export function maxDownAfterMs({ downAfterMs }: Setup): number {
  return downAfterMs.reduce((max, ms) => Math.max(max, ms));
}

export function writesNoFiles({ persistence }: Setup): boolean {
  return persistence === 'diskless' || persistence === 'cache';
}

export function isPersistent({ persistence }: Setup): boolean {
  return persistence === 'snapshots' || persistence === 'aof';
}

export function describePlan({ setup, routines }: RoutinePlan): string[] {
  return [
    `Setup: ${describeFields(setup)}`,
    ...routines.flatMap(({ name, steps }, index) => [
      `Routine ${index + 1}, ${name}:`,
      ...steps.map((step) => `  ${(step.atMs / 1000).toFixed(1).padStart(6)} s  ${describeStep(step)}`),
    ]),
  ];
}

export function describeStep({ atMs: _atMs, kind, ...fields }: Step): string {
  return `${kind} ${describeFields(fields)}`.replace('target=', '').trim();
}

function describeFields(fields: object): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined && value !== false)
    .map(([name, value]) => `${name}=${String(value)}`)
    .join(' ');
}
