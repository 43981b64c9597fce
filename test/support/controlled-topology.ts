/** `vedette` as a process of its own, and a running `vedette up` that is controlled over HTTP. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { ROOT } from './documentation.js';

export const VEDETTE = join(ROOT, 'bin', 'vedette');

export interface Outcome {
  readonly status: number;
  readonly output: string;
  readonly errors: string;
}

export function runProgram(
  program: string,
  args: readonly string[],
  env = process.env,
  cwd = ROOT,
): Promise<Outcome> {
  return new Promise((resolve) => {
    execFile(program, args, { env, cwd }, (error, output, errors) =>
      resolve({ status: error === null ? 0 : Number(error.code), output, errors }),
    );
  });
}

export interface ShownMember {
  readonly name: string;
  readonly address: string;
  readonly state: string;
  readonly role?: string | null;
}

export interface ControlReply {
  readonly members: readonly ShownMember[];
  readonly master: ShownMember;
  readonly timeline: readonly { readonly fault?: string; readonly event?: string }[];
  readonly variables: Readonly<Record<string, string>>;
}

export class ControlledTopology {
  private constructor(
    readonly url: string,
    readonly token: string,
    /** What `vedette up` has written to standard error during its start. */
    readonly startupStderr: string,
    readonly stop: () => Promise<unknown>,
  ) {}

  static async start(...args: readonly string[]): Promise<ControlledTopology> {
    const child = spawn(VEDETTE, ['up', ...args, '--json'], { stdio: ['ignore', 'pipe', 'pipe'] });
    const closed = once(child, 'close');
    let startupStderr = '';
    child.stderr.on('data', (bytes: Buffer) => (startupStderr += bytes.toString()));
    const failed = closed.then(() => Promise.reject(new Error(startupStderr)));
    const [line] = (await Promise.race([once(createInterface(child.stdout), 'line'), failed])) as [string];
    const { url, token } = (JSON.parse(line) as { control: { url: string; token: string } }).control;
    return new ControlledTopology(url, token, startupStderr, () => (child.kill(), closed));
  }

  /** Without a body the request is a GET. */
  request(name: string, body?: object | string, token = this.token): Promise<Response> {
    return fetch(`${this.url}/${name}`, {
      headers: { authorization: `Bearer ${token}` },
      ...(body === undefined
        ? {}
        : { method: 'POST', body: typeof body === 'string' ? body : JSON.stringify(body) }),
    });
  }

  /** Rejects with the error of a request that fails. */
  async call(name: string, body?: object): Promise<ControlReply> {
    const response = await this.request(
      name,
      ['topology', 'timeline'].includes(name) ? undefined : (body ?? {}),
    );
    if (!response.ok) throw new Error(`${name}: ${response.status} ${await response.text()}`);
    return (await response.json()) as ControlReply;
  }

  /** Runs `vedette control`. */
  command(...args: readonly string[]): Promise<Outcome> {
    const env = { ...process.env, VEDETTE_CONTROL_URL: this.url, VEDETTE_CONTROL_TOKEN: this.token };
    return runProgram(VEDETTE, ['control', ...args], env);
  }
}
