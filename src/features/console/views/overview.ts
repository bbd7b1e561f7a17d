import type { Assessment } from '../../../core/findings.ts';
import { mapConcurrent } from '../../../vault/concurrency.ts';
import { createAssessor } from '../../checks/assess.ts';
import type { VaultContext } from '../../shared/context.ts';
import type { NodeActivityJson, ViewData, ViewQuery } from '../contract.ts';
import { formatVaultCommand, type VaultReader, type Verifications } from '../vault-reader.ts';
import { readRestoreTests } from './recovery.ts';

/** Creates the reader of the Overview. Its checks reuse the answers of running nodes from poll to poll. */
export function createOverviewReader(ctx: VaultContext) {
  const assess = createAssessor(ctx);
  const assessVault = createAssessor(ctx, { reach: ['vault', 'config'] });

  return async (reader: VaultReader, { partial = false }: ViewQuery<'overview'>): Promise<ViewData<'overview'>> => {
    const readNode = async (node: NodeActivityJson) => {
      const { tests, unreadable } = await readRestoreTests(reader, node.name, 1);
      return { node: node.name, lastTest: tests[0] ?? (unreadable.length > 0 ? ('unreadable' as const) : null) };
    };
    const [checked, nodes] = await Promise.all([
      partial ? assessVault() : assess(),
      mapConcurrent(reader.nodes, readNode),
    ]);
    const assessment = addFailedVerifications(checked, reader.verifications);
    const findings = assessment.findings.map((finding) =>
      finding.remedy === undefined ? finding : { ...finding, remedy: completeCommands(ctx, finding.remedy) },
    );
    return {
      assessment: { ...assessment, findings },
      isPartial: partial,
      nodes,
      command: formatVaultCommand(reader, 'status'),
    };
  };
}

/** The checks do not read a backup's bytes. Once `verify` has found them damaged here, their "yes" no longer holds. */
function addFailedVerifications(assessment: Assessment, verifications: Verifications): Assessment {
  const failed = new Map([...verifications].filter(([, { status }]) => status === 'violated'));
  if (failed.size === 0) return assessment;
  const findings = [...failed].map(([id, { at, findings: found }]) => ({
    id: 'verify',
    subject: id.replace(/\/.*/, ''),
    severity: 'fail' as const,
    message: `${id} failed verification: ${found.find(({ level }) => level === 'violation')?.text}`,
    remedy: 'Run `ledgerhold verify --all`, and put back what it names from another copy of the vault.',
    runbook: 'docs/runbooks/set-damaged.md',
    checkedAt: at,
  }));
  const recovery = assessment.recovery.map((each) => {
    const id = [each.node, each.backup].find((name) => name !== undefined && failed.has(name));
    if (id === undefined) return each;
    const { backup: _backup, lossSeconds: _loss, ...rest } = each;
    return { ...rest, restorable: 'unknown' as const, reason: `${id} failed verification` };
  });
  return { ...assessment, needsAttention: true, recovery, findings: [...findings, ...assessment.findings] };
}

const READS_ANY_VAULT = /^(drill|report|restore plan|sets|show|status|verify)\b/;

/** Adds this console's config, vault and keys to the commands in a text, so that they can be pasted as they are. */
const completeCommands = (ctx: VaultContext, text: string): string =>
  text.replace(/`ledgerhold ([^`]+)`/g, (whole, argv: string) =>
    / --(config|vault|public-key) /.test(argv)
      ? whole
      : `\`${ctx.formatCommand([argv], READS_ANY_VAULT.test(argv) ? ctx.access : {})}\``,
  );
