import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { CliContext } from '../../cli/command.ts';
import { Instant, type NetworkName } from '../../core/names.ts';
import type { Finding } from '../../core/proof.ts';
import {
  buildSeenRecord,
  compareManifestLogs,
  type ManifestLog,
  mergeSeenRecords,
  type Seen,
  verifyNoFork,
  verifyNoRollbackOrFork,
} from '../../core/seen.ts';
import type { Vault } from '../../core/vault.ts';
import { readSeen, updateSeen } from '../../local/seen-file.ts';
import { readOtherHistories } from '../../vault/chain/other-history.ts';
import { ForeignVault, readVaultFormat } from '../../vault/format.ts';
import { FORMAT_KEY } from '../../vault/layout.ts';
import { loadTrustedKeys, type Trust } from '../../vault/trust.ts';
import { type VerifyReport, withFindings } from '../../vault/verify/verify.ts';
import { readOrAddFinding } from '../../vault/verify-log.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openVault, parseVaultLocation } from '../shared/vaults.ts';

export interface VisitFlags {
  readonly remember?: string;
  readonly compare?: readonly string[];
}

/** What a visitor compares a vault with: the state of the last visit, and other copies. */
export interface Visit {
  /** Compares a proof, and remembers it if it is good. */
  end(proof: VerifyReport): Promise<Ended>;
}

interface Ended {
  readonly findings: readonly Finding[];
  readonly nouns: Readonly<Record<string, unknown>>;
  readonly text: readonly string[];
}

interface Place {
  readonly vault: Vault;
  readonly publicKeys: readonly string[];
  /** Named sets: then there is no history to compare. */
  readonly sets: readonly string[];
}

/** Another copy of the same histories. */
interface Other {
  readonly where: string;
  readonly trails: readonly ManifestLog[];
  /** Why a part is not compared. */
  readonly findings: readonly Finding[];
}

/** Reads the files first, because the proof may take hours and a mistake should show at once. */
export async function beginVisit(
  shell: CliContext,
  { remember, compare = [] }: VisitFlags,
  place: Place,
): Promise<Visit> {
  if (place.sets.length > 0 && (remember !== undefined || compare.length > 0)) {
    throw new UsageError('--remember and --compare do not work with named sets', 'Leave out the sets.');
  }
  const file = remember === undefined ? undefined : resolveUserPath(shell.cwd, remember);
  const seen = file === undefined ? undefined : await readMemory(file);
  const others = compare.length === 0 ? [] : await readOthers(shell, compare, place);
  const end = async (proof: VerifyReport): Promise<Ended> => {
    const findings = [
      ...(seen === undefined ? [] : verifyNoRollbackOrFork(seen, proof.network, proof.trails)),
      ...others.flatMap((other) => [
        ...other.findings,
        ...compareManifestLogs(other.where, other.trails, proof.trails),
      ]),
    ];
    const judged = withFindings(proof, findings);
    const late = file === undefined ? [] : await keep(file, judged, shell);
    const written = judged.status === 'proven' && late.length === 0;
    return { findings: [...findings, ...late], ...resultOf(others, file, written) };
  };
  return { end };
}

async function readMemory(file: string): Promise<Seen | undefined> {
  const folder = await stat(dirname(file)).catch(() => undefined);
  if (folder?.isDirectory() !== true) {
    throw new UsageError(`${dirname(file)} is not a folder`, 'Name a file in an existing folder.');
  }
  return readSeen(file);
}

/**
 * Remembers only a proven state. Another visit may have ended meanwhile: resolves to the differences from its state.
 */
async function keep(
  file: string,
  { status, network, trails }: VerifyReport,
  { clock }: CliContext,
): Promise<Finding[]> {
  if (status !== 'proven' || network === undefined) return [];
  const now = buildSeenRecord(network, trails, Instant.parse(clock.now().toISOString()));
  let late: Finding[] = [];
  await updateSeen(file, (current) => {
    late = current === undefined ? [] : verifyNoFork(current, network, trails);
    return late.length > 0 ? undefined : mergeSeenRecords(current, now);
  });
  return late;
}

async function readOthers(shell: CliContext, words: readonly string[], { vault, publicKeys }: Place): Promise<Other[]> {
  const network = (await readOrAddFinding([], FORMAT_KEY, () => readVaultFormat(vault)))?.network;
  const trust = await loadTrustedKeys(vault, publicKeys);
  const others: Other[] = [];
  for (const word of new Set(words)) {
    const other = await readWord(shell, word, { network, trust });
    if (other.trails.length + other.findings.length === 0) {
      const remedy = 'Name it like a `--vault`: the folder or prefix that contains `chain/`.';
      throw new UsageError(`${word} has no history to compare`, remedy);
    }
    others.push(other);
  }
  return others;
}

async function readWord(
  shell: CliContext,
  word: string,
  { network, trust }: { readonly network: NetworkName | undefined; readonly trust: Trust },
): Promise<Other> {
  const location = parseVaultLocation(word, shell.cwd);
  const stats = location.folder === undefined ? undefined : await stat(location.folder).catch(() => undefined);
  if (location.folder !== undefined && stats === undefined) {
    throw new UsageError(
      `${word} cannot be read`,
      'Give a vault, or a file that `ledgerhold verify --remember` wrote.',
    );
  }
  if (location.folder === undefined || stats?.isDirectory() === true) {
    const vault = await openVault(location, (path) => path);
    return { where: vault.url, ...(await readOtherHistories(vault, { network, trust, signal: shell.signal })) };
  }
  const seen = await readSeen(location.folder);
  if (seen !== undefined && network !== undefined && seen.network !== network) {
    const text = `${word} is about network ${seen.network}, but the vault belongs to ${network}`;
    throw new ForeignVault(text, 'Use a file of the same network.');
  }
  return { where: word, trails: (seen?.chains ?? []).filter(({ kind }) => kind === 'chain'), findings: [] };
}

function resultOf(others: readonly Other[], file: string | undefined, written: boolean): Omit<Ended, 'findings'> {
  const compared = others.map(({ where, trails }) => ({
    with: where,
    chains: trails.flatMap(({ node, seals }) => seals.slice(-1).map((head) => ({ node, ...head }))),
  }));
  return {
    nouns: { ...(others.length > 0 && { compared }), ...(file !== undefined && { remembered: { file, written } }) },
    text: [
      ...compared.flatMap((other) =>
        other.chains.map(({ node, seq }) => `compared with ${other.with}: ${node} up to manifest ${seq}`),
      ),
      ...(file === undefined ? [] : [written ? `remembered in ${file}` : `not remembered: ${file} has not changed`]),
    ],
  };
}
