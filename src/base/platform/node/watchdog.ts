/** A second thread that monitors the work of the main thread through shared memory. */
import { rmSync, writeFileSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import type { Watchdog, WatchdogOptions } from '../platform.js';

const TEXT_BYTES = 160;
const CHECKS_PER_PERIOD = 5;
const FIRST_HEARTBEAT_CHECK = 2;
const IDLE = 0;
/** The serial numbers of the pieces of work wrap here, to stay small integers for V8. */
const MAX_WORK_NUMBER = 2 ** 30 - 1;

/**
 * The source of the watchdog thread. It counts its own checks instead of elapsed time, because a process that was frozen has not been
 * working.
 */
const THREAD = `
Promise.all([import('node:fs'), import('node:worker_threads')]).then(([fs, { parentPort, workerData }]) => {
  const { path, heartbeatPath, lookMs, state } = workerData;
  const texts = Buffer.from(workerData.texts.buffer);
  const text = (index) => texts.latin1Slice(index * ${TEXT_BYTES}, index * ${TEXT_BYTES} + state[index + 1]);
  let seen = ${IDLE};
  let looks = 0;
  let pulseFile = null;
  // A blocking wait costs less than a turn of an event loop.
  const sleeper = new Int32Array(new SharedArrayBuffer(4));
  while (Atomics.wait(sleeper, 0, 0, lookMs) === 'timed-out') {
    const command = Atomics.load(state, 0);
    const work = command || Atomics.load(state, 3);
    const wasWritten = looks >= ${CHECKS_PER_PERIOD};
    looks = work === seen && work !== ${IDLE} ? looks + 1 : 0;
    seen = work;
    try {
      if (looks >= ${FIRST_HEARTBEAT_CHECK}) {
        // Overwritten in place, because truncation can wait for the journal of a busy disk.
        pulseFile ??= fs.openSync(heartbeatPath, 'w');
        fs.writeSync(pulseFile, work + ' ' + Math.round(looks * lookMs) + '\\n', 0);
      } else if (pulseFile !== null) {
        const file = pulseFile;
        pulseFile = null;
        fs.closeSync(file);
        fs.rmSync(heartbeatPath, { force: true });
      }
      if (looks === ${CHECKS_PER_PERIOD} && command !== ${IDLE})
        fs.writeFileSync(path, text(0) + ' ' + text(1) + ' #' + state[4] + '/' + state[5] + '\\n', 'latin1');
      else if (wasWritten && looks === 0) fs.rmSync(path, { force: true });
    } catch (error) {
      if (looks <= ${CHECKS_PER_PERIOD}) parentPort.postMessage(error);
    }
  }
});
`;

export class ThreadWatchdog implements Watchdog {
  /** The number of the current work, the lengths of its two texts, the number of the work without a description, and the two digests. */
  private readonly state = new Int32Array(new SharedArrayBuffer(6 * Int32Array.BYTES_PER_ELEMENT));
  private readonly texts = Buffer.from(new SharedArrayBuffer(2 * TEXT_BYTES));
  private readonly thread: Worker;
  private what = '';
  private forWhom = '';
  private count = 0;

  constructor(private readonly options: WatchdogOptions) {
    const { path, heartbeatPath, periodMs, onError } = options;
    this.thread = new Worker(THREAD, {
      eval: true,
      env: {},
      execArgv: [],
      workerData: {
        path,
        heartbeatPath,
        lookMs: periodMs / CHECKS_PER_PERIOD,
        state: this.state,
        texts: this.texts,
      },
      resourceLimits: { codeRangeSizeMb: 16, maxYoungGenerationSizeMb: 1 },
    });
    this.thread.on('error', onError).on('message', onError).unref();
    process.on('exit', this.onExit);
  }

  enter(what: string, forWhom: string): void {
    const { state, texts } = this;
    if (what !== this.what) state[1] = texts.write((this.what = what), 0, TEXT_BYTES, 'latin1');
    if (forWhom !== this.forWhom)
      state[2] = texts.write((this.forWhom = forWhom), TEXT_BYTES, TEXT_BYTES, 'latin1');
    state[0] = this.nextNumber();
  }

  setDigests(digest: number, family: number): void {
    this.state[4] = digest;
    this.state[5] = family;
  }

  leave(): void {
    this.state[0] = IDLE;
  }

  setHeartbeating(isHeartbeating: boolean): void {
    this.state[3] = isHeartbeating ? this.nextNumber() : IDLE;
  }

  close(): void {
    process.off('exit', this.onExit);
    this.leave();
    void this.thread.terminate();
    this.useFile((path) => rmSync(path, { force: true }));
    this.useFile(() => rmSync(this.options.heartbeatPath, { force: true }));
  }

  private readonly onExit = (code: number): void => {
    if (code !== 0 && this.state[0] !== IDLE)
      this.useFile((path) =>
        writeFileSync(path, `${this.what} ${this.forWhom} #${this.state[4]}/${this.state[5]}\n`, 'latin1'),
      );
  };

  private nextNumber(): number {
    return (this.count = (this.count % MAX_WORK_NUMBER) + 1);
  }

  private useFile(use: (path: string) => void): void {
    try {
      use(this.options.path);
    } catch (error) {
      this.options.onError(error as Error);
    }
  }
}
