import { getIntervalSeconds } from '../../../config/every.ts';
import { isChainNode } from '../../../config/order.ts';
import { getChainIntervalSeconds } from '../../../core/chain/settings.ts';
import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import { createAssessor } from '../../checks/assess.ts';
import type { VaultContext } from '../../shared/context.ts';
import type { ViewData, ViewQuery } from '../contract.ts';
import { formatVaultCommand, type VaultReader } from '../vault-reader.ts';
import { readSchedule } from './chain.ts';

/** Creates the reader of the Overview. Its checks reuse the answers of running nodes from poll to poll. */
export function createOverviewReader(ctx: VaultContext, isOffline: boolean) {
  const assessVault = createAssessor(ctx, { reach: ['vault', 'config'] });
  const assess = isOffline ? assessVault : createAssessor(ctx);

  return async (reader: VaultReader, { partial = false }: ViewQuery<'overview'>): Promise<ViewData<'overview'>> => {
    const [assessment, schedules] = await Promise.all([partial ? assessVault() : assess(), readSchedules(reader)]);
    const findings = assessment.findings.map((finding) =>
      finding.remedy === undefined ? finding : { ...finding, remedy: completeCommands(ctx, finding.remedy) },
    );
    return {
      assessment: { ...assessment, findings },
      isPartial: partial,
      schedules,
      command: formatVaultCommand(reader, 'status'),
    };
  };
}

async function readSchedules(reader: VaultReader): Promise<ViewData<'overview'>['schedules']> {
  const entries = await mapConcurrent(reader.configured?.config.nodes ?? [], async (node) => {
    if (!isChainNode(node)) return [[node.name, node.enabled ? getIntervalSeconds(node) : null] as const];
    // The checks say why a chain's settings cannot be read.
    const settings = await readSchedule(reader, node.name).catch(() => null);
    return settings === null ? [] : [[node.name, settings.enabled ? getChainIntervalSeconds(settings) : null] as const];
  });
  return Object.fromEntries(entries.flat());
}

const READS_ANY_VAULT = /^(drill|list|report|restore plan|restore test|sets|show|status|verify)\b/;

/** Adds this console's config, vault and keys to the commands in a text, so that they can be pasted as they are. */
const completeCommands = (ctx: VaultContext, text: string): string =>
  text.replace(/`ledgerhold ([^`]+)`/g, (whole, argv: string) =>
    / --(config|vault|public-key) /.test(argv)
      ? whole
      : `\`${ctx.formatCommand([argv], READS_ANY_VAULT.test(argv) ? ctx.access : {})}\``,
  );
