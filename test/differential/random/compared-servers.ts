/**
 * Sends the same commands to this server (in this process, in virtual time) and to a stock one. Expects equal
 * replies and equal datasets.
 */
import { expect } from 'vitest';
import { VirtualWorld } from '../../../src/base/platform/virtual/index.js';
import { DATASET_REQUEST, datasetOf } from '../../support/dataset.js';
import { oracleProgram, type Oracle } from '../../support/oracles.js';
import { parseReply, type TestReply } from '../../support/resp.js';
import { RunningServer, type RawClient } from '../../support/running-server.js';
import { TestServer, type TestClient } from '../../support/test-server.js';
import { isDeliberate } from '../differences.js';
import type { RandomCommand } from './arguments.js';
import { ruleFor } from './rules.js';
import { installScripting } from '../../../src/engine/scripting/install-scripting.js';

export class ComparedServers {
  /** The number of commands whose replies were compared. */
  comparedCommands = 0;
  private readonly ourServer: TestServer;
  private readonly ours: TestClient;

  private constructor(
    private readonly oracle: Oracle,
    private readonly stockServer: RunningServer,
    private readonly stock: RawClient,
  ) {
    const world = new VirtualWorld({ seed: 1, startMs: Date.now() });
    this.ourServer = new TestServer({ 'enable-debug-command': 'yes' }, { world });
    installScripting(this.ourServer.server);
    this.ours = this.ourServer.connect();
  }

  static async start(oracle: Oracle): Promise<ComparedServers> {
    const stockServer = await RunningServer.start(oracleProgram(oracle), '--enable-debug-command', 'yes');
    return new ComparedServers(oracle, stockServer, await stockServer.connect());
  }

  async stop(): Promise<void> {
    this.stock.close();
    await this.stockServer.stop();
  }

  /** Executes commands on empty datasets and compares the replies. */
  async compare(protocol: 2 | 3, commands: readonly RandomCommand[]): Promise<void> {
    const preparation = [['reset'], ['hello', String(protocol)], ['flushall']];
    const all = [...preparation, ...commands, ['reset']];
    // The virtual clock follows the real one, because shrinking takes real time and expire times must stay
    // equal.
    this.ourServer.advance(Math.max(0, Date.now() - this.ourServer.nowMs));
    const theirs = await this.stock.bytesOf([...all, DATASET_REQUEST]);
    const queued: RandomCommand[] = [];
    all.forEach((command, index) => {
      const mine = this.ours.callRaw(...command);
      const isExec = command[0].toLowerCase() === 'exec';
      if (index >= preparation.length && !mine.equals(theirs[index])) {
        const [found, wanted] = [mine, theirs[index]].map(valueOf);
        if (isExec && Array.isArray(found) && Array.isArray(wanted) && found.length === wanted.length) {
          queued.forEach((each, at) => this.expectSameReply(index, each, found[at], wanted[at]));
        } else this.expectSameReply(index, command, found, wanted);
      }
      if (mine.latin1Slice() === '+QUEUED\r\n') queued.push(command);
      else if (isExec || /^(discard|reset)$/i.test(command[0])) queued.length = 0;
    });
    const [found, wanted] = [this.ours.callRaw(...DATASET_REQUEST), theirs[all.length]].map(valueOf);
    expect(datasetOf(found, 'presence')).toEqual(datasetOf(wanted, 'presence'));
    this.comparedCommands += commands.length;
  }

  private expectSameReply(index: number, command: RandomCommand, ours: TestReply, theirs: TestReply): void {
    if (isDeliberate(this.oracle, command.join(' '), theirs)) return;
    const rule = ruleFor(command, this.oracle);
    expect({ index, command, reply: rule(ours) }).toEqual({ index, command, reply: rule(theirs) });
  }
}

function valueOf(bytes: Buffer): TestReply {
  return parseReply(bytes)?.value ?? null;
}
