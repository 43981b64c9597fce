import { describe, expect, it } from 'vitest';
import { ServerConfig } from '../../../../src/base/config/server-config.js';
import { Listeners } from '../../../../src/instance/launch/listeners.js';
import type { Logger } from '../../../../src/base/log/logger.js';
import type { Address, ListenOptions, Listener, Network } from '../../../../src/base/platform/platform.js';
import { serverSettings } from '../../../support/tls-settings.js';
import { FakeProcess } from '../../base/config/memory-disk.js';

type Ready = Parameters<Network['listen']>[3];

/** A network that only listens, and refuses the addresses that the test chooses. */
class ListeningNetwork implements Pick<Network, 'listen'> {
  readonly open: string[] = [];
  readonly refusals = new Map<string, string>();
  readonly options: ListenOptions[] = [];

  listen(address: Address, options: ListenOptions, _onConnection: unknown, onReady: Ready): void {
    const name = 'path' in address ? address.path : `${address.host}:${address.port}`;
    this.options.push(options);
    const code = this.refusals.get(name) ?? (this.open.includes(name) ? 'EADDRINUSE' : undefined);
    if (code !== undefined) {
      onReady(Object.assign(new Error(code), { code }), null);
      return;
    }
    this.open.push(name);
    const listener: Listener = { address, close: () => void this.open.splice(this.open.indexOf(name), 1) };
    onReady(null, listener);
  }
}

class RecordingLog implements Logger {
  readonly lines: string[] = [];
  readonly debug = (text: string): void => void this.lines.push(text);
  readonly verbose = this.debug;
  readonly notice = this.debug;
  readonly warning = this.debug;
  readonly isEnabled = (): boolean => true;
}

interface Started {
  readonly config: ServerConfig;
  readonly network: ListeningNetwork;
  readonly log: RecordingLog;
  readonly listeners: Listeners;
  readonly problem: string | null;
}

function started(settings: Record<string, string[]>, refusals: Record<string, string> = {}): Started {
  const config = new ServerConfig(new FakeProcess());
  for (const [name, words] of Object.entries(settings)) expect(config.configure(name, words)).toBeNull();
  const network = new ListeningNetwork();
  for (const [name, code] of Object.entries(refusals)) network.refusals.set(name, code);
  const log = new RecordingLog();
  const listeners = new Listeners({
    network,
    config,
    log,
    onConnection: () => undefined,
    tlsSettings: () => serverSettings,
    admitsHandshake: () => true,
  });
  let problem: string | null = 'not answered';
  listeners.start((outcome) => (problem = outcome));
  return { config, network, log, listeners, problem };
}

function set(config: ServerConfig, ...pairs: [string, string][]): string | null {
  let outcome: string | null = 'not answered';
  config.set(pairs, { protectedAllowed: true, loading: false }, (error) => (outcome = error));
  return outcome;
}

describe('listening at start', () => {
  it('the port is opened on each address, and the Unix socket with its mode', () => {
    const { network, problem, listeners } = started({
      port: ['7000'],
      bind: ['*', '-::*', '10.0.0.1'],
      unixsocket: ['/tmp/s'],
      unixsocketperm: ['700'],
      'tcp-backlog': ['100'],
    });
    expect(problem).toBeNull();
    expect(network.open).toEqual(['0.0.0.0:7000', ':::7000', '10.0.0.1:7000', '/tmp/s']);
    expect(network.options[0]).toEqual({ backlog: 100 });
    expect(network.options[3]).toEqual({ backlog: 100, mode: 0o700 });
    expect(listeners.kinds).toEqual(['tcp', 'unix']);
  });

  it('an optional address and an unsupported address family may be missing', () => {
    expect(
      started({ bind: ['127.0.0.1', '-10.9.9.9'] }, { '10.9.9.9:6379': 'EADDRNOTAVAIL' }).problem,
    ).toBeNull();
    expect(started({ bind: ['127.0.0.1', '::1'] }, { '::1:6379': 'EAFNOSUPPORT' }).problem).toBeNull();
  });

  it('a start with a port that is in use fails and leaves nothing open', () => {
    const { problem, network, log } = started({ bind: ['127.0.0.1', '::1'] }, { '::1:6379': 'EADDRINUSE' });
    expect(problem).toBe('Failed listening on port 6379 (tcp), aborting.');
    expect(network.open).toEqual([]);
    expect(log.lines).toEqual([
      'Warning: Could not create server listening socket ::1:6379: Address already in use',
    ]);
  });

  it('a missing address fails the start unless it is optional', () => {
    expect(started({ bind: ['10.9.9.9'] }, { '10.9.9.9:6379': 'EADDRNOTAVAIL' }).problem).toBe(
      'Failed listening on port 6379 (tcp), aborting.',
    );
  });

  it('a start without any address to listen on fails', () => {
    expect(started({ port: ['0'] }).problem).toBe('Configured to not listen anywhere, exiting.');
    expect(started({ bind: [''] }).problem).toBe('Configured to not listen anywhere, exiting.');
  });
});

describe('listening elsewhere by CONFIG SET', () => {
  it('the server moves to another port', () => {
    const { config, network } = started({ bind: ['127.0.0.1'] });
    expect(set(config, ['port', '7001'])).toBeNull();
    expect(network.open).toEqual(['127.0.0.1:7001']);
  });

  it('only the sockets that change are opened and closed', () => {
    const { config, network } = started({ bind: ['127.0.0.1', '10.0.0.1'] });
    expect(set(config, ['bind', '127.0.0.1 10.0.0.2'])).toBeNull();
    expect(network.open).toEqual(['127.0.0.1:6379', '10.0.0.2:6379']);
  });

  it('the old sockets stay open when the new address is in use', () => {
    const { config, network } = started(
      { bind: ['127.0.0.1', '10.0.0.1'] },
      { '10.0.0.1:7001': 'EADDRINUSE' },
    );
    expect(set(config, ['maxmemory', '5'], ['port', '7001'])).toBe(
      "ERR CONFIG SET failed (possibly related to argument 'port') - Unable to listen on this port. Check server logs.",
    );
    expect(network.open).toEqual(['127.0.0.1:6379', '10.0.0.1:6379']);
    expect(config.values).toMatchObject({ port: 6379, maxmemory: 0 });
  });

  it('the old addresses are opened again when a new one on the same port fails', () => {
    const { config, network } = started({ bind: ['10.0.0.1'] }, { '10.0.0.9:6379': 'EADDRNOTAVAIL' });
    expect(set(config, ['bind', '10.0.0.9'])).toBe(
      "ERR CONFIG SET failed (possibly related to argument 'bind') - Failed to bind to specified addresses.",
    );
    expect(network.open).toEqual(['10.0.0.1:6379']);
  });

  it('the port can be closed and opened again', () => {
    const { config, network } = started({ bind: ['127.0.0.1'], unixsocket: ['/tmp/s'] });
    expect(set(config, ['port', '0'])).toBeNull();
    expect(network.open).toEqual(['/tmp/s']);
    expect(set(config, ['port', '7002'])).toBeNull();
    expect(network.open).toEqual(['/tmp/s', '127.0.0.1:7002']);
  });
});
