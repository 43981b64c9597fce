/** Memory limits that the kernel enforces. It needs Linux, and the right to create control groups below the own one. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const FILES = {
  1: { limit: 'memory.limit_in_bytes', events: 'memory.oom_control', anonymous: 'total_rss' },
  2: { limit: 'memory.max', events: 'memory.events', anonymous: 'anon' },
};

export class MemoryGroup {
  /** @param parent a control group with the memory controller; by default that of this process */
  constructor(name, limitBytes, parent = ownGroup()) {
    this.directory = join(parent, `vedette-${process.pid}-${name}`);
    mkdirSync(this.directory);
    this.files = FILES[existsSync(join(this.directory, FILES[1].limit)) ? 1 : 2];
    writeFileSync(join(this.directory, this.files.limit), String(limitBytes));
  }

  /** The words before a command that is to run in the group. */
  get launcher() {
    return ['sh', '-c', 'echo $$ > "$0/cgroup.procs" && exec "$@"', this.directory];
  }

  /** The memory of all its processes, without the page cache. */
  get anonymousBytes() {
    return this.#read('memory.stat', this.files.anonymous);
  }

  get kills() {
    return this.#read(this.files.events, 'oom_kill');
  }

  /** Its processes must have ended. */
  close() {
    rmdirSync(this.directory);
  }

  #read(file, field) {
    return Number(
      new RegExp(`^${field} (\\d+)$`, 'm').exec(readFileSync(join(this.directory, file), 'latin1'))[1],
    );
  }
}

function ownGroup() {
  const text = readFileSync('/proc/self/cgroup', 'latin1');
  const first = /^\d+:memory:(.*)$/m.exec(text);
  return first === null
    ? join('/sys/fs/cgroup', /^0::(.*)$/m.exec(text)[1])
    : join('/sys/fs/cgroup/memory', first[1]);
}
