/**
 * Finds the processes and temporary directories that a run of the tests has left, and removes them. Each test file gets a directory below
 * that of the run as its TMPDIR (test/support/before-each-file.ts). A process belongs to the run if it has such a directory in its
 * environment or works in one. Redis overwrites its environment, so both are needed. Processes are found on Linux only.
 */
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

/** Processes that have just been told to end get this time. */
const END_TIMEOUT_MS = 5000;
/** Tests and the product give their directories this prefix. Other entries are caches of npm, Jest and the like. */
const OWN_PREFIX = 'vedette-';

/** The path of a Unix socket has at most 103 bytes on macOS, and the tests add up to 75 to that of the parent. */
const MAX_PARENT_BYTES = 28;

/** Creates it in /tmp if TMPDIR leaves too little room for sockets, as on macOS. */
function makeRunDirectory(): string {
  const makeIn = (parent: string) => realpathSync(mkdtempSync(join(parent, 'vedette')));
  if (process.platform === 'win32' || Buffer.byteLength(realpathSync(tmpdir())) <= MAX_PARENT_BYTES)
    return makeIn(tmpdir());
  try {
    return makeIn('/tmp');
  } catch (error) {
    console.warn(
      `Tests with Unix sockets need a shorter TMPDIR, or a writable /tmp: ${(error as Error).message}`,
    );
    return makeIn(tmpdir());
  }
}

interface Leftover {
  /** The name of the TMPDIR of a test file. */
  readonly place: string;
  readonly what: string;
}

export class RunDirectory {
  readonly path = makeRunDirectory();

  constructor() {
    // Some tests run programs as another user.
    chmodSync(this.path, 0o755);
  }

  /**
   * Returns a line for each thing that was left.
   * @param withSkips files with skipped tests. Their directories are removed without a line, because a skip also skips the hooks.
   */
  async clear(withSkips: readonly string[], timeoutMs = END_TIMEOUT_MS): Promise<string[]> {
    const deadlineMs = Date.now() + timeoutMs;
    while (this.#leftovers(withSkips).length > 0 && Date.now() < deadlineMs) await setTimeout(100);
    const lines = this.#leftovers(withSkips).map(({ place, what }) => `${this.#ownerOf(place)} left ${what}`);
    this.remove();
    return lines;
  }

  remove(): void {
    for (const { pid } of this.#processes()) unlessGone(() => process.kill(pid, 'SIGKILL'));
    rmSync(this.path, { recursive: true, force: true, maxRetries: 5 });
  }

  #leftovers(withSkips: readonly string[]): Leftover[] {
    const places = readdirSync(this.path).filter(
      (name) => !name.endsWith('.owner') && !withSkips.includes(this.#ownerOf(name)),
    );
    const directories = places.flatMap((place) =>
      readdirSync(join(this.path, place))
        .filter((name) => name.startsWith(OWN_PREFIX))
        .map((name) => ({ place, what: `the temporary folder ${name}` })),
    );
    return [...this.#processes(), ...directories];
  }

  #processes(): (Leftover & { readonly pid: number })[] {
    const pids = existsSync('/proc/self/environ')
      ? readdirSync('/proc').filter((name) => /^\d+$/.test(name))
      : [];
    const found = pids.map((pid) =>
      unlessGone(() => {
        const signs = `${readlinkSync(`/proc/${pid}/cwd`)}\0${readFileSync(`/proc/${pid}/environ`, 'utf8')}`;
        const place = signs.split(`${this.path}/`)[1]?.match(/^\w+/)?.[0];
        if (place === undefined) return undefined;
        const title = readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ').trim();
        return { pid: Number(pid), place, what: `the process ${pid}: ${title}` };
      }),
    );
    return found.filter((each) => each !== undefined);
  }

  #ownerOf(place: string): string {
    return readFileSync(join(this.path, `${place}.owner`), 'utf8');
  }
}

/** Returns undefined if the process has just ended, or belongs to another user. */
function unlessGone<Result>(action: () => Result): Result | undefined {
  try {
    return action();
  } catch (error) {
    if (!['ENOENT', 'ESRCH', 'EACCES', 'EPERM'].includes((error as NodeJS.ErrnoException).code!)) throw error;
    return undefined;
  }
}
