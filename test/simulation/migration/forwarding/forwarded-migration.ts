/** A migration from a Sentinel group to members of `vedette serve` with a sidecar, whose steps and faults a test or a seed chooses. */
import { setImmediate } from 'node:timers/promises';
import { runVedette } from '../../../../src/apps/vedette/program.js';
import type { CommandSpec } from '../../../../src/engine/server/dispatch/command.js';
import { PASSWORD, ServedWorld } from '../../../simulator/serve/served-world.js';
import {
  basicServerLines,
  MASTER_NAME,
  SENTINEL_PORT,
  SERVER_PORT,
} from '../../../simulator/world/simulated-sentinels.js';
import { ScriptedTerminal } from '../../../support/scripted-terminal.js';
import { connect, formed, THREE } from '../../../support/served-calls.js';
import { runVedetteIn } from '../../../support/virtual-commands.js';
import { Application } from './application.js';

const TICK_MS = 2;
/** A switch begins within this time of its step's start. */
const HURRY_MS = 250;
const STEP_LIMIT_MS = 90_000;
const SOURCES = ['s1', 's2'];
export const REPLICA_PORT = 6380;
const SIDECAR = 'side';

const NO_SESSIONS: CommandSpec = {
  name: 'session',
  summary: 'Replies as Redis does.',
  since: '7.2.0',
  group: 'connection',
  arity: -1,
  flags: ['no_auth', 'loading', 'stale'],
  handler: ({ reply }) => reply.error("ERR unknown command 'SESSION'"),
};

export interface RunningStep {
  /** Null while it runs, and after a kill. */
  status: number | null;
  isAlive: boolean;
  readonly output: string;
  kill(): void;
  /** Sends SIGINT. */
  interrupt(): void;
}

export interface SourceOptions {
  /** Without sessions the source stands for Redis. */
  readonly hasSessions?: boolean;
  readonly password?: string;
  readonly hasSentinel?: boolean;
}

export class ForwardedMigration {
  readonly world: ServedWorld;
  readonly log: string[] = [];
  application: Application | null = null;
  /** The operator's login at the source. */
  user = '';
  password: string;
  from: string;
  private readonly failures: unknown[] = [];
  private stepCount = 0;

  constructor(
    seed: string,
    { hasSessions = false, password = PASSWORD, hasSentinel = true }: SourceOptions = {},
  ) {
    const world = (this.world = formed(THREE, new ServedWorld({ seed })));
    const { components } = world;
    this.password = password;
    const common = [`requirepass ${password}`, `masterauth ${password}`, 'repl-backlog-size 4mb'];
    components.onComposed.push(({ name }, { server }) => {
      if (!hasSessions && SOURCES.includes(name)) server.commands.registerUnlisted(NO_SESSIONS);
    });
    for (const name of SOURCES) {
      const lines = [...basicServerLines(name === 's1' ? null : components.address('s1')), ...common];
      components.add({ name, kind: 'server', port: SERVER_PORT, lines });
    }
    const lines = [
      `port ${SENTINEL_PORT}`,
      'bind *',
      `sentinel monitor ${MASTER_NAME} ${components.address('s1')} ${SERVER_PORT} 1`,
      `sentinel auth-pass ${MASTER_NAME} ${password}`,
      `sentinel down-after-milliseconds ${MASTER_NAME} 1000`,
    ];
    world.advance(300);
    if (hasSentinel) components.add({ name: 'sentinel', kind: 'sentinel', port: SENTINEL_PORT, lines });
    this.from = hasSentinel ? `${components.address('sentinel')}:${SENTINEL_PORT}` : components.address('s1');
    world.startSidecarProxy(SIDECAR, THREE, { proxy: { replicaPort: REPLICA_PORT } });
    world.advance(1500);
  }

  get sourceMaster(): string {
    const { components } = this.world;
    const isMaster = (name: string): boolean => components.member(name).dataService?.server.role === 'master';
    return SOURCES.find(isMaster) ?? '';
  }

  /** A logged-in connection to a proxy or to a server of the source. */
  connect(host: string): ReturnType<typeof connect> {
    const request = connect(this.world, host);
    request('AUTH', SOURCES.includes(host) ? this.password : PASSWORD);
    return request;
  }

  /** Whether the source's master refuses writes. */
  get isFenced(): boolean {
    const { config } = this.world.components.service(this.sourceMaster).server;
    return config.values['min-replicas-to-write'] > 0;
  }

  /** The output of `vedette status` for the group. */
  async status(): Promise<string> {
    const { output } = await runVedetteIn(this.world.virtualWorld, ['status', `redis://:${PASSWORD}@a`]);
    return output.replaceAll(/\s+/g, ' ');
  }

  note(text: string): void {
    this.log.push(`${Math.round(this.world.nowMs)} ms: ${text}`);
  }

  start(line: string): RunningStep {
    const { virtualWorld } = this.world;
    const process = virtualWorld.createProcess(`migrate-${++this.stepCount}`, { host: 'operator' });
    const terminal = new ScriptedTerminal(false);
    const from = `redis://${this.user}:${this.password}@${this.from}`;
    const sides = ['--from', from, '--to', `redis://:${PASSWORD}@a,b,c`, '--timeout', '1s', '--wait', '5s'];
    const end = (how: string): void => {
      if (running.isAlive)
        this.note(`${line} ${how}\n${running.output.replace(/^(?=.)/gm, '    ')}`.trimEnd());
      running.isAlive = false;
      process.kill();
    };
    const running: RunningStep = {
      status: null,
      isAlive: true,
      get output() {
        return terminal.output + terminal.errors;
      },
      kill: () => end('is killed'),
      interrupt: () => {
        process.signal('SIGINT');
        if (!process.isAlive) end('is ended by SIGINT');
      },
    };
    this.note(`${line} starts`);
    if (/^(cutover|rollback)/.test(line)) this.application?.hurry(HURRY_MS);
    runVedette(process, terminal, ['migrate', ...line.split(' '), ...sides]).then(
      (status) => {
        running.status = status;
        end(`exits with ${status}`);
      },
      (error: unknown) => this.failures.push(error),
    );
    return running;
  }

  /** Waits until the step ends, or until a follower has caught up. */
  async finish(running: RunningStep): Promise<RunningStep> {
    await this.pass(STEP_LIMIT_MS, () => !running.isAlive || running.output.includes('Following'));
    return running;
  }

  /** Resolves to the output. A follower has the status null, and keeps running. */
  async run(status: number | null, line: string): Promise<string> {
    const running = await this.finish(this.start(line));
    if (running.status !== status)
      throw new Error(`${line} has the status ${running.status}: ${running.output}`);
    return running.output.replaceAll(/\s+/g, ' ');
  }

  /** @throws Error as soon as the application sees a violation */
  async pass(ms: number, isDone = (): boolean => false): Promise<void> {
    const { world } = this;
    for (const endMs = world.nowMs + ms; world.nowMs < endMs && !isDone();) {
      world.advance(TICK_MS);
      await setImmediate();
      if (this.failures.length > 0) throw this.failures[0];
      this.expectNoViolation();
    }
  }

  /** Copies the source, switches the forwarding on, and gives an application the group's addresses. */
  async moveApplication(): Promise<Application> {
    await this.run(null, 'follow');
    await this.run(0, 'forward');
    this.application = new Application(this.world.virtualWorld, ['a', 'b', SIDECAR]);
    await this.pass(400);
    return this.application;
  }

  /** Ends the application, and checks the data of the side that serves it. */
  async expectAllWritesAt(side: 'source' | 'target'): Promise<void> {
    const application = this.application!;
    await this.pass(1000);
    application.stop();
    await this.pass(30_000, () => application.isIdle);
    await this.pass(100);
    const request =
      side === 'source'
        ? this.connect(this.sourceMaster)
        : connect(this.world, this.world.masters[0], 16_379);
    request('AUTH', PASSWORD);
    application.checkData((key) => (request('LRANGE', key, '0', '-1') as string[]).map(Number));
    this.expectNoViolation();
  }

  /** The sidecar reaches only the source and the application, so it misses any switch. */
  isolateSidecar(forMs: number): void {
    this.note(`the sidecar is cut off from the group for ${forMs} ms`);
    this.after(forMs, this.world.virtualWorld.network.partition([SIDECAR], THREE.members));
  }

  crashTargetMaster(): void {
    const [host] = this.world.masters;
    if (host === undefined) return;
    this.note(`the server of ${host} crashes`);
    this.world.killComponent(host, 'server');
  }

  switchSourceMaster(): void {
    this.note('the source switches over');
    this.world.components.send(
      'sentinel',
      ['SENTINEL', 'FAILOVER', MASTER_NAME, 'COORDINATED'],
      () => undefined,
    );
  }

  /** The server returns as a replica when the sentinel has replaced it. */
  crashSourceMaster(): void {
    const { components } = this.world;
    const name = this.sourceMaster;
    this.note(`${name} crashes`);
    this.application?.onSourceCrash();
    components.kill(name);
    const restart = (): void => {
      const successor = this.sourceMaster;
      if (successor === '') return this.after(200, restart);
      const member = components.member(name);
      const path = member.configPath;
      member.host.disk.put(
        path,
        `${member.fileText(path)}\nreplicaof ${components.address(successor)} ${SERVER_PORT}\n`,
      );
      components.restart(name);
    };
    this.after(200, restart);
  }

  private after(ms: number, run: () => void): void {
    this.world.virtualWorld.scheduleAt(this.world.nowMs + ms, null, run);
  }

  private expectNoViolation(): void {
    const violation = this.application?.violation ?? null;
    if (violation !== null) throw new Error([violation, ...this.log].join('\n'));
  }
}
