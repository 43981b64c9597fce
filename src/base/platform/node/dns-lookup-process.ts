/**
 * A child process that looks up host names with getaddrinfo. Requests and responses are lines of JSON.
 *
 * It keeps no parent alive, and it exits when its input ends, which happens however the parent exits.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import { parse } from 'node:path';
import type { AddressesCallback } from '../dns-cache.js';
import { soon } from './event-loop.js';

/**
 * The first line of output says that the threads have started. The process kills itself, because an exit would wait for
 * the threads. With `-e` Node provides its modules as variables. SIGUSR1 would open a debugger.
 */
const PROGRAM = `
process.title = 'vedette-names';
process.on('SIGUSR1', () => {});
const end = () => process.kill(process.pid, 'SIGKILL');
const say = (answer) => process.stdout.write(JSON.stringify(answer) + '\\n');
process.stdout.on('error', end);
fs.stat('.', () => {
  say(null);
  readline.createInterface({ input: process.stdin }).on('close', end).on('line', (line) => {
    const [id, name] = JSON.parse(line);
    try {
      dns.lookup(name, { all: true, verbatim: true }, (error, found) =>
        say(error ? [id, error.code, []] : [id, null, found.map(({ address }) => address)]));
    } catch {
      say([id, 'EINVAL', []]);
    }
  });
});
`;

type LookupResponse = readonly [id: number, code: string | null, addresses: readonly string[]];

export interface Request {
  readonly name: string;
  readonly callback: AddressesCallback;
}

export interface LookUpProcessOwner {
  onIdle(): void;
  /** The process has ended. `unstarted` has its requests if it could not start; otherwise they have failed. */
  onEnd(unstarted: readonly Request[] | null): void;
}

export class DnsLookupProcess {
  private readonly child: ChildProcess;
  private readonly requests = new Map<number, Request>();
  private nextId = 0;
  private state: 'starting' | 'running' | 'ended' = 'starting';
  private unread = '';

  /**
   * @param capacity how many lookups can run concurrently
   * @throws the system's error, if it refuses a new process immediately
   */
  constructor(
    readonly capacity: number,
    private readonly owner: LookUpProcessOwner,
  ) {
    this.child = spawn(process.execPath, ['--input-type=commonjs', '--v8-pool-size=1', '-e', PROGRAM], {
      cwd: parse(process.execPath).root,
      // libuv gives lookups half of its threads. The parent's options could load agents or open a debugger's port, and extra CAs would slow
      // the child's start.
      env: {
        ...process.env,
        UV_THREADPOOL_SIZE: String(2 * capacity),
        NODE_OPTIONS: '',
        NODE_EXTRA_CA_CERTS: '',
      },
      stdio: ['pipe', 'pipe', 'ignore'],
      windowsHide: true,
    });
    const { child } = this;
    child.on('error', () => this.end()).on('close', () => this.end());
    // The streams are missing if the parent has no free descriptors.
    child.stdin?.on('error', () => this.end());
    child.stdout?.setEncoding('utf8').on('data', (text: string) => this.read(text));
    child.unref();
    for (const stream of [child.stdin, child.stdout]) (stream as Socket | null | undefined)?.unref();
  }

  get hasRoom(): boolean {
    return this.requests.size < this.capacity;
  }

  get isIdle(): boolean {
    return this.requests.size === 0;
  }

  lookUp(request: Request): void {
    const id = this.nextId++;
    this.requests.set(id, request);
    this.child.stdin?.write(`${JSON.stringify([id, request.name])}\n`);
  }

  /** Kills the process. Its lookups fail. */
  kill(): void {
    if (this.state === 'starting') this.state = 'running';
    this.end();
  }

  private end(): void {
    if (this.state === 'ended') return;
    const hasStarted = this.state === 'running';
    this.state = 'ended';
    this.child.kill('SIGKILL');
    const requests = [...this.requests.values()];
    this.requests.clear();
    this.owner.onEnd(hasStarted ? null : requests);
    if (!hasStarted) return;
    for (const { name, callback } of requests) soon(callback, lookUpError('EAI_AGAIN', name), []);
  }

  private read(text: string): void {
    const lines = (this.unread + text).split('\n');
    this.unread = lines.pop() ?? '';
    for (const line of lines) {
      if (this.state === 'ended') return;
      // A library of the system may write to the same output.
      if (line === 'null') this.state = 'running';
      else if (/^\[\d+,.*\]\]$/.test(line)) this.handleResponse(JSON.parse(line) as LookupResponse);
    }
  }

  private handleResponse([id, code, addresses]: LookupResponse): void {
    const request = this.requests.get(id);
    if (request === undefined) return;
    this.requests.delete(id);
    if (this.isIdle) this.owner.onIdle();
    const isFound = addresses.length > 0;
    request.callback(isFound ? null : lookUpError(code ?? 'ENOTFOUND', request.name), addresses);
  }
}

/** An error like those of Node's own lookup. */
function lookUpError(code: string, hostname: string): NodeJS.ErrnoException {
  const error = new Error(`getaddrinfo ${code} ${hostname}`);
  return Object.assign(error, { code, syscall: 'getaddrinfo', hostname });
}
