import type { CliContext } from '../../../cli/command.ts';
import type { RestorePlan } from '../../../core/restore/plan.ts';
import type { Vault } from '../../../core/vault.ts';
import { getSetLedger } from '../../../protocols/registry.ts';
import { createLedgerRecordReader } from '../../../vault/ledger-records.ts';
import { readManifest } from '../../../vault/manifests.ts';

/** Warnings about a planned set that follow from earlier runs of its ledger's own commands. Prints them too. */
export async function warnOfEarlierVerbs(
  { warn }: Pick<CliContext, 'warn'>,
  { protocol, node, seq, set }: Pick<RestorePlan, 'protocol' | 'node' | 'seq' | 'set'>,
  vault: Vault,
): Promise<string[]> {
  const checks = (getSetLedger(protocol).verbs ?? []).flatMap((verb) => verb.checkRestore ?? []);
  const manifest = checks.length === 0 ? undefined : await readManifest(vault, node, seq);
  if (manifest === undefined) return [];
  const found = await Promise.all(
    checks.map((check) => check(manifest.value, createLedgerRecordReader(protocol, vault))),
  );
  const warnings = found.flat().map((text) => `${set}: ${text}`);
  for (const warning of warnings) warn(warning);
  return warnings;
}
