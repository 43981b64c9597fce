/** The HostProcess of a real process. */
import { lockDirectory, type LockOutcome } from './directory-lock.js';

import { spawn } from 'node:child_process';
import { closeSync, readFileSync, writeSync } from 'node:fs';
import { basename } from 'node:path';
import type { DaemonOutcome, DaemonStarter, HostProcess } from '../host-process.js';
import { programArguments } from './arguments.js';

/** The variable with the descriptor on which a background process reports to its starter. */
const CHANNEL_VARIABLE = 'VEDETTE_STARTER_CHANNEL';
/** The variable with the starter's arguments as JSON. Node can pass only UTF-8 as the arguments of a child. */
const ARGUMENTS_VARIABLE = 'VEDETTE_STARTER_ARGUMENTS';
const CHANNEL_DESCRIPTOR = 3;
/** The end of the report when the start has succeeded. No report contains it. */
const READY_MARK = '\0ready';

export function createHostProcess(): HostProcess {
  return new NodeHostProcess();
}

class NodeHostProcess implements HostProcess {
  readonly programName = basename(process.argv[1] ?? '');
  readonly args = takeStarterArguments() ?? programArguments();
  readonly outputIsTerminal = process.stdout.isTTY;
  readonly daemonStarter = takeDaemonStarter();

  readStandardInput(): Buffer {
    return readFileSync(0);
  }

  lockDirectory(path: string): LockOutcome {
    return lockDirectory(path);
  }

  setTitle(title: string): void {
    process.title = title;
  }

  onUnexpectedError(callback: (error: unknown) => void): void {
    // Unhandled rejections of promises are reported here, too.
    process.on('uncaughtException', callback);
  }

  startInBackground(
    workingDirectory: string,
    standardInput: Buffer | null,
    callback: (outcome: DaemonOutcome) => void,
  ): void {
    const child = spawn(process.execPath, [...process.execArgv, '--', ...process.argv.slice(1)], {
      cwd: workingDirectory,
      env: {
        ...process.env,
        [CHANNEL_VARIABLE]: String(CHANNEL_DESCRIPTOR),
        [ARGUMENTS_VARIABLE]: JSON.stringify(this.args),
      },
      detached: true,
      stdio: [standardInput === null ? 'ignore' : 'pipe', 'ignore', 'ignore', 'pipe'],
    });
    child.stdin?.on('error', () => undefined).end(standardInput ?? undefined);
    let report = '';
    child.stdio[CHANNEL_DESCRIPTOR]?.on('data', (chunk: Buffer) => {
      report += chunk.toString('utf8');
      if (!report.endsWith(READY_MARK)) return;
      child.removeAllListeners();
      child.unref();
      callback({ kind: 'ready' });
    });
    child.once('error', (error) => callback({ kind: 'failed', report: `${error.message}\n`, exitCode: 1 }));
    child.once('close', (code) => callback({ kind: 'failed', report, exitCode: code ?? 1 }));
  }
}

/** Returns the connection to the starter, and removes its variable so that child processes do not use it. */
function takeDaemonStarter(): DaemonStarter | null {
  const isBackground = process.env[CHANNEL_VARIABLE] !== undefined;
  delete process.env[CHANNEL_VARIABLE];
  return isBackground ? new ChannelToStarter() : null;
}

function takeStarterArguments(): readonly string[] | null {
  const text = process.env[ARGUMENTS_VARIABLE];
  delete process.env[ARGUMENTS_VARIABLE];
  return text === undefined ? null : (JSON.parse(text) as string[]);
}

class ChannelToStarter implements DaemonStarter {
  private isOpen = true;

  report(text: string): void {
    this.write(text);
  }

  ready(): void {
    this.write(READY_MARK);
    if (this.isOpen) closeSync(CHANNEL_DESCRIPTOR);
    this.isOpen = false;
  }

  private write(text: string): void {
    if (!this.isOpen) return;
    try {
      writeSync(CHANNEL_DESCRIPTOR, text);
    } catch {
      // The starter is gone and does not need the report.
    }
  }
}
