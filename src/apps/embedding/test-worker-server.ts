/**
 * The server of a test runner's worker, for `vedette/setup`. All test files that the worker runs use it, one after the other. No runner
 * notifies a worker after its last file, so the server is never stopped, and must not keep the process alive.
 */
import { moveClientsToBackground } from '../../base/platform/node/unref-client-sockets.js';
import { createNodePlatform } from '../../base/platform/node/index.js';
import { NodeNetwork } from '../../base/platform/node/network.js';
import { TestClock } from '../../base/platform/node/test-clock.js';
import { NodeTimers } from '../../base/platform/node/timers.js';
import { HOUR_MS } from '../../base/platform/units.js';
import { startServerOn } from './start-topology.js';
import type { StartedServer } from './started-server.js';

/** The global object of a test file. Jest gives each file its own, with its own `Date`. */
interface TestGlobal {
  readonly Date: Pick<DateConstructor, 'now'>;
}

export class TestWorkerServer {
  private server: StartedServer | null = null;
  /** Weak, so that the memory of a file is freed when the file has ended. */
  private testGlobal: WeakRef<TestGlobal> | null = null;

  /** Starts the server or empties it, for the next test file. Resolves to its URL. */
  async prepare(testGlobal: TestGlobal): Promise<string> {
    this.testGlobal = new WeakRef(testGlobal);
    const keepingAlive = new NodeTimers().every(HOUR_MS, () => undefined);
    try {
      await this.server?.reset();
      this.server ??= await this.start();
      return this.server.url;
    } finally {
      keepingAlive.cancel();
    }
  }

  private async start(): Promise<StartedServer> {
    const server = await startServerOn({
      ...createNodePlatform(),
      clock: new TestClock(() => this.testGlobal?.deref()?.Date),
      timers: new NodeTimers({ isBackground: true }),
      network: new NodeNetwork({ isBackground: true }),
    });
    moveClientsToBackground(server.port);
    return server;
  }
}
