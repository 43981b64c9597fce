/**
 * A master deletes a migrated key only after another server's process has imported the key with its last value.
 *
 * A key can move back and forth. The other server must therefore have imported the key after it last arrived at this master, and after this
 * master's process started and became a master. The result of the MIGRATE command and later events on the two servers do not matter.
 *
 * A server to which a key was moved does not import the key again while no other master has it. Such a second copy would come from an
 * earlier MIGRATE.
 */
import type { Scene } from '../run/scene.js';

/** A server has stored a key that another server sent with MIGRATE. */
interface KeyImport {
  /** Number in the order of events, from 1. */
  readonly number: number;
  readonly server: string;
  /** The value's DEBUG DIGEST. */
  readonly digest: string;
}

export function checkMigratedKeys(scene: Scene): void {
  // Members with `--shards` move slots only atomically, which atomic-slot-moves.ts checks.
  if (scene.plan.kind !== 'cluster') return;
  let lastNumber = 0;
  /** By key: the server to which it was moved last. */
  const movedTo = new Map<string, string>();
  const hasOtherMaster = (name: string, key: string): boolean =>
    scene.dataServers.some(
      ({ member, service: { server } }) =>
        member.name !== name &&
        server.role === 'master' &&
        server.keyspace.databases[0].get(key) !== undefined,
    );
  const keyImports = new Map<string, KeyImport[]>();
  /** By server: the number of the last key import before its current process started or became a master. */
  const former = new Map<string, number>();
  scene.on('composed', ({ name }) => former.set(name, lastNumber));
  scene.on('turn', ({ name }, { server }) => {
    if (server.role === 'replica') former.set(name, lastNumber);
  });
  scene.on('key-taken', ({ name }, key, digest) => {
    if (movedTo.get(key) === name && !hasOtherMaster(name, key)) {
      scene.violate(
        'migrated-keys',
        `${name} takes ${key} again, although it was moved there before and no other master has it`,
      );
    }
    const ofKey = keyImports.get(key) ?? [];
    keyImports.set(key, ofKey);
    ofKey.push({ number: ++lastNumber, server: name, digest });
  });
  scene.on('key-moved', ({ name }, key, digest) => {
    const ofKey = keyImports.get(key) ?? [];
    const arrival = ofKey.findLast(({ server }) => server === name)?.number ?? 0;
    const since = Math.max(arrival, former.get(name) ?? 0);
    const imported = ofKey.filter(({ server, number }) => server !== name && number > since);
    const receiver = imported.findLast((keyImport) => keyImport.digest === digest)?.server;
    if (receiver !== undefined) {
      movedTo.set(key, receiver);
      return;
    }
    const receivers = imported.map(({ server }) => server).join(', ');
    const problem = receivers === '' ? 'no other server had taken it' : `${receivers} took another value`;
    scene.violate('migrated-keys', `${name} deletes ${key} as moved, but ${problem}`);
  });
}
