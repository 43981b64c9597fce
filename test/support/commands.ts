/** Runs command lines of the package's programs as a user types them. */
import { spawn, type ChildProcess } from 'node:child_process';
import { expect, onTestFinished } from 'vitest';

/** Starts a command that runs until the end of the test. Resolves when its output matches. */
export async function startCommand(
  line: string,
  env: NodeJS.ProcessEnv,
  ready: RegExp,
): Promise<ChildProcess> {
  const child = spawn('sh', ['-c', `exec ${line}`], { env });
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
  await expect.poll(() => output, { timeout: 60_000 }).toMatch(ready);
  return child;
}
