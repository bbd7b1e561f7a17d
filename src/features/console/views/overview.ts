import type { Assessment } from '../../../core/findings.ts';
import { HISTORY } from '../../../vault/chain/history.ts';
import { mapConcurrent } from '../../../vault/concurrency.ts';
import { readDocument } from '../../../vault/documents.ts';
import { SETS } from '../../../vault/manifest-log.ts';
import { readOrAddFinding } from '../../../vault/verify-log.ts';
import { createAssessor } from '../../checks/assess.ts';
import type { VaultContext } from '../../shared/context.ts';
import type { NodeActivityJson, ViewData, ViewQuery } from '../contract.ts';
import { formatVaultCommand, type VaultReader, type Verifications } from '../vault-reader.ts';
import { readRestoreTests } from './recovery.ts';

const DAYS_SHOWN = 30;
const DAY_MS = 86_400_000;

/** Creates the reader of the Overview. It remembers the day of each manifest, because manifests never change. */
export function createOverviewReader(ctx: VaultContext) {
  const assess = createAssessor(ctx);
  const assessVault = createAssessor(ctx, { reach: ['vault', 'config'] });
  const sealedDays = new Map<string, string>();

  async function readSealedDay({ vault }: VaultReader, { name, isChain }: NodeActivityJson, seq: number) {
    const log = isChain ? HISTORY : SETS;
    const key = log.getKey(name, seq);
    if (!sealedDays.has(key)) {
      const manifest = await readOrAddFinding([], key, () => readDocument(vault, key, log.schema));
      if (manifest !== undefined) sealedDays.set(key, manifest.value.sealedAt.slice(0, 10));
    }
    return sealedDays.get(key);
  }

  return async (reader: VaultReader, { partial = false }: ViewQuery<'overview'>): Promise<ViewData<'overview'>> => {
    const readNode = async (node: NodeActivityJson) => {
      const [days, { tests, unreadable }] = await Promise.all([
        countBackupsByDay(node.newest, ctx.clock.now(), (seq) => readSealedDay(reader, node, seq)),
        readRestoreTests(reader, node.name, 1),
      ]);
      return { node: node.name, days, lastTest: tests[0] ?? (unreadable.length > 0 ? ('unreadable' as const) : null) };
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

const READS_ANY_VAULT = /^(drill|report|restore plan|backups|show|status|verify)\b/;

/** Adds this console's config, vault and keys to the commands in a text, so that they can be pasted as they are. */
const completeCommands = (ctx: VaultContext, text: string): string =>
  text.replace(/`ledgerhold ([^`]+)`/g, (whole, argv: string) =>
    / --(config|vault|public-key) /.test(argv)
      ? whole
      : `\`${ctx.formatCommand([argv], READS_ANY_VAULT.test(argv) ? ctx.access : {})}\``,
  );

/**
 * Counts the backups of each recent day. They are numbered in order of time, so bisection finds where a day ends, and
 * most manifests are not read. `readDay` resolves to undefined for an unreadable one.
 */
export async function countBackupsByDay(
  newest: number,
  now: Date,
  readDay: (seq: number) => Promise<string | undefined>,
): Promise<{ day: string; backups: number }[]> {
  const days = Array.from({ length: DAYS_SHOWN }, (_, n) =>
    new Date(now.getTime() - (DAYS_SHOWN - 1 - n) * DAY_MS).toISOString().slice(0, 10),
  );
  const [firstDay = ''] = days;
  const counts = new Map<string | undefined, number>();
  // Counts the backups after `low`, up to `high`.
  const count = async (low: number, lowDay: string | undefined, high: number, highDay: string | undefined) => {
    if (highDay !== undefined && highDay < firstDay) return;
    if (lowDay === highDay || high - low === 1) {
      counts.set(highDay, (counts.get(highDay) ?? 0) + high - low);
      return;
    }
    // Splits at a multiple of a power of two, so that the same manifests are read after the next backup.
    const step = 2 ** Math.floor(Math.log2(high - low - 1));
    const middleDay = await readDay(low + step);
    await Promise.all([count(low, lowDay, low + step, middleDay), count(low + step, middleDay, high, highDay)]);
  };
  if (newest > 0) await count(0, '', newest, await readDay(newest));
  return days.map((day) => ({ day, backups: counts.get(day) ?? 0 }));
}
