import { expect, it } from 'vitest';
import { ServerConfig } from '../../../../src/base/config/server-config.js';
import { SystemdSupervision } from '../../../../src/instance/launch/systemd-supervision.js';
import type { ChildOptions, Processes } from '../../../../src/base/platform/platform.js';
import { TestServer } from '../../../support/test-server.js';
import { FakeProcess } from '../../base/config/memory-disk.js';

interface Begun {
  readonly supervision: SystemdSupervision | null;
  readonly log: string[];
  /** The messages to systemd. */
  readonly sent: string[];
  /** Sends output of the program that passes the messages on. */
  complain(text: string): void;
}

function begin(supervised: string, environment: Record<string, string>): Begun {
  const config = new ServerConfig(new FakeProcess());
  config.configure('supervised', [supervised]);
  const log: string[] = [];
  const sent: string[] = [];
  let options: ChildOptions = {};
  const spawn: Processes['spawn'] = (_path, _args, given) => {
    options = given;
    return {
      pid: 2,
      write: (text) => void sent.push(text),
      kill: () => undefined,
      endInput: () => undefined,
      unref: () => undefined,
    };
  };
  const write = (line: string): number => log.push(line);
  const logger = { debug: write, verbose: write, notice: write, warning: write, isEnabled: () => true };
  const supervision = SystemdSupervision.begin(config, { environment, spawn }, logger);
  return { supervision, log, sent, complain: (text) => options.onOutput?.('stderr', text) };
}

const UNDER_SYSTEMD = { NOTIFY_SOCKET: '/run/systemd/notify' };

it.each([
  ['no', UNDER_SYSTEMD, []],
  ['auto', {}, []],
  ['systemd', {}, ['systemd supervision error: NOTIFY_SOCKET not found!']],
  ['upstart', UNDER_SYSTEMD, ['Supervision by upstart is not supported.']],
])('with `supervised %s` and %j no reports are sent', (supervised, environment, lines) => {
  const { supervision, log, sent } = begin(supervised, environment);
  expect(supervision).toBeNull();
  expect(log).toEqual(lines);
  expect(sent).toEqual([]);
});

it('the log says which settings the unit needs, and why a message could not be sent', () => {
  const { log, complain } = begin('auto', UNDER_SYSTEMD);
  expect(log).toEqual([expect.stringContaining('NotifyAccess=all')]);
  complain('sh: 1: systemd-notify: not found\n');
  expect(log.at(-1)).toBe('systemd supervision error: sh: 1: systemd-notify: not found');
});

it('a new status is reported, and the old one again when a shutdown was cancelled', () => {
  const { supervision, sent } = begin('systemd', UNDER_SYSTEMD);
  const test = new TestServer({ save: '900 1' });
  let status = 'waiting';
  supervision?.ready({ server: test.server, status: () => status });
  test.advance(1000);
  status = 'serving';
  test.advance(1000);
  test.server.shutdown.addParticipant({ finish: (_options, done) => done(false) });
  test.server.shutdown.begin({ save: 'default', now: true, force: false }, () => undefined);
  test.advance(1000);
  expect(sent).toEqual([
    'STATUS=Redis is loading...\n',
    'STATUS=waiting\n',
    'READY=1\n',
    'STATUS=serving\n',
    'STOPPING=1\n',
    'STATUS=Saving the final RDB snapshot\n',
    'STATUS=serving\n',
  ]);
});
