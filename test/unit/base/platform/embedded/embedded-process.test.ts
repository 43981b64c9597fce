/** Processes within a process, in virtual time: the real code runs on the platform of a virtual process. */
import { beforeEach, describe, expect, it } from 'vitest';
import {
  CLIENTS,
  createMemoryDisk,
  EmbeddedLinks,
  EmbeddedProcess,
  ObserverNetwork,
  type EmbeddedExit,
  type LinkRule,
} from '../../../../../src/base/platform/embedded/index.js';
import type { Connection, Network } from '../../../../../src/base/platform/platform.js';
import { VirtualWorld, type VirtualProcess } from '../../../../../src/base/platform/virtual/index.js';
import { RecordingHandler } from '../recording-handler.js';
import { closeCode, send } from '../virtual-fixture.js';

const PORT = 6379;
const LIMIT_MS = 2_000_000;
const TARGET = { host: '127.0.0.1', port: PORT };

let world: VirtualWorld;
let machine: VirtualProcess;
let links: EmbeddedLinks;
let disk: ReturnType<typeof createMemoryDisk>;
let accepted: RecordingHandler[];
let exits: EmbeddedExit[];
let server: EmbeddedProcess;
let peer: EmbeddedProcess;

beforeEach(() => {
  world = new VirtualWorld({ seed: 1 });
  machine = world.createProcess('machine');
  links = new EmbeddedLinks(machine);
  disk = createMemoryDisk(machine);
  accepted = [];
  exits = [];
  server = embedded('server');
  peer = embedded('peer');
  listen(server);
});

function embedded(name: string): EmbeddedProcess {
  disk.disk.makeDirectorySync(`/${name}`);
  return new EmbeddedProcess(machine, {
    name,
    links,
    fileSystem: disk.fileSystem,
    workingDirectory: `/${name}`,
    onOutput: () => undefined,
    onExit: (exit) => exits.push(exit),
  });
}

/** Gives each accepted connection a handler that sends its input back. */
function listen(process: EmbeddedProcess): void {
  let isListening = false;
  process.network.listen(
    TARGET,
    {},
    (connection) => {
      const handler = new RecordingHandler();
      handler.connection = connection;
      connection.handler = handler;
      handler.onDataHook = () => send(handler, `<${handler.received.slice(-1)}>`);
      accepted.push(handler);
    },
    (_error, listener) => (isListening = listener !== null),
  );
  until(() => isListening);
}

function open(network: Network): RecordingHandler {
  const handler = new RecordingHandler();
  handler.connection = network.connect(TARGET, {}, handler);
  return handler;
}

function opened(network: Network): RecordingHandler {
  const handler = open(network);
  until(() => handler.connected);
  return handler;
}

function until(condition: () => boolean): number {
  return world.runUntil(condition, LIMIT_MS);
}

/** Long enough for everything that is not delayed by a fault. */
function settle(): void {
  world.advance(500);
}

const CUT: LinkRule = { isCut: (from, to) => `${from} ${to}`.includes('server'), delayMs: () => 0 };

describe('an embedded process', () => {
  it('without faults a process can connect to others and to outside programs', () => {
    for (const network of [peer.network, machine.network]) {
      const client = opened(network);
      send(client, 'a');
      until(() => client.received === '<a>');
      client.connection.end();
      until(() => client.closed);
      expect(client.closeError).toBeNull();
    }
    until(() => accepted.every(({ ended }) => ended));
  });

  it('a paused process accepts connections and replies when it continues', () => {
    const old = opened(peer.network);
    server.pause();
    const young = opened(machine.network);
    send(old, 'a');
    send(young, 'b');
    settle();
    expect([old.received, young.received]).toEqual(['', '']);
    server.resume();
    until(() => old.received === '<a>' && young.received === '<b>');
  });

  it('timers wait while the process is paused, and repeating ones fire once afterwards', () => {
    const fired: string[] = [];
    server.timers.after(10, () => fired.push('once'));
    server.timers.every(10, () => fired.push('again'));
    server.timers.after(20, () => fired.push('cancelled')).cancel();
    server.pause();
    world.advance(55);
    expect(fired).toEqual([]);
    server.resume();
    world.advance(1);
    expect(fired).toEqual(['once', 'again']);
    world.advance(10);
    expect(fired).toEqual(['once', 'again', 'again']);
  });

  it('a sleeping process is busy, and the surrounding process is not', () => {
    const client = opened(machine.network);
    server.processes.blockingSleep(1000);
    send(client, 'a');
    world.advance(900);
    expect(client.received).toBe('');
    until(() => client.received === '<a>');
    expect(world.nowMs).toBeGreaterThanOrEqual(1000);
  });

  it('a killed process has its connections reset and runs no more code', () => {
    const client = opened(machine.network);
    const fired: string[] = [];
    server.timers.every(1, () => fired.push('tick'));
    server.timers.endOfTurn(() => fired.push('turn'));
    server.kill();
    until(() => client.closed);
    expect(closeCode(client)).toBe('ECONNRESET');
    expect(fired).toEqual([]);
    expect(accepted[0]!.closeCount).toBe(0);
    expect(exits).toEqual([{ code: null, signal: 'SIGKILL' }]);
    const late = open(machine.network);
    until(() => late.closed);
    expect(closeCode(late)).toBe('ECONNREFUSED');
  });

  it('a killed process loses its unsynced data, and other processes lose nothing', () => {
    for (const process of [server, peer]) {
      process.disk.replaceFileSync('synced', Buffer.from('kept'), 0o644);
      process.disk.writeFileSync('unsynced', Buffer.from('gone'));
    }
    server.kill();
    expect(disk.disk.listDirectorySync('/server')).toEqual(['synced']);
    expect(disk.disk.listDirectorySync('/peer')).toEqual(['synced', 'unsynced']);
  });

  it('a process receives only its own signals, and ends at those without a listener', () => {
    const heard: string[] = [];
    server.processes.onSignal('SIGTERM', () => heard.push('SIGTERM'));
    server.signal('SIGTERM');
    expect(heard).toEqual(['SIGTERM']);
    peer.signal('SIGTERM');
    settle();
    expect(exits).toEqual([{ code: null, signal: 'SIGTERM' }]);
    expect(machine.isAlive && server.isAlive).toBe(true);
  });

  it('a process has its own working directory', () => {
    server.disk.makeDirectorySync('below');
    server.processes.changeDirectory('below');
    expect(server.disk.absolutePath('file')).toBe('/server/below/file');
    expect(peer.disk.absolutePath('file')).toBe('/peer/file');
    expect(machine.processes.workingDirectory).toBe('/machine');
  });
});

describe('a cut link', () => {
  it('stops an outside client whose local port a connection inside has too, for another target', () => {
    const client = opened(machine.network);
    links.opened({ localPort: client.connection.localPort, remotePort: PORT + 1 } as Connection);
    links.apply(CUT);
    send(client, 'a');
    settle();
    expect(client.received).toBe('');
    links.heal();
    until(() => client.received === '<a>');
  });

  it('data sent in both directions during a cut is delivered in order when the link heals', () => {
    const client = opened(peer.network);
    links.apply(CUT);
    send(client, 'a');
    send(client, 'b');
    send(accepted[0]!, 'from server ');
    settle();
    expect([client.received, accepted[0]!.received]).toEqual(['', '']);
    links.heal();
    until(() => accepted[0]!.received === 'ab' && client.received.startsWith('from server <'));
  });

  it('connections cannot be established during a cut', () => {
    links.apply(CUT);
    const client = open(peer.network);
    send(client, 'a');
    settle();
    expect([client.connected, accepted.length]).toEqual([false, 0]);
    links.heal();
    until(() => client.received === '<a>');
  });

  it('a connection attempt during a cut fails after two minutes, as a real one does', () => {
    links.apply(CUT);
    const client = open(peer.network);
    const tookMs = until(() => client.closed);
    expect(closeCode(client)).toBe('ETIMEDOUT');
    expect(tookMs).toBeGreaterThan(120_000);
  });

  it('a connection that could not send for a quarter of an hour breaks', () => {
    const client = opened(peer.network);
    links.apply(CUT);
    send(client, 'a');
    until(() => client.closed);
    expect(closeCode(client)).toBe('ETIMEDOUT');
    links.heal();
    until(() => accepted[0]!.closed || accepted[0]!.ended);
    expect(accepted[0]!.received).toBe('');
  });

  it('the death of the other side is not noticed before the link heals', () => {
    const client = opened(peer.network);
    links.apply(CUT);
    server.kill();
    settle();
    expect(client.closed).toBe(false);
    links.heal();
    until(() => client.closed);
    expect(closeCode(client)).toBe('ECONNRESET');
  });

  it('a connection that is closed during a cut closes at the other side when the link heals', () => {
    const client = opened(peer.network);
    links.apply(CUT);
    send(client, 'a');
    client.connection.end();
    until(() => client.closed);
    expect(accepted[0]!.ended).toBe(false);
    links.heal();
    until(() => accepted[0]!.ended);
    expect(accepted[0]!.received).toBe('a');
  });

  it("a writer has to wait when a kernel's buffer would be full", () => {
    const client = opened(peer.network);
    links.apply(CUT);
    const bytes = Buffer.alloc(400 * 1024, 'x');
    client.connection.write(bytes);
    // The writer may only reuse a buffer when nothing is buffered. Here it may not, but the bytes were copied anyway.
    expect(client.connection.bufferedBytes).toBeGreaterThan(0);
    links.heal();
    until(() => accepted[0]!.received.length === bytes.length && client.drainCount === 1);
    expect(client.connection.bufferedBytes).toBe(0);
  });

  it('a cut applies to outside programs if the rule names them, and never to the observer', () => {
    const outside = opened(machine.network);
    const observer = opened(new ObserverNetwork(machine.network, links));
    const inside = opened(peer.network);
    links.apply({ isCut: (from, to) => [from, to].includes(CLIENTS), delayMs: () => 0 });
    for (const client of [outside, observer, inside]) send(client, 'a');
    until(() => observer.received === '<a>' && inside.received === '<a>');
    settle();
    expect(outside.received).toBe('');
    links.heal();
    until(() => outside.received === '<a>');
  });
});

describe('a slow link', () => {
  it('a slow link delays both directions and keeps the order when it becomes fast again', () => {
    const client = opened(peer.network);
    links.apply({ isCut: () => false, delayMs: () => 100 });
    send(client, 'a');
    const tookMs = until(() => client.received === '<a>');
    expect(tookMs).toBeGreaterThanOrEqual(200);
    expect(tookMs).toBeLessThan(210);
    send(client, 'b');
    links.heal();
    send(client, 'c');
    until(() => accepted[0]!.received === 'abc');
  });

  it('a slow link also delays outside programs', () => {
    links.apply({ isCut: () => false, delayMs: () => 100 });
    const client = opened(machine.network);
    send(client, 'a');
    expect(until(() => client.received === '<a>')).toBeGreaterThanOrEqual(200);
  });
});

describe('lost replies', () => {
  const MUTE: LinkRule = { isCut: () => false, delayMs: () => 0, losesReplies: (of) => of === 'server' };

  it.each(['inside', 'outside'])(
    'no program %s gets the lost replies, and the connection breaks when the fault ends',
    (where) => {
      const { network } = where === 'inside' ? peer : machine;
      const client = opened(network);
      const quiet = opened(network);
      links.apply(MUTE);
      send(client, 'a');
      until(() => accepted[0]!.received === 'a');
      settle();
      expect([client.received, client.closed]).toEqual(['', false]);
      links.heal();
      until(() => client.closed);
      expect(closeCode(client)).toBe('ECONNRESET');
      // If no reply was lost, the connection continues normally.
      send(quiet, 'b');
      until(() => quiet.received === '<b>');
    },
  );

  it('lost replies of a member do not affect its own requests to others', () => {
    links.apply({ ...MUTE, losesReplies: (of) => of === 'peer' });
    const client = opened(peer.network);
    send(client, 'a');
    until(() => client.received === '<a>');
  });
});
