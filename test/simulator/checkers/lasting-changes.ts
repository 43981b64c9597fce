/**
 * Under `vedette serve` an acknowledged change of a user or a setting holds at each master that later takes a write, and in the end at
 * all servers. A change that got TRYAGAIN holds nowhere.
 *
 * A change with an unknown outcome may take effect at any time. `accept-loss` gives up the changes that the named member lacks.
 */
import type { DataService } from '../../../src/instance/launch/data-server.js';
import type { Scene } from '../run/scene.js';
import type { ChangedSubject, SentChange } from '../workload/admin-client.js';
import type { Write } from '../workload/write-ledger.js';

const RULE = 'lasting-changes';

/** The changes of one user or directive, in the order in which they were sent. */
interface History {
  readonly subject: ChangedSubject;
  readonly changes: SentChange[];
  /** The number of initial changes that may have been lost. */
  givenUpCount: number;
}

export function checkLastingChanges(scene: Scene): void {
  if (scene.plan.kind !== 'serve' || scene.plan.changeEveryMs === undefined) return;
  const histories = new Map<string, History>();
  const masterSinceMs = new WeakMap<DataService, number>();
  const findViolation = (service: DataService, sinceMs: number): string | null => {
    for (const history of histories.values()) {
      const breach = violationOf(history, service, sinceMs);
      if (breach !== null) return breach;
    }
    return null;
  };
  /** A proxy does not say which server has answered, and a replica may have been promoted since it got the write. */
  const mayHaveAccepted = (service: DataService, { key, sentMs }: Write): boolean =>
    service.replication.group.isLeading &&
    (masterSinceMs.get(service) ?? Infinity) <= sentMs &&
    service.server.keyspace.databases[0].exists(key);

  scene.on('change-sent', (change) => {
    const { subject } = change;
    const history = histories.get(subject.name) ?? { subject, changes: [], givenUpCount: 0 };
    histories.set(subject.name, history);
    history.changes.push(change);
  });
  scene.on('turn', (_member, service) => {
    if (!service.replication.isMaster) masterSinceMs.delete(service);
    else if (!masterSinceMs.has(service)) masterSinceMs.set(service, scene.nowMs);
  });
  scene.on('acknowledged', (write) => {
    const masters = scene.dataServers.filter(({ service }) => mayHaveAccepted(service, write));
    const breaches = masters.map(({ service }) => findViolation(service, write.sentMs));
    if (masters.length > 0 && !breaches.includes(null))
      scene.violate(RULE, `the master ${masters[0].member.name} has taken ${write.key}, but ${breaches[0]}`);
  });
  scene.on('repaired', (what, host) => {
    if (what !== 'accept-loss') return;
    const service = scene.served?.world.serverOf(host) ?? null;
    for (const history of histories.values()) {
      if (service === null || violationOf(history, service, scene.nowMs) !== null)
        history.givenUpCount = history.changes.length;
    }
  });
  scene.on('settled', () => {
    for (const { member, service } of scene.dataServers) {
      const breach = findViolation(service, scene.nowMs);
      if (breach !== null) scene.violate(RULE, `at ${member.name} in the end ${breach}`);
    }
  });
}

/** @param sinceMs the changes that were acknowledged until this time must hold */
function violationOf(
  { subject, changes, givenUpCount }: History,
  service: DataService,
  sinceMs: number,
): string | null {
  const value = valueAt(service, subject);
  const text = `the ${subject.kind} ${subject.name} ${value === null ? 'is missing' : `has ${value}`}`;
  const possible = changes.filter((change) => change.value === value);
  if (value !== null && possible.some(({ outcome }) => outcome === 'refused'))
    return `${text}, which was refused`;
  const last = changes.findLastIndex(
    ({ outcome, repliedAtMs }) => outcome === 'acknowledged' && repliedAtMs <= sinceMs,
  );
  if (last < givenUpCount) return null;
  const mayHold = (change: SentChange): boolean => {
    const index = changes.indexOf(change);
    return (
      change.outcome !== 'refused' && (change.outcome === 'unknown' || index >= last || index < givenUpCount)
    );
  };
  if (possible.some(mayHold)) return null;
  const { value: wanted, repliedAtMs } = changes[last];
  return `${text}, although ${wanted ?? 'its deletion'} was acknowledged at ${Math.round(repliedAtMs)} ms`;
}

function valueAt({ server }: DataService, subject: ChangedSubject): number | null {
  if (subject.kind === 'setting') return server.config.values[subject.name];
  const rules = server.acl.find(subject.name)?.describe();
  return rules === undefined ? null : Number(/~(\d+)/.exec(rules)?.[1]);
}
