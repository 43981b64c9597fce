/** Keeps the model and the history of a topology current. It polls the members, and their events make it look at once. */
import { EventEmitter } from 'eventemitter3';
import type { ClientConnection } from '../../client/connection.js';
import type { Timer } from '../../platform/platform.js';
import { Chronicle } from '../history/chronicle.js';
import type { Failover, Step } from '../history/failovers.js';
import { assess } from '../model/assess.js';
import type { Status } from '../model/status.js';
import { printable } from '../reading/member-text.js';
import type { Probe, ProbePlatform } from '../reading/probe.js';
import type { Reading } from '../reading/reading.js';
import { Survey, type Target } from '../reading/survey.js';
import { SENTINEL_STEPS, stepOfMessage, stepsBetween } from './stock-steps.js';

const CHANNELS = {
  sentinel: [...SENTINEL_STEPS.keys(), '+vote-for-leader', '-failover-refused', '+empty-master'],
  node: ['__vedette__:failover'],
};
const SHORTEST_ROUND_MS = 1000;
/** A round is longer with many members, so that the cost stays the same. */
const ROUND_MS_PER_MEMBER = 20;
/** So many members are asked for everything in each round, in turn. */
const FULL_READINGS = 10;
/** Changes within this time are shown together. */
const SETTLING_MS = { failovers: 2, status: 50 };

export class Monitor extends EventEmitter<{ status: []; failovers: [] }> {
  readonly survey: Survey;
  status: Status;
  failovers: readonly Failover[] = [];
  private readonly chronicle = new Chronicle();
  private readonly subscriptions = new Map<Probe, ClientConnection>();
  private readonly timers = new Map<string, Timer>();
  private rounds = 0;
  private isStopped = false;

  constructor(
    private readonly platform: ProbePlatform,
    target: Target,
    private readonly cli: readonly string[],
  ) {
    super();
    this.survey = new Survey(platform, target);
    this.status = assess(this.survey.readings, cli);
  }

  /** Resolves when all members have been read. */
  async start(): Promise<void> {
    this.status = assess(await this.survey.readAll(), this.cli);
    this.survey.on('reading', (probe, previous) => this.take(probe, previous));
    this.survey.on('forgotten', (probe) => this.subscriptions.get(probe)?.close());
    for (const probe of this.survey.probes.values()) this.subscribe(probe);
    this.planRound();
  }

  stop(): void {
    this.isStopped = true;
    this.survey.close();
    for (const timer of this.timers.values()) timer.cancel();
    for (const connection of this.subscriptions.values()) connection.close();
  }

  /** Adds a step that has happened now. */
  note(step: Omit<Step, 'timeMs'>): void {
    this.chronicle.add({ ...step, timeMs: Math.round(this.platform.clock.nowMs()) });
    this.showFailovers();
  }

  private planRound(): void {
    const { probes } = this.survey;
    this.plan('round', Math.max(SHORTEST_ROUND_MS, probes.size * ROUND_MS_PER_MEMBER), () => {
      const turns = Math.ceil(probes.size / FULL_READINGS);
      if (++this.rounds % FULL_READINGS === 0) this.survey.forgetUnnamed();
      [...probes.values()].forEach(
        (probe, index) => void this.survey.read(probe, (index + this.rounds) % turns !== 0),
      );
      this.planRound();
    });
  }

  private take(probe: Probe, previous: Reading | null): void {
    const { address: observer, answer } = probe.reading!;
    const before = previous?.answer?.cluster;
    if (before && answer?.cluster && before !== answer.cluster && !answer.info.has('vedette_version')) {
      for (const step of stepsBetween(before, answer.cluster)) this.note({ ...step, observer });
    }
    // The others may know why it has stopped answering.
    if (previous?.answer && answer === null) this.readAllSoon();
    // If its host has restarted, the subscription is dead without a sign.
    if (previous?.problem && answer !== null) this.subscriptions.get(probe)?.close();
    // A suspicion is shown only while the master does not answer.
    if (!previous?.answer !== !answer) this.showFailovers();
    this.subscribe(probe);
    this.plan('status', SETTLING_MS.status + this.survey.probes.size, () => {
      this.status = assess(this.survey.readings, this.cli);
      this.emit('status');
    });
  }

  private subscribe(probe: Probe): void {
    const { address: observer, kind } = probe.options;
    const info = probe.reading?.answer?.info;
    if (info === undefined || kind === 'server' || this.subscriptions.has(probe) || this.isStopped) return;
    const connection = probe.open();
    this.subscriptions.set(probe, connection);
    connection.once('close', () => this.subscriptions.delete(probe)).subscribe(CHANNELS[kind]);
    // The confirmation of SUBSCRIBE also comes here, and brings the history up to that moment.
    connection.on('message', (message) => {
      const [type, channel, payload] = [message].flat().map((part) => printable(String(part)));
      if (type === 'message') this.readAllSoon();
      if (info.has('vedette_version')) {
        this.plan(
          `history ${observer}`,
          0,
          () => void this.chronicle.fetch(probe).then(() => this.showFailovers()),
        );
        return;
      }
      const step = type === 'message' ? stepOfMessage(channel, payload ?? '') : null;
      if (step !== null) this.note({ ...step, observer });
    });
  }

  private readAllSoon(): void {
    const { probes } = this.survey;
    this.plan('all', SETTLING_MS.status + 3 * probes.size, () =>
      probes.forEach((probe) => void this.survey.read(probe, true)),
    );
  }

  private showFailovers(): void {
    this.plan('failovers', SETTLING_MS.failovers, () => {
      this.failovers = this.chronicle.failovers(this.survey.readings);
      this.emit('failovers');
    });
  }

  /** Runs work after a delay, unless work of that name is waiting already. */
  private plan(name: string, delayMs: number, work: () => void): void {
    if (this.isStopped || this.timers.has(name)) return;
    const run = (): void => {
      this.timers.delete(name);
      work();
    };
    this.timers.set(name, this.platform.timers.after(delayMs, run));
  }
}
