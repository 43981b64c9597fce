/** A client of `vedette serve` that makes, changes and deletes users, and changes settings. Each value is used once. */
import { ClientConnection } from '../../../src/client/connection.js';
import { ReplyError } from '../../../src/client/reply.js';
import type { Timer } from '../../../src/base/platform/platform.js';
import type { SeededRandom, VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { CLIENT_PORT } from '../../../src/member/model/member-list.js';
import { between, oneOf } from '../plan/draw.js';
import type { Scene } from '../run/scene.js';
import type { RunClient } from './client.js';

/** No rule depends on these directives, and no default reaches the first value. */
const DIRECTIVES = ['acllog-max-len', 'slowlog-max-len'] as const;
const FIRST_VALUE = 1000;
/** The client moves on to another user after this many changes, so that some users keep an old value to the end. */
const CHANGES_PER_USER = 6;
const CONNECT_MS = 1000;
/** Longer than a member waits for its turn or for the others. */
const CALL_TIMEOUT_MS = 6000;

export type ChangedSubject =
  | { readonly kind: 'user'; readonly name: string }
  | { readonly kind: 'setting'; readonly name: (typeof DIRECTIVES)[number] };

export interface SentChange {
  readonly subject: ChangedSubject;
  /** The value of a directive, or the only pattern of a user's keys; null deletes the user. */
  readonly value: number | null;
  /** `refused`: the error guarantees that nothing has changed. */
  outcome: 'unknown' | 'refused' | 'acknowledged';
  repliedAtMs: number;
}

export class AdminClient implements RunClient {
  acknowledgedCount = 0;
  private readonly random: SeededRandom;
  private sentCount = 0;
  private connection: ClientConnection | null = null;
  private timer: Timer | null = null;
  private isStopped = false;

  constructor(
    private readonly scene: Scene,
    private readonly process: VirtualProcess,
    private readonly hosts: () => readonly string[],
    private readonly thinkMs: number,
  ) {
    this.random = scene.world.virtualWorld.randomFor('changes');
  }

  get name(): string {
    return this.process.name;
  }

  start(): void {
    if (this.isStopped) return;
    this.timer = this.process.timers.after(between(this.random, 1, 2 * this.thinkMs), () =>
      this.send(this.drawChange()),
    );
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
    this.connection?.close();
  }

  private drawChange(): SentChange {
    const { random } = this;
    const number = this.sentCount++;
    const subject: ChangedSubject = random.chance(0.4)
      ? { kind: 'setting', name: oneOf(random, DIRECTIVES) }
      : { kind: 'user', name: `user-${Math.floor(number / CHANGES_PER_USER)}` };
    const value = subject.kind === 'user' && random.chance(0.3) ? null : FIRST_VALUE + number;
    return { subject, value, outcome: 'unknown', repliedAtMs: Infinity };
  }

  private send(change: SentChange): void {
    const { scene } = this;
    const connection = this.connect();
    const command = commandOf(change);
    scene.emit('change-sent', change);
    connection.ask(command, (error, reply) => {
      if (error === null && !(reply instanceof ReplyError)) change.outcome = 'acknowledged';
      else if (reply instanceof ReplyError && reply.code === 'TRYAGAIN') change.outcome = 'refused';
      change.repliedAtMs = scene.nowMs;
      scene.emit('counted', `changes of users and settings: ${change.outcome}`);
      scene.emit('noted', `${command.join(' ')}: ${error?.message ?? String(reply)}`);
      if (change.outcome === 'acknowledged') this.acknowledgedCount++;
      // The nodes of a cluster make changes themselves, so the client also leaves one that works.
      if (change.outcome !== 'acknowledged' || this.random.chance(0.3)) connection.close();
      this.start();
    });
  }

  private connect(): ClientConnection {
    if (this.connection?.isClosed === false) return this.connection;
    const { world } = this.scene;
    this.connection = new ClientConnection(this.process, {
      address: { host: world.address(oneOf(this.random, this.hosts())), port: CLIENT_PORT },
      password: world.clientPassword ?? undefined,
      connectTimeoutMs: CONNECT_MS,
      callTimeoutMs: CALL_TIMEOUT_MS,
    });
    return this.connection;
  }
}

function commandOf({ subject: { kind, name }, value }: SentChange): string[] {
  if (kind === 'setting') return ['CONFIG', 'SET', name, String(value)];
  return value === null ? ['ACL', 'DELUSER', name] : ['ACL', 'SETUSER', name, 'reset', 'on', `~${value}`];
}
