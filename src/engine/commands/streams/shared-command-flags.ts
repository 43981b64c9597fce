/** The traits that the declarations of the stream commands share. */
import { keyAt } from '../../server/dispatch/command.js';
import { commandsWith } from '../declaration.js';

export const reads = commandsWith({
  group: 'stream',
  complexity: 'O(N) in the entries returned',
  flags: ['readonly'],
  keys: [keyAt(1, 'RO', 'access')],
});

export const updates = commandsWith({
  group: 'stream',
  complexity: 'O(log(N)) per id',
  flags: ['write', 'fast'],
  keys: [keyAt(1, 'RW', 'update')],
});

export const DELETES = { keys: [keyAt(1, 'RW', 'delete')] };
export const GROWS = { complexity: 'O(1)', flags: ['write', 'denyoom', 'fast'] } as const;
export const VARIES = { tips: ['nondeterministic_output'] };

export const CONTAINER = {
  since: '5.0.0',
  group: 'stream',
  complexity: 'Depends on the subcommand',
  arity: -2,
  flags: [],
};
export const describes = commandsWith({ group: 'stream', complexity: 'O(1)', flags: ['loading', 'stale'] });
