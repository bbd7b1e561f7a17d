import type { CliContext, CommandResult } from '../../cli/command.ts';
import type { ExitCode } from '../../cli/exit-codes.ts';
import { verifyNouns, verifyText } from '../../cli/render/verify.ts';
import type { Vault } from '../../core/vault.ts';
import { getProtocol } from '../../protocols/registry.ts';
import { findSet, listVaultNodes } from '../../vault/manifests.ts';
import { verifySinceCheckpoint } from '../../vault/verify/checkpoint.ts';
import { verifySetContents } from '../../vault/verify/deep.ts';
import { type VerifyOptions, type VerifyReport, verifyVault, withFindings } from '../../vault/verify/verify.ts';
import { upgradeNotes } from '../backup/synchronizer.ts';
import { lostVolumes } from '../backup/volumes/lost.ts';
import { decryptionMeant, publicKeysMeant } from '../shared/trust.ts';
import { UsageError } from '../shared/usage-error.ts';
import { vaultMeant } from '../shared/vaults.ts';
import { type CheckpointFlags, checkpointsMeant } from './checkpoints.ts';
import { genesisFiles } from './genesis.ts';
import { deepChain } from './verify-deep.ts';
import { beginVisit, type VisitFlags } from './visit.ts';

export interface VerifyFlags extends CheckpointFlags, VisitFlags {
  readonly quick?: boolean;
  readonly identity?: string;
  readonly expectHead?: string;
  readonly genesis?: readonly string[];
}

/**
 * Exit 0 proven, 1 violated, 3 unknown. `STRUCTURE_ONLY`: the bytes were not read. `WITHOUT_CHAIN_FILES`: chain files
 * were not checked.
 */
export async function verifyVerb(
  shell: CliContext,
  given: VerifyFlags,
  wanted: readonly string[],
): Promise<CommandResult> {
  if (given.genesis !== undefined && (given.quick === true || given.chainFiles === false || wanted.length > 0)) {
    const remedy = 'Leave these out: seals are proven from the first block on.';
    throw new UsageError('--genesis cannot be used with --quick, --no-chain-files or named sets', remedy);
  }
  const flags = given.genesis === undefined ? given : { ...given, all: true };
  if (flags.quick === true && flags.deep === true) {
    throw new UsageError('--quick and --deep cannot be used together', 'Choose one.');
  }
  if (flags.chainFiles === false && (flags.quick === true || flags.deep === true)) {
    throw new UsageError('--no-chain-files cannot be used with --quick or --deep', 'Choose one.');
  }
  if (flags.all === true && wanted.length > 0) {
    throw new UsageError('--all cannot be used with named sets', 'Name sets, or give --all.');
  }
  if (flags.expectHead !== undefined && !/^[0-9a-f]{64}$/.test(flags.expectHead)) {
    const remedy = 'Give the 64 hexadecimal digits that an earlier `ledgerhold verify` printed as head.';
    throw new UsageError(`"${flags.expectHead}" is not the digest of a manifest`, remedy);
  }
  const vault = await vaultMeant(shell, flags);
  const publicKeys = await publicKeysMeant(shell, flags);
  const geneses = flags.genesis && (await genesisFiles(shell.cwd, flags.genesis, await listVaultNodes(vault, 'chain')));
  const visit = await beginVisit(shell, flags, { vault, publicKeys, sets: wanted });
  const decrypt = await decryptionMeant(shell, flags.identity);
  const onBytes = counter(shell);
  const lost = lostVolumes(shell);
  const common = { vault, protocolNamed: getProtocol, signal: shell.signal, onBytes };
  const options = {
    ...common,
    publicKeys,
    ...(await setsMeant(vault, flags, wanted)),
    depth: flags.quick === true ? 'structure' : 'bytes',
    chainFiles: flags.chainFiles !== false,
    ...(flags.deep === true && {
      deep: async (proof, manifest) => {
        const { findings, bytes } = await verifySetContents(proof, manifest, {
          ...common,
          ...(decrypt && { decrypt }),
        });
        return { findings: [...findings, ...(await lost(manifest.value))], bytes };
      },
    }),
    ...(flags.quick !== true && { deepChain: deepChain(shell, vault, geneses) }),
    ...(flags.expectHead !== undefined && { expectHead: flags.expectHead }),
  } satisfies VerifyOptions;
  const checkpoints = wanted.length > 0 ? undefined : await checkpointsMeant(shell, flags, vault);
  const proof = await (checkpoints === undefined ? verifyVault(options) : verifySinceCheckpoint(options, checkpoints));
  const { findings, nouns, text } = await visit.end(proof);
  const report = withFindings(proof, [...findings, ...(await upgradeNotes(shell, flags, vault, proof.heads))]);
  return {
    exit: EXIT[report.status],
    code: codeOf(report, flags),
    data: { ...verifyNouns(report, vault.url), ...nouns },
    text: verifyText(report, vault.url, { ...flags, told: text }),
  };
}

const EXIT: Readonly<Record<VerifyReport['status'], ExitCode>> = { proven: 0, violated: 1, unknown: 3 };

function codeOf({ status }: VerifyReport, { quick, deep, chainFiles }: VerifyFlags): string {
  if (status === 'violated') return 'VIOLATED';
  if (status === 'unknown') return 'UNKNOWN';
  if (chainFiles === false) return 'WITHOUT_CHAIN_FILES';
  return quick === true ? 'STRUCTURE_ONLY' : deep === true ? 'PROVEN_DEEP' : 'PROVEN';
}

/** The named sets; default: the newest set of each node. */
async function setsMeant(
  vault: Vault,
  { all }: VerifyFlags,
  wanted: readonly string[],
): Promise<{ sets?: string[]; newest?: boolean }> {
  if (all === true) return {};
  if (wanted.length === 0) return { newest: true };
  const sets: string[] = [];
  for (const word of wanted) sets.push((await findSet(vault, word)).id);
  return { sets };
}

/** Bytes between two lines of progress. */
const NOTE_EVERY_BYTES = 2 ** 30;

function counter({ note }: CliContext): (count: number, about: string) => void {
  let bytes = 0;
  let told = 0;
  return (count, about) => {
    bytes += count;
    if (bytes - told < NOTE_EVERY_BYTES) return;
    told = bytes;
    note(`read ${(bytes / NOTE_EVERY_BYTES).toFixed(0)} GiB, now ${about}`);
  };
}
