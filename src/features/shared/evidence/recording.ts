import { LedgerholdError } from '#core/errors.ts';
import type { DamageMemory, Result } from '#core/evidence/record.ts';
import { type FileCheck, getVaultId, isSameVault, type Vault } from '#core/vault.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { rememberResults } from '#vault/records/unrecorded-damage.ts';
import { toResultsByNode } from '#vault/verify/file-checks.ts';
import type { VaultContext } from '../context.ts';
import { runAsTransfer } from '../transfer/outages.ts';
import { type Recorded, refuseRecord, tryRecordResults } from './evidence.ts';

/** Collects what a command learns from the files that it reads or decrypts. */
export interface Recording<Ctx> {
  /** The vaults that this context opens report to the recording. */
  readonly ctx: Ctx;
  /** Whether any file was checked so far. */
  hasChecked(): boolean;
  add(node: string, result: Result): void;
  /** Stores the results in the config's vault. Undefined if there are none, or the user wants no record. */
  finish(): Promise<Recorded | undefined>;
}

/** Results about data outside the vault, as in pgBackRest or in a snapshot. */
const needsNoFileCheck = (result: Result): boolean =>
  result.kind === 'restore' ? result.failure !== undefined : ['repository-read', 'damaged'].includes(result.kind);

export function startRecording<Ctx extends VaultContext>(ctx: Ctx, by: string): Recording<Ctx> {
  const watched = new Map<string, { readonly vault: Vault; readonly checks: FileCheck[] }>();
  const added: [string, Result][] = [];
  const watchVault = (vault: Vault): Vault => {
    const entry = watched.getOrInsertComputed(getVaultId(vault), () => ({ vault, checks: [] }));
    return { ...forwardVault(vault), onFileCheck: (check) => void entry.checks.push(check) };
  };
  const collectResults = memoizeFirstCall(async () => {
    const results = new Map<string, Result[]>();
    const append = (node: string, more: readonly Result[]) => results.set(node, (results.get(node) ?? []).concat(more));
    const first = await ctx.openVault();
    for (const { vault, checks } of watched.values())
      for (const [node, more] of await toResultsByNode(vault, isSameVault(vault, first) ? 'first' : 'second', checks))
        append(node, more);
    for (const [node, result] of added) append(node, [result]);
    return results;
  });
  const hasChecked = () => [...watched.values()].some(({ checks }) => checks.length > 0);
  const record = async (): Promise<Recorded | undefined> => {
    if (ctx.access.record === false) return undefined;
    if (ctx.access.vault !== undefined) return refuseRecord(by, 'a vault that is named with --vault is only read');
    if (ctx.findConfig()?.config.vault.readOnly === true) return undefined;
    return tryRecordResults(ctx, by, await collectResults());
  };
  const remember = async (): Promise<void> => {
    const first: Vault & DamageMemory = await ctx.openVault();
    if (first.unrecordedDamage === undefined) return;
    for (const [node, results] of await collectResults()) rememberResults(first, node, results, ctx.clock.now());
  };
  let vault: Promise<Vault> | undefined;
  return {
    ctx: { ...ctx, watchVault, openVault: () => (vault ??= ctx.openVault().then(watchVault)) },
    hasChecked,
    add: (node, result) => void added.push([node, result]),
    finish: async () => {
      const hasResults = hasChecked() || added.some(([, result]) => needsNoFileCheck(result));
      if (!hasResults) return undefined;
      try {
        const recorded = await record();
        if (recorded?.isRecorded !== true) await remember();
        return recorded;
      } catch (error) {
        if (!(error instanceof LedgerholdError)) throw error;
        return refuseRecord(by, error.message);
      }
    },
  };
}

/**
 * Runs `work`, which reads backups, as a long transfer. Records what it has learned, also if it fails, and warns if the
 * config's vault takes no record.
 */
export async function withRecording<Ctx extends VaultContext, T>(
  base: Ctx,
  by: string,
  work: (ctx: Ctx, recording: Recording<Ctx>) => Promise<T>,
): Promise<T> {
  const recording = startRecording(base, by);
  try {
    return await runAsTransfer(base, () => work(recording.ctx, recording));
  } finally {
    warnIfNotRecorded(base, await recording.finish());
  }
}

/** Silent for a vault that is named with `--vault`, where nobody expects a record. */
export function warnIfNotRecorded({ access, report }: VaultContext, recorded: Recorded | undefined): void {
  if (recorded?.isRecorded === false && access.vault === undefined)
    report({ type: 'warning', message: `the result is not recorded in the vault: ${recorded.why}` });
}
