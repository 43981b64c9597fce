import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { runVedette } from '../../src/apps/vedette/program.js';
import { serveGroupPorts } from '../../src/apps/topologies/serve/serve-group-topology.js';
import { waitForFreePorts } from '../../src/apps/topologies/topology.js';
import type { Load } from '../../src/operations/monitoring/load/workload-model.js';
import { freeMemberPort } from '../support/ports.js';
import { ScriptedTerminal } from '../support/scripted-terminal.js';

const PATIENTLY = { timeout: 120_000, interval: 200 };
const platform = createNodePlatform();

test(
  '`vedette up serve` counts on over a killed and a paused member, and keeps its data',
  { timeout: 600_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'vedette-up-serve-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const port = (await freeMemberPort(4)) + 1;
    const args = ['up', 'serve', '--port', String(port), '--dir', directory];
    const terminal = new ScriptedTerminal(true);
    const ended = runVedette(platform, terminal, [...args, '--watch-port', String(port + 1999)]);
    onTestFinished(async () => {
      if (terminal.isReadingKeys) terminal.press('q');
      await ended;
    }, 60_000);
    const press = async (key: string, ...patterns: RegExp[]): Promise<void> => {
      const { length } = terminal.output;
      terminal.press(key);
      for (const pattern of patterns)
        await expect.poll(() => terminal.output.slice(length), PATIENTLY).toMatch(pattern);
    };
    const untilOk = (at: number, path: string): Promise<void> =>
      expect.poll(async () => (await fetch(`http://127.0.0.1:${at}/${path}`)).status, PATIENTLY).toBe(200);
    const untilReady = () => Promise.all([0, 1, 2].map((index) => untilOk(port + 2000 + index, 'ready')));

    await expect.poll(() => terminal.errors || terminal.isReadingKeys, PATIENTLY).toBe(true);
    await untilOk(port + 1999, 'health/failover');
    const proxiedCommands = async (at: number): Promise<number> => {
      const { waits } = (await (await fetch(`http://127.0.0.1:${at}/load.json`)).json()) as Load;
      return waits?.buckets.reduce((sum, { commands }) => sum + commands, 0) ?? 0;
    };
    for (const dashboardPort of [port + 1999, port + 2000])
      await expect.poll(() => proxiedCommands(dashboardPort), PATIENTLY).toBeGreaterThan(0);
    await press('s', /member-\d +127\.0\.0\.1:\d+ +\d+ +master +up/);
    await press('k', /member-\d .*exit.*SIGKILL/, /client .*master .*127\.0\.0\.1/, /no gap/);
    await press('r', /member-\d .*restarted/);
    await untilReady();
    await press('p', /member-\d .*paused/, /no gap/);
    await press('p', /member-\d .*resumed/);
    await untilReady();
    await press('q');
    expect(await ended).toBe(0);
    expect(terminal.output).not.toMatch(/a gap|gets the error/);
    for (const internal of serveGroupPorts(port).filter((each) => each >= port + 10_000))
      expect(terminal.output).not.toContain(`:${internal}`);
    await waitForFreePorts(platform, serveGroupPorts(port));
    expect(readFileSync(join(directory, 'member-1', 'member.log'), 'utf8')).toContain('Listening on');

    const command = 'exit $(( 6 + $(bin/vedette-cli -u redis://$VEDETTE_PROXY EXISTS vedette:counter) ))';
    expect([await runVedette(platform, terminal, [...args, '--exec', command]), terminal.errors]).toEqual([
      7,
      '',
    ]);
  },
);
