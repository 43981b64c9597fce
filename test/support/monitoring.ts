/** For tests of `vedette status`, `history` and `watch`. */
import { onTestFinished } from 'vitest';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { runVedette } from '../../src/apps/vedette/program.js';
import { ScriptedTerminal } from './scripted-terminal.js';

export const WAIT = { timeout: 40_000, interval: 100 };

export async function vedette(...args: string[]): Promise<{ exit: number; output: string }> {
  const terminal = new ScriptedTerminal(false);
  const exit = await runVedette(createNodePlatform(), terminal, args);
  return { exit, output: terminal.output + terminal.errors };
}

export function addressOf({ host, port }: { readonly host: string; readonly port: number }): string {
  return `${host}:${port}`;
}

/** Stops a topology at the end of the test. */
export function stopped<Topology extends { stop(): Promise<void> }>(topology: Topology): Topology {
  onTestFinished(() => topology.stop());
  return topology;
}
