/** Keeps the model and the history of a topology current. It polls the instances, and their events trigger an immediate poll. */
import { EventEmitter } from 'eventemitter3';
import type { HostAndPort } from '../../../client/address.js';
import { STEPS } from '../../../failover/steps.js';
import type { Timer } from '../../../base/platform/platform.js';
import { findOpenAccess } from '../hardening/unauthenticated-access.js';
import { HistoryCollector } from '../history/history-collector.js';
import type { Failover, Step } from '../history/failovers.js';
import { assess } from '../model/assess-topology.js';
import type { OpenAccess, Status } from '../model/status.js';
import { splitAddress } from '../../../client/printable-text.js';
import type { InstanceProbe, ProbePlatform } from '../reading/instance-probe.js';
import type { Reading } from '../reading/instance-responses.js';
import { TopologySurvey, type Target } from '../reading/topology-survey.js';
import { FailoverObserver } from './failover-observer.js';
import type { LiveStep } from './failover-event-translation.js';

const MIN_ROUND_MS = 1000;
/** A round is longer with many instances, so that the cost stays the same. */
const ROUND_MS_PER_MEMBER = 20;
/** This many instances get a full reading in each round, in turn. */
const FULL_READINGS = 10;
/** The check for instances without a password is rare, because a protected sentinel counts it as an error. */
const ACCESS_CHECK_MS = 30_000;
/** Changes within this time are shown together. */
const SETTLING_MS = { failovers: 2, status: 50 };

export class Monitor extends EventEmitter<{ status: []; failovers: [] }> {
  readonly survey: TopologySurvey;
  status: Status;
  failovers: readonly Failover[] = [];
  private readonly observer: FailoverObserver;
  private readonly timers = new Map<string, Timer>();
  /** The latest epoch of each sentinel, and that of its latest election for each master. */
  private readonly epochs = new Map<string, string | undefined>();
  private openAccess: OpenAccess | undefined;
  private rounds = 0;
  private isStopped = false;

  /** @param observer the observer of a topology that this program has started; the monitor stops it */
  constructor(
    private readonly platform: ProbePlatform,
    target: Target,
    private readonly cli: readonly string[],
    observer?: FailoverObserver,
    private readonly historyCollector = new HistoryCollector(),
  ) {
    super();
    const { mode } = target;
    this.observer =
      observer ??
      new FailoverObserver(platform, {
        mode,
        credentialsAt: (voter) => this.survey.credentialsAt(voter, mode === 'sentinel' ? 'sentinel' : 'node'),
        voters: () => this.voters(),
      });
    this.survey = new TopologySurvey(platform, target);
    this.status = assess(this.survey.readings, cli);
  }

  /** Resolves when all members have been read. */
  async start(): Promise<void> {
    await this.survey.readAll();
    await this.checkAccess();
    this.assess();
    await Promise.all([...this.survey.probes.values()].map((probe) => this.historyCollector.fetch(probe)));
    this.failovers = this.historyCollector.failovers(this.survey.readings, this.status);
    this.survey.on('reading', (probe, previous) => this.applyReading(probe, previous));
    this.survey.on('forgotten', ({ options }) => this.observer.forget(options.address));
    this.observer.on('step', (step) => this.recordStep(step));
    this.observer.on('heard', (voter, isMessage) => {
      if (isMessage) this.readAllSoon();
      this.fetchHistory(voter);
    });
    for (const probe of this.survey.probes.values()) this.applyReading(probe, null);
    this.scheduleRound();
  }

  stop(): void {
    this.isStopped = true;
    this.survey.close();
    for (const timer of this.timers.values()) timer.cancel();
    this.observer.stop();
  }

  private assess(): void {
    const status = assess(this.survey.readings, this.cli);
    this.status = { ...status, openAccess: status.health === 'down' ? undefined : this.openAccess };
  }

  /** Members set the passwords of their instances themselves. */
  private async checkAccess(): Promise<void> {
    if (this.survey.target.group !== undefined) return;
    this.openAccess = await findOpenAccess(this.platform, this.survey, this.cli.includes('--cert'));
    this.schedule('access', ACCESS_CHECK_MS, () => void this.checkAccess());
  }

  /** The voters that respond. If a voter's host has restarted, its old subscription is dead without any sign of it. */
  private voters(): Map<string, HostAndPort> {
    const responding = [...this.survey.probes].filter(
      ([, { options, reading }]) => options.kind !== 'server' && reading?.response,
    );
    return new Map(responding.map(([address]) => [address, splitAddress(address)]));
  }

  private reportsHistory(voter: string): boolean {
    return this.survey.probes.get(voter)?.reading?.lastResponse?.info.has('vedette_version') === true;
  }

  /** Keeps the faults of masters, and the steps of instances that have no history of their own. */
  private recordStep({ eventName, detail, member: _member, ...step }: LiveStep): void {
    const epoch = this.epochOf(step, eventName, detail) ?? step.epoch;
    const isKept =
      step.event === 'fault' || step.event === 'repaired'
        ? this.status.groups.some(({ master }) => master === step.master)
        : step.master !== '' &&
          step.text !== '' &&
          STEPS[step.event].describe !== undefined &&
          !this.reportsHistory(step.observer);
    if (!isKept) return;
    // In a history, the end of a fault is the end of its suspicion.
    const event = step.event === 'repaired' ? 'cleared' : step.event;
    const kept = { ...step, event, timeMs: Math.round(step.timeMs), epoch };
    this.historyCollector.add(kept, this.survey.probes.get(step.observer)?.reading ?? null);
    this.showFailovers();
  }

  /** A stock sentinel publishes the epoch of its election in a message of its own, just before the start. */
  private epochOf(
    { observer, name, event }: Step,
    eventName: string,
    detail: string | null,
  ): string | undefined {
    const { epochs } = this;
    const election = `${observer} ${name}`;
    if (eventName === '+new-epoch') epochs.set(observer, detail ?? undefined);
    if (event === 'attempt-started') epochs.set(election, epochs.get(observer));
    return event === 'attempt-started' || event === 'elected' ? epochs.get(election) : undefined;
  }

  private fetchHistory(voter: string): void {
    const probe = this.survey.probes.get(voter);
    if (probe === undefined || !this.reportsHistory(voter)) return;
    this.schedule(
      `history ${voter}`,
      0,
      () => void this.historyCollector.fetch(probe).then(() => this.showFailovers()),
    );
  }

  private scheduleRound(): void {
    const { probes } = this.survey;
    this.schedule('round', Math.max(MIN_ROUND_MS, probes.size * ROUND_MS_PER_MEMBER), () => {
      const turns = Math.ceil(probes.size / FULL_READINGS);
      if (++this.rounds % FULL_READINGS === 0) this.survey.forgetUnnamed();
      [...probes.values()].forEach(
        (probe, index) => void this.survey.read(probe, (index + this.rounds) % turns !== 0),
      );
      this.observer.update();
      this.scheduleRound();
    });
  }

  private applyReading(probe: InstanceProbe, previous: Reading | null): void {
    const { address, response } = probe.reading!;
    if (response?.cluster) this.observer.updateView(address, response.cluster.nodes);
    if (Boolean(previous?.response) !== Boolean(response)) {
      // The other instances may know why this one has stopped responding.
      if (response === null) this.readAllSoon();
      else this.fetchHistory(address);
      this.observer.update();
    }
    this.schedule('status', SETTLING_MS.status + this.survey.probes.size, () => {
      const before = rolesIn(this.status);
      this.assess();
      this.emit('status');
      // Whether an outage has ended depends on the status.
      if (rolesIn(this.status) !== before) this.showFailovers();
    });
  }

  readAllSoon(): void {
    const { probes } = this.survey;
    this.schedule('all', SETTLING_MS.status + 3 * probes.size, () =>
      probes.forEach((probe) => void this.survey.read(probe, true)),
    );
  }

  private showFailovers(): void {
    this.schedule('failovers', SETTLING_MS.failovers, () => {
      this.failovers = this.historyCollector.failovers(this.survey.readings, this.status);
      this.emit('failovers');
    });
  }

  /** Runs work after a delay, unless work of that name is waiting already. */
  private schedule(name: string, delayMs: number, work: () => void): void {
    if (this.isStopped || this.timers.has(name)) return;
    const run = (): void => {
      this.timers.delete(name);
      work();
    };
    this.timers.set(name, this.platform.timers.after(delayMs, run));
  }
}

function rolesIn({ members }: Status): string {
  return members.map(({ address, role, group, state }) => [address, role, group, state]).join();
}
