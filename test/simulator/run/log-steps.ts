/** Reports the steps at which the files of an AOF change, so that faults can be aimed at them. They have no events, so their methods are wrapped. */
import type { Aof } from '../../../src/engine/persistence/aof/aof.js';
import type { Journal } from '../../../src/engine/persistence/aof/journal/journal.js';

export type LogStep = 'start' | 'checkpoint' | 'rewrite' | 'full resynchronization' | 'failed sync';

export function observeLogSteps(aof: Aof, report: (step: LogStep) => void): void {
  before(aof, 'recover', () => report('start'));
  before(aof.rewrites, 'begin', () => report('rewrite'));
  before(aof, 'suspend', () => aof.isEnabled && report('full resynchronization'));
  before(aof.directory.failedSyncs, 'record', () => report('failed sync'));
  aof.openListeners.push(() => {
    if (!aof.isOpen) return;
    const journal = Reflect.get(Reflect.get(aof, 'log') as object, 'journal') as Journal;
    before(journal, 'beginCheckpoint', () => journal.isCovered || report('checkpoint'));
  });
}

function before<Owner extends object>(owner: Owner, name: keyof Owner, listener: () => unknown): void {
  const original = (owner[name] as (...args: unknown[]) => unknown).bind(owner);
  Reflect.set(owner, name, (...args: unknown[]) => {
    listener();
    return original(...args);
  });
}
