import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pollUntilDefined } from '../../support/processes.ts';

/** Only root can attach and mount a loop device. */
export const CAN_CUT_POWER: boolean = process.getuid?.() === 0 && existsSync('/dev/loop-control');

/**
 * EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH, which Node.js cannot call. It would end any file system, so each
 * folder must be on the loop device named after it.
 */
const SHUT_DOWN = `
import fcntl, os, struct, sys
folders = [os.open(path, os.O_RDONLY) for path in sys.argv[1::2]]
if any(os.fstat(fd).st_dev != os.stat(device).st_rdev for fd, device in zip(folders, sys.argv[2::2])):
    sys.exit('not on its loop device')
for fd in folders: fcntl.ioctl(fd, 0x8004587d, struct.pack('I', 2))
`;

const run = (program: string, ...args: string[]): string =>
  execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' }).trim();

/** An ext4 file system in a file of its own, whose power can be cut. */
export class LoopDisk implements AsyncDisposable {
  readonly #folder: string;
  readonly #home = mkdtempSync(join(tmpdir(), 'ln-disk-'));
  readonly #device: string;

  /** Mounts it at `folder`. */
  constructor(folder: string) {
    const image = join(this.#home, 'image');
    writeFileSync(image, '');
    truncateSync(image, 256 * 2 ** 20);
    run('mkfs.ext4', '-q', image);
    mkdirSync(folder, { recursive: true });
    this.#folder = folder;
    this.#device = run('losetup', '--find', '--show', image);
    try {
      this.#mount();
    } catch (error) {
      this.#detach();
      throw error;
    }
  }

  /** The disks lose all that was not synced, and fail every call until `reboot`. */
  static cutPower(disks: readonly LoopDisk[]): void {
    run('python3', '-S', '-c', SHUT_DOWN, ...disks.flatMap((disk) => [disk.#folder, disk.#device]));
  }

  /** Stores everything, as the minutes after an installation do. */
  sync(): void {
    run('sync', '--file-system', this.#folder);
  }

  async reboot(): Promise<void> {
    await this.#unmount();
    this.#mount();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#unmount();
    this.#detach();
  }

  /** By default ext4 commits every 5 s by itself, and a slow test would miss what a cut undoes. */
  #mount(): void {
    run('mount', '-o', 'commit=600', this.#device, this.#folder);
  }

  /** Waits for killed processes to release their files. */
  async #unmount(): Promise<void> {
    const tryUnmount = async () => {
      try {
        return run('umount', this.#folder);
      } catch (error) {
        if (String(error).includes('busy')) return undefined;
        throw error;
      }
    };
    await pollUntilDefined(tryUnmount, `the unmount of ${this.#folder}`);
  }

  #detach(): void {
    run('losetup', '--detach', this.#device);
    rmSync(this.#home, { recursive: true });
  }
}
