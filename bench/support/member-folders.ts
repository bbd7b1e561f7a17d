import { createCipheriv, randomBytes } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Destination } from '#core/members/delivery.ts';
import { type Member, MemberId } from '#core/members/members.ts';
import { getMemberPrefix, NetworkName } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { createFolderDestination } from '#local/members/folder-destination.ts';
import { SealedFiles } from '#local/members/sealed-files.ts';
import { deliverOrThrow } from '#test/support/members/deliver-or-throw.ts';
import { sharedToySigner, ToyHistory } from '#test/support/members/toy-deliveries.ts';
import { runDestinationCheck } from '#vault/members/check.ts';
import { type DeliverPorts, type DeliveryResult } from '#vault/members/deliver.ts';
import { readMembers, updateMember } from '#vault/members/members.ts';

const NETWORK = NetworkName.parse('acme');
const clock = { now: () => new Date() };

/** Matches the vault keys that members receive, which excludes receipts and the registry. */
export const SHARED = /^(chain\/|keys\/|format\.json)/;

/** Creates a vault in `folder` with a chain of incompressible files, whose number and size `shape` gives. */
export async function createChainVault(folder: string, shape: ChainShape): Promise<Vault> {
  const vault = createFolderVault(folder);
  const history = new ToyHistory(vault);
  const noise = createCipheriv('aes-128-ctr', randomBytes(16), randomBytes(16));
  for (let at = 0; at < shape.files; at += shape.filesAManifest) {
    const count = Math.min(shape.filesAManifest, shape.files - at);
    await history.seal(...Array.from({ length: count }, () => noise.update(Buffer.alloc(shape.size))));
  }
  return vault;
}

export interface ChainShape {
  readonly files: number;
  /** Size of each file in bytes. */
  readonly size: number;
  readonly filesAManifest: number;
}

export const getMemberFolder = (folder: string, member: string): string =>
  join(folder, member, getMemberPrefix(NETWORK, member));

/** Members that are backup targets of a vault. Each gets an empty folder below `folder`, or a mock destination. */
export class MemberFolders {
  readonly #registry;
  readonly #names: readonly string[];
  readonly #folder: string;

  constructor(
    vault: Vault,
    folder: string,
    names: readonly string[],
    createMock: (member: string) => Destination | undefined = () => undefined,
  ) {
    this.#folder = folder;
    this.#names = names;
    const files = new SealedFiles(fileURLToPath(vault.url));
    const createDestination = ({ member }: Member) =>
      createMock(member) ?? createFolderDestination(join(folder, member), NETWORK, member, { files });
    this.#registry = { vault, clock, network: NETWORK, by: 'a benchmark', openDestination: createDestination };
  }

  async join(): Promise<void> {
    for (const member of this.#names) {
      const path = join(this.#folder, member);
      await mkdir(path, { recursive: true });
      const act = (what: Parameters<typeof updateMember>[2]) =>
        updateMember(this.#registry, MemberId.parse(member), what);
      const registered = await act({ what: 'register', destination: { kind: 'folder', path } });
      await runDestinationCheck(this.#registry, registered.value);
      await act({ what: 'set', environmentBackupTarget: true });
    }
  }

  /** Delivers to these members in the same way as `ledgerhold deliver`. */
  async deliver(onObject: DeliverPorts['onObject'] = () => {}): Promise<DeliveryResult[]> {
    const members = (await readMembers(this.#registry.vault)).members.map(({ value }) => value);
    const selected = members.filter(({ member }) => this.#names.includes(member));
    const signal = AbortSignal.any([]);
    return deliverOrThrow({ ...this.#registry, signer: sharedToySigner, signal, onObject }, selected);
  }
}
