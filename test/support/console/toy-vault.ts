import { mkdirSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { MemberId } from '#core/members/members.ts';
import { toInstant } from '#core/names.ts';
import { readMembers, updateMember } from '#vault/members/members.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { MemberStore } from '../../fakes/member-store.ts';
import { buildToyChain } from '../chain/toy-chain.ts';
import { buildBranch } from '../chain/toy-network.ts';
import { listTimesUpTo, NETWORK, writeChainRuns, writeToyBackups } from '../growth/long-histories.ts';
import { deliverOrThrow } from '../members/deliver-or-throw.ts';
import { generateKeys, type Keys } from '../sets/toy-sets.ts';

export interface ToyVault {
  readonly vault: CountingVault;
  readonly keys: Keys;
}

interface ToyVaultSize {
  readonly backups: number;
  readonly chainBackups: number;
  readonly members: number;
  /** The time of the newest backup. The others are an hour apart. */
  readonly now: Date;
}

/** A vault with backups of `validator-1` and of the chain `settlement`, which `bank-1` and so on have received. */
export async function buildToyVault({ backups, chainBackups, members, now }: ToyVaultSize): Promise<ToyVault> {
  const vault = new CountingVault();
  const keys = generateKeys();
  await writeToyBackups({ vault, keys, node: 'validator-1' }, listTimesUpTo(now, backups, 1));
  const chain = await buildToyChain(buildBranch(chainBackups, 1));
  await writeChainRuns({ vault, keys, node: 'settlement' }, chain, listTimesUpTo(now, chainBackups, 1));
  const registry = { vault, clock: { now: () => now }, network: NETWORK, by: 'the operator' };
  for (let n = 1; n <= members; n += 1) {
    const member = MemberId.parse(`bank-${n}`);
    await updateMember(registry, member, { what: 'register', destination: { kind: 'folder', path: `/${member}` } });
    await updateMember(registry, member, { what: 'check', report: { at: toInstant(now), faults: [] } });
    await updateMember(registry, member, { what: 'set', environmentBackupTarget: true });
  }
  for (const { value } of (await readMembers(vault)).members) {
    const store = new MemberStore(value.member);
    await deliverOrThrow(
      { ...registry, openDestination: () => store, signer: keys.signer, signal: AbortSignal.any([]) },
      [value],
    );
  }
  return { vault, keys };
}

export interface ToyFolder extends AsyncDisposable {
  readonly cwd: string;
  /** The options that name the vault and its key. */
  readonly args: readonly string[];
}

/** Writes the vault to `vault` in a new folder, next to its public key. */
export async function writeToyFolder({ vault, keys }: ToyVault): Promise<ToyFolder> {
  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-console-'));
  await writeFile(join(cwd, 'public-key.pem'), keys.publicKey);
  for (const [key, body] of vault.objects) {
    const file = join(cwd, 'vault', key);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, body);
  }
  return {
    cwd,
    args: ['--vault', 'vault', '--public-key', 'public-key.pem'],
    [Symbol.asyncDispose]: () => rm(cwd, { recursive: true, force: true }),
  };
}
