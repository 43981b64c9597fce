/** Operator mistakes and disk faults at one member of a healthy group. None may affect the other members. */
import type { DiskOperation } from '../../../src/base/platform/virtual/index.js';
import { CORRUPTIBLE_FILES, corruptFiles, readFiles, writeFiles } from './file-corruption.js';
import type { ServedOptions, ServedWorld } from './served-world.js';
import { divergeAndRepair } from './divergence.js';

const STOP_MS = 30_000;

export interface AppliedMistake {
  /** The machines that must not be ready and must report why, and the title of their error. Null if the member repairs itself. */
  readonly expectedError: { readonly hosts: readonly string[]; readonly title: string } | null;
  /** The machines outside the group that have been started. */
  readonly outsiders: readonly string[];
  /** Applies the fix that the error recommends. */
  readonly fix: () => void;
}

type MistakeFactory = (world: ServedWorld, victim: string) => AppliedMistake;

export const MISTAKES = {
  'copied folders': (world, victim) => {
    const { options } = world.machine(victim);
    const originals = [...options.members, ...(options.witnesses ?? [])];
    const names = new Map(originals.map((host) => [host, outsiderFor(world, host)]));
    const renamed = (hosts: readonly string[] = []): string[] => hosts.map((host) => names.get(host) ?? host);
    const list = { members: renamed(options.members), witnesses: renamed(options.witnesses) };
    for (const [host, copy] of names) startCopy(world, host, copy, list);
    return withOutsiders(world, renamed(originals), 'A member has a copied data directory');
  },
  'copy of one folder': (world, victim) => {
    const { members, witnesses = [] } = world.machine(victim).options;
    const copy = outsiderFor(world, victim);
    const renamed = (hosts: readonly string[]): string[] =>
      hosts.map((host) => (host === victim ? copy : host));
    startCopy(world, victim, copy, { members: renamed(members), witnesses: renamed(witnesses) });
    return withOutsiders(world, [copy], 'A member has a copied data directory');
  },
  'cloned machine': (world, victim) => {
    const clone = outsiderFor(world, victim);
    startCopy(world, victim, clone, { self: victim });
    return withOutsiders(world, [clone], 'A member has a copied data directory');
  },
  'list of one': (world, victim) => {
    const { options } = world.machine(victim);
    const restart = (change: Partial<typeof options>): void => {
      world.terminate(victim);
      world.until(() => !world.isRunning(victim), STOP_MS);
      world.start(victim, { ...options, ...change });
    };
    restart({ members: [victim], witnesses: [], isCluster: false });
    return {
      expectedError: { hosts: [victim], title: 'A member has the wrong member list' },
      outsiders: [],
      fix: () => restart({}),
    };
  },
  'damaged log': corrupt(CORRUPTIBLE_FILES.log),
  'damaged snapshot': corrupt(CORRUPTIBLE_FILES.snapshot),
  'damaged manifest': corrupt(CORRUPTIBLE_FILES.manifest),
  'damaged vote': corrupt(CORRUPTIBLE_FILES.vote),
  'damaged state': corrupt(CORRUPTIBLE_FILES.state),
  'damaged configuration': corrupt(CORRUPTIBLE_FILES.configuration),
  'flipped bit in memory': (world, victim) => {
    divergeAndRepair(world, victim);
    return { expectedError: null, outsiders: [], fix: () => undefined };
  },
  'full disk': failDisk('ENOSPC', ['write']),
  'read-only disk': failDisk('EROFS', ['write', 'rename', 'unlink', 'mkdir']),
} satisfies Record<string, MistakeFactory>;

export type MistakeName = keyof typeof MISTAKES;

export function copyDirectory(world: ServedWorld, from: string, to: string): void {
  writeFiles(world, to, readFiles(world, from, /./));
}

function outsiderFor(world: ServedWorld, host: string): string {
  return world.virtualWorld.host(`copy-${Math.round(world.nowMs)}-${host}`).name;
}

function startCopy(world: ServedWorld, host: string, copy: string, change: Partial<ServedOptions>): void {
  const { options, passwords } = world.machine(host);
  copyDirectory(world, host, copy);
  world.start(copy, { ...options, ...change }, passwords);
}

function withOutsiders(world: ServedWorld, hosts: readonly string[], title: string): AppliedMistake {
  const fix = (): void => {
    for (const host of hosts) {
      world.loseDisk(host);
      world.machines.delete(host);
    }
  };
  return { expectedError: { hosts, title }, outsiders: hosts, fix };
}

function corrupt(pattern: RegExp): MistakeFactory {
  return (world, victim) => {
    world.kill(victim);
    corruptFiles(world, victim, pattern);
    world.start(victim);
    return { expectedError: null, outsiders: [], fix: () => undefined };
  };
}

function failDisk(code: string, operations: readonly DiskOperation[]): MistakeFactory {
  return (world, victim) => {
    const { faults } = world.virtualWorld.host(victim).disk;
    const removals = operations.map((operation) => faults.add({ operation, code }));
    const expectedError = { hosts: [victim], title: 'A member has a full or failing disk' };
    return { expectedError, outsiders: [], fix: () => removals.forEach((remove) => remove()) };
  };
}
