/** ext4 on a loop device whose storage can run out. As on a thin-provisioned volume, writes then succeed and their fsync fails. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

/** The shell removes the mounts when its input ends, also after a crash of the test. Only the free blocks lack storage. */
const SCRIPT = `
PATH=$PATH:/usr/sbin:/sbin
cd "$1" || exit 1
trap '' PIPE
trap 'umount -l files pool 2> /dev/null; cd /; rm -rf "$1"' EXIT
attach() { mount -o loop pool/image files; }
mkdir pool files && mount -t tmpfs -o size=33m pool pool && truncate -s 32m pool/image && mkfs.ext4 -q -b 4096 pool/image &&
  fallocate -l 32m pool/image && attach && fstrim files || exit 1
while echo ready && read -r step; do
  case $step in
    exhaust) sync -f files && ! cp /dev/zero pool/filler 2> /dev/null ;;
    extend) rm pool/filler ;;
    remount) umount files && attach ;;
  esac || exit 1
done`;

export class ThinVolume {
  private readonly root = mkdtempSync(join(tmpdir(), 'vedette-thin-'));
  readonly directory = join(this.root, 'files');
  private readonly shell = spawn('/bin/sh', ['-c', SCRIPT, 'sh', this.root]);
  private readonly lines = createInterface(this.shell.stdout)[Symbol.asyncIterator]();
  private readonly ended = once(this.shell, 'close');
  private errors = '';

  constructor() {
    this.shell.stderr.on('data', (text: Buffer) => (this.errors += text.toString()));
  }

  /** Resolves to the reason why the volume cannot be used, or to null. */
  async ready(): Promise<string | null> {
    if ((await this.lines.next()).done !== true) return null;
    await this.ended;
    return this.errors;
  }

  /** `remount` drops the kernel's cache, as an orderly reboot does. */
  async perform(step: 'exhaust' | 'extend' | 'remount'): Promise<void> {
    this.shell.stdin.write(`${step}\n`);
    const problem = await this.ready();
    if (problem !== null) throw new Error(`${step}: ${problem}`);
  }

  async close(): Promise<void> {
    if (this.shell.exitCode === null) this.shell.stdin.end();
    await this.ended;
  }
}
