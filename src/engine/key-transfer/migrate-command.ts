/** The declaration of MIGRATE. */
import { keyAt, type CommandHandler, type CommandSpec } from '../server/dispatch/command.js';
import { keyPositions } from './migrate-arguments.js';

export function migrateCommand(handler: CommandHandler): CommandSpec {
  return {
    name: 'migrate',
    syntax:
      'host port:integer key-selector<key@0|""(empty-string)> destination-db:integer timeout:integer [COPY^3.0.0] [REPLACE^3.0.0] [authentication<AUTH=auth/password^4.0.7|AUTH2=auth2{username password}^6.0.0>] [KEYS=keys@1/key...^3.0.6]',
    summary: 'Moves keys to another server.',
    since: '2.6.0',
    changes: [
      '3.0.0 the options `COPY` and `REPLACE`',
      '3.0.6 the option `KEYS`',
      '4.0.7 the option `AUTH`',
      '6.0.0 the option `AUTH2`',
    ],
    group: 'generic',
    complexity: 'That of DUMP and DEL here and of RESTORE there, for each key',
    arity: -6,
    // Redis has neither no_multi nor noscript here. They are needed because this MIGRATE blocks its client.
    flags: ['write', 'movablekeys', 'no_multi', 'noscript'],
    categories: ['dangerous'],
    tips: ['nondeterministic_output'],
    keys: [
      keyAt(3, 'RW', 'access', 'delete'),
      {
        flags: ['RW', 'access', 'delete', 'incomplete'],
        begin: { keyword: 'KEYS', startFrom: -2 },
        find: { lastKey: -1, step: 1, limit: 0 },
      },
    ],
    findKeys: (request) => keyPositions(request.texts()),
    handler,
  };
}
