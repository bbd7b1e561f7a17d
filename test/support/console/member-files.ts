import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';

/** What a member must have of a vault: chain files, their records, and the manifests with their signatures. */
const SHARED = /^chain\/[^/]+\/([^/]+\.rlp\.zst|(records|manifests)\/[^/]+)$/;

/** A member's folder in a chain's site. It is compared with the vault byte for byte, without any code of the product. */
export class MemberFiles {
  readonly #vault: string;
  readonly #mount: string;
  readonly #copy: string;
  readonly #damaged = new Set<string>();

  constructor(cwd: string, member: string) {
    this.#vault = join(cwd, 'vault');
    this.#mount = join(cwd, member);
    this.#copy = join(this.#mount, 'ledgerhold/acme', member);
  }

  isMounted = (): boolean => existsSync(this.#mount);

  /** The file that a fault's message names. */
  findKey = (message: string): string | undefined => message.split(' ').find((word) => SHARED.test(word));

  /** The vault's files that the member lacks, or has with other bytes. */
  async listWrong(): Promise<string[]> {
    const wrong: string[] = [];
    for (const key of await this.#listShared()) {
      const path = join(this.#copy, key);
      const isRight = existsSync(path) && (await readFile(path)).equals(await readFile(join(this.#vault, key)));
      if (!isRight) wrong.push(key);
    }
    return wrong;
  }

  delete = (n: number): Promise<void> => this.#damage(n, () => undefined);

  cut = (n: number): Promise<void> => this.#damage(n, (bytes) => bytes.subarray(0, n % bytes.length));

  /** Puts one damaged file back. */
  async restore(n: number): Promise<void> {
    const key = [...this.#damaged][n % this.#damaged.size];
    if (key === undefined || !this.isMounted()) return;
    this.#damaged.delete(key);
    await this.#replace(key, await readFile(join(this.#vault, key)));
  }

  async moveAway(message: string): Promise<void> {
    const key = this.findKey(message);
    if (key !== undefined) await this.#replace(key, undefined);
  }

  async #damage(n: number, change: (bytes: Buffer) => Buffer | undefined): Promise<void> {
    const present = (await this.#listShared()).filter((key) => existsSync(join(this.#copy, key)));
    const key = present[n % present.length];
    if (key === undefined) return;
    this.#damaged.add(key);
    await this.#replace(key, change(await readFile(join(this.#vault, key))));
  }

  async #replace(key: string, bytes: Buffer | undefined): Promise<void> {
    const path = join(this.#copy, key);
    await rm(path, { force: true });
    if (bytes === undefined) return;
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, bytes);
  }

  async #listShared(): Promise<string[]> {
    const entries = await readdir(join(this.#vault, 'chain'), { recursive: true, withFileTypes: true });
    const keys = entries.map(({ parentPath, name }) => relative(this.#vault, join(parentPath, name)));
    return keys.filter((key) => SHARED.test(key)).toSorted();
  }
}
