/** The text of `vedette status` for a model. */
import type { Status } from '../../src/operations/monitoring/model/status.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { OutputPrinter } from '../../src/apps/vedette/output-printer.js';
import { printStatus } from '../../src/apps/vedette/status/status-screen.js';
import { ScriptedTerminal } from './scripted-terminal.js';

export function printed(status: Status, showsAll = false): string {
  const terminal = new ScriptedTerminal(false);
  printStatus(new OutputPrinter(terminal, createNodePlatform(), false), status, 0, showsAll);
  return terminal.output;
}
