/**
 * One connection of burst-client.ts. It sends pipelines with values of mixed sizes, and checks that each reply fits its command.
 *
 * If the master may lack room for a session, a script and the commands in flight before it may get the master's refusal
 * (docs/reference/proxy.md).
 */
import type { HostAndPort } from '../../../src/client/address.js';
import { ReplyError, type Reply } from '../../../src/client/reply.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { between, betweenOnLogScale, oneOf } from '../plan/draw.js';
import { keptByProxyBytes, keptBySessionBytes } from '../plan/knobs.js';
import type { Scene } from '../run/scene.js';
import { FORMS, login, push, type Exchange, type Form, type Step } from './burst-commands.js';
import { PacedLink, type Pace, type PacedLinkOwner } from './paced-link.js';
import { checkDisconnect } from './proxy-disconnects.js';

const FULL_SPEED: Pace = { uploadPauseMs: 0, readPauseMs: 0 };
const MAX_PIPELINE_LENGTH = 4;
/** With this many replies outstanding the connection sends no further pipeline. */
const MAX_PENDING = 8;
const SMALL_VALUE_BYTES = 400;
/** More than an exchange and its replies need besides their value. */
const OVERHEAD_BYTES = 300;
/** The errors that any command can get. checkers/each-command-once.ts judges those of reads and writes. */
const FAILURE = /^(?:EXECABORT|UNCONFIRMED|TRYAGAIN|MASTERDOWN|STALLED|MISCONF)$/;
const REFUSAL = /^(?:NOREPLICAS|NOTLEADING|LOADING)$/;
const CLOSED = new ReplyError('UNCONFIRMED The proxy has closed the connection.');
const WATCH_FAILED = new ReplyError('EXECABORT EXEC has returned null.');

interface Pending {
  readonly step: Step;
  /** Only for the last step of a read or write. */
  readonly report: ((reply: Reply) => void) | null;
}

export interface BurstOwner {
  readonly scene: Scene;
  readonly process: VirtualProcess;
  readonly proxy: HostAndPort;
  readonly maxValueBytes: number;
  acknowledgedCount: number;
}

export class BurstConnection implements PacedLinkOwner {
  isClosed = false;
  private readonly link: PacedLink;
  private readonly judgeClosing: () => void;
  private readonly ownPace: Pace;
  private readonly forms: readonly Form[];
  private readonly thinkMs: number;
  private readonly pending: Pending[] = [];
  private readonly elements = new Set<Reply>([null]);
  private pipelinesLeft: number;
  private exchangeCount = 0;
  private accessCount = 0;
  private maxBytes = 0;
  /** An upper bound for the commands, and for the replies, that have ever been in flight together. */
  private peakBytes = 0;

  constructor(
    private readonly owner: BurstOwner,
    private readonly key: string,
  ) {
    const { random, timers } = owner.process;
    const { clientPassword } = owner.scene.world;
    this.ownPace = {
      uploadPauseMs: oneOf(random, [0, 20, 200]),
      readPauseMs: oneOf(random, [0, 0, 100, 3000]),
    };
    // Some forms hide the faults of others, for example by ending the session.
    this.forms = [push, push, ...FORMS.filter(() => random.fraction() < 0.15)];
    this.thinkMs = oneOf(random, [50, 200, 1000]);
    this.pipelinesLeft = between(random, 1, 40);
    this.judgeClosing = checkDisconnect(owner.scene, `the proxy has closed the connection of ${key}`);
    this.link = new PacedLink(owner.process, owner.proxy, this);
    if (clientPassword !== null) this.link.send(this.begin(() => login(clientPassword)));
    timers.after(betweenOnLogScale(random, 1, 2000), () => this.sendPipeline());
  }

  get pace(): Pace {
    return this.owner.scene.isHealed ? FULL_SPEED : this.ownPace;
  }

  get awaitsReplies(): boolean {
    return this.pending.length > 0;
  }

  onReply(reply: Reply): void {
    const isFailure = reply instanceof ReplyError && (FAILURE.test(reply.code) || this.mayGetRefusal(reply));
    const pending = this.pending.shift();
    if (pending !== undefined && (isFailure || pending.step.fits?.(reply) === true))
      return pending.report?.(reply);
    const command = pending?.step.args.join(' ').slice(0, 80) ?? 'no command';
    this.owner.scene.violate('own-replies', `${this.key}: ${command} got ${String(reply).slice(0, 200)}`);
  }

  onClose(problem: string | null): void {
    const { scene } = this.owner;
    this.isClosed = true;
    if (problem !== null) scene.violate('own-replies', `${this.key}: ${problem}`);
    else if (this.mayExceedProxy) scene.emit('counted', 'connections closed at a limit of the proxy');
    else this.judgeClosing();
    for (const { report } of this.pending.splice(0)) report?.(CLOSED);
  }

  private mayGetRefusal({ code }: ReplyError): boolean {
    const mayLackSession = keptBySessionBytes(this.owner.scene.plan) === 0;
    return mayLackSession && REFUSAL.test(code) && this.pending.some(({ step }) => step.args[0] === 'EVAL');
  }

  private get mayExceedProxy(): boolean {
    return this.peakBytes > keptByProxyBytes(this.owner.scene.plan);
  }

  private sendPipeline(): void {
    const { random, timers } = this.owner.process;
    if (this.isClosed || this.owner.scene.areClientsStopped) return;
    if (this.pipelinesLeft === 0 && !this.awaitsReplies) {
      this.isClosed = true;
      return this.link.close();
    }
    if (this.pipelinesLeft > 0 && this.pending.length < MAX_PENDING) {
      this.pipelinesLeft--;
      const forms = Array.from({ length: between(random, 1, MAX_PIPELINE_LENGTH) }, () =>
        oneOf(random, this.forms),
      );
      this.link.send(forms.flatMap((form) => this.begin(form)));
    }
    timers.after(between(random, 1, this.thinkMs), () => this.sendPipeline());
  }

  /** Returns the commands of a new exchange. */
  private begin(form: Form): (readonly string[])[] {
    const { key, elements, pending } = this;
    const word = `${this.accessCount + 1}/${++this.exchangeCount}/${key};`;
    const value = word.padEnd(this.drawValueBytes(), word);
    const { access, steps } = form({ key, value, word, isElement: (reply) => elements.has(reply) });
    if (access === 'write') elements.add(value);
    for (const step of steps.filter(({ fits }) => fits !== null))
      pending.push({ step, report: access !== null && step === steps.at(-1) ? this.reporter(access) : null });
    this.maxBytes = Math.max(this.maxBytes, value.length);
    this.peakBytes = Math.max(this.peakBytes, pending.length * (this.maxBytes + OVERHEAD_BYTES));
    return steps.map(({ args }) => args);
  }

  /** The first value is often large, because a new connection has no session yet. */
  private drawValueBytes(): number {
    const { process, maxValueBytes } = this.owner;
    return process.random.fraction() < (this.accessCount === 0 ? 0.5 : 0.04)
      ? between(process.random, SMALL_VALUE_BYTES, maxValueBytes)
      : betweenOnLogScale(process.random, 1, SMALL_VALUE_BYTES);
  }

  private reporter(access: Exchange['access']): (reply: Reply) => void {
    const { key, owner } = this;
    const { scene } = owner;
    const [number, isWrite, sentMs] = [++this.accessCount, access === 'write', scene.nowMs];
    return (whole) => {
      let reply: Reply = Array.isArray(whole) ? whole[0] : whole;
      if (typeof reply === 'string') reply = String(parseInt(reply));
      if (isWrite) reply ??= WATCH_FAILED;
      if (typeof reply === 'number') owner.acknowledgedCount++;
      const isAtLimit = reply instanceof ReplyError && this.isAtLimit(reply);
      scene.emit('proxied', { key, number, isWrite, reply, sentMs, repliedAtMs: scene.nowMs, isAtLimit });
    };
  }

  private isAtLimit(error: ReplyError): boolean {
    if (error.message.includes('the proxy had no room')) return this.mayExceedProxy;
    // A session also has the replies whose confirmation is on its way.
    const mayExceedSession = 2 * this.peakBytes > keptBySessionBytes(this.owner.scene.plan);
    // At its limit the proxy does not wait for the master that could tell the outcome.
    return mayExceedSession || (error.code === 'UNCONFIRMED' && this.mayExceedProxy);
  }
}
