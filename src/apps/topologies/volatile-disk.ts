/**
 * A file system that can lose power. Killing a process loses nothing that it has written, because the kernel still has it. So the
 * files are on a loop device, and a power failure replaces the device with a copy of its blocks, which lack all unsynced writes.
 *
 * A shell owns the mount, and removes it when its input ends, also after a crash of this process.
 */
import type { ChildProcess, Platform } from '../../base/platform/platform.js';
import { LabError } from './errors.js';
import { canRelay } from './fault-network.js';
import { temporaryDirectory } from './topology.js';

/** The long commit interval keeps the kernel from changing the image while it is copied. The image is sparse. */
const SCRIPT = `
PATH=$PATH:/usr/sbin:/sbin
root=$1
attach() { mount -o loop,noinit_itable,commit=600 "$root/image" "$root/files"; }
trap '' PIPE
trap 'umount -l "$root/files" 2> /dev/null; rm -rf "$root"' EXIT
mkdir -m 700 "$root" "$root/files" && truncate -s 4G "$root/image" &&
  mkfs.ext4 -q -E lazy_journal_init=1 "$root/image" && attach || exit 1
while echo ready && read -r _; do
  cp --sparse=always "$root/image" "$root/copy" && umount -l "$root/files" && mv "$root/copy" "$root/image" && attach || exit 1
done`;

export class VolatileDisk {
  readonly directory: string;
  private readonly shell: ChildProcess | null;
  private readonly ended: Promise<string>;
  private onReady: () => void = () => undefined;

  private constructor(platform: Platform) {
    const root = platform.disk.absolutePath(temporaryDirectory(platform));
    this.directory = `${root}/files`;
    let errors = '';
    const { promise: ended, resolve: onEnd } = Promise.withResolvers<string>();
    this.ended = ended;
    const onOutput = (source: string, text: string): void => {
      if (source === 'stdout') this.onReady();
      else errors += text;
    };
    const options = { detached: true, openInput: true, onOutput };
    this.shell = platform.processes.spawn('/bin/sh', ['-c', SCRIPT, 'sh', root], options, (error) =>
      onEnd(error?.message ?? errors.trim().split('\n')[0]),
    );
  }

  /** @throws LabError NOT_SUPPORTED with the reason */
  static async open(platform: Platform): Promise<VolatileDisk> {
    if (!canRelay(platform)) throw unavailable('this system is not Linux');
    const disk = new VolatileDisk(platform);
    await disk.ready();
    return disk;
  }

  /** Drops all unsynced writes. The processes that use the disk must have ended. */
  async cutPower(): Promise<void> {
    this.shell?.write('\n');
    await this.ready();
  }

  async close(): Promise<void> {
    this.shell?.endInput();
    await this.ended;
  }

  private async ready(): Promise<void> {
    const ready = new Promise<null>((resolve) => (this.onReady = () => resolve(null)));
    const failure = await Promise.race([ready, this.ended]);
    if (failure !== null) throw unavailable(failure);
  }
}

function unavailable(reason: string): LabError {
  return new LabError(
    'NOT_SUPPORTED',
    `unsynced writes can be dropped only on a loop device, which needs Linux, root and mkfs.ext4 (${reason})`,
  );
}
