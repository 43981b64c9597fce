/** Recognizes the one kind of fake timers under which no socket works. */
import { runInThisContext } from 'node:vm';

/**
 * Whether the `process.nextTick` that Node's own modules call is a fake one, as with Sinon or with `toFake` of Vitest. Jest
 * fakes only that of its copy of `process`.
 */
export function hasFakeTicks(): boolean {
  return runInThisContext("'clock' in process.nextTick") as boolean;
}
