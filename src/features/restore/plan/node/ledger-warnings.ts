import type { RestorePlan } from '../../../../core/restore/plan.ts';
import type { Vault } from '../../../../core/vault.ts';
import { getSetLedger } from '../../../../protocols/registry.ts';
import { createLedgerRecordReader } from '../../../../vault/ledger-records.ts';
import { readManifest } from '../../../../vault/manifests.ts';
import type { BaseContext } from '../../../shared/context.ts';

/** Reports and returns the warnings about a planned set that follow from earlier runs of its ledger's own commands. */
export async function reportLedgerWarnings(
  ctx: BaseContext,
  { protocol, node, seq, set }: Pick<RestorePlan, 'protocol' | 'node' | 'seq' | 'set'>,
  vault: Vault,
): Promise<string[]> {
  const checks = (getSetLedger(protocol).verbs ?? []).flatMap((command) => command.checkRestore ?? []);
  const manifest = checks.length === 0 ? undefined : await readManifest(vault, node, seq);
  if (manifest === undefined) return [];
  const found = await Promise.all(
    checks.map((check) => check(manifest.value, createLedgerRecordReader(protocol, vault))),
  );
  const warnings = found.flat().map((text) => `${set}: ${text}`);
  for (const message of warnings) ctx.report({ type: 'warning', message });
  return warnings;
}
