import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import { getRestoreAgeLimit } from '#config/restore/restore-policy.ts';
import {
  assignNodes,
  type CheckFinding,
  catchErrorAsFinding,
  getProblemKind,
  toFailFinding,
  toOkFinding,
  toUnknownFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { formatSetId } from '#core/names.ts';
import { classifySetAge, getAgeWarning } from '#core/restore/set-age.ts';
import type { Finding } from '#core/verify/proof.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { readHeadManifest, SETS } from '#vault/logs/manifest-log.ts';
import { findNewestSetSeq } from '#vault/logs/manifests.ts';
import type { Check, CheckContext } from '../check.ts';

/** Checks that the newest documents of a node can be read, and that the next set can follow them. */
export const documentsCheck: Check = {
  id: 'documents',
  title: 'backup history',
  run: async (ctx) => {
    const findings: CheckFinding[] = [];
    for (const node of ctx.setNodes) {
      findings.push(...(await catchErrorAsFinding(() => checkNewestSet(ctx, node))));
      findings.push(...(await checkDamagedDocuments(ctx, node.name)));
    }
    for (const { name } of listChainCompanionNodes({ nodes: ctx.chains }))
      findings.push(...assignNodes([name], await checkDamagedDocuments(ctx, name)));
    for (const { name } of ctx.chains)
      findings.push(...(await ctx.reads.readChainStatus(name)).damaged.map(toDamageFinding));
    return findings.map((each) => (getProblemKind(each) === 'violation' ? { ...each, alarm: 'SET_DAMAGED' } : each));
  },
};

async function checkNewestSet({ vault, clock, reads }: CheckContext, node: SetNode): Promise<CheckFinding[]> {
  const { name } = node;
  const head = await readHeadManifest(vault, SETS, name);
  if (head === undefined) return [toOkFinding(`${name}: no backup yet`)];
  const set = formatSetId(name, head.value.seq);
  const { recoveryPoint = head.value.sealedAt } = await reads.readNodeStatus(name);
  const ageWarning = getAgeWarning(classifySetAge(recoveryPoint, clock.now(), getRestoreAgeLimit(node)));
  return [
    toOkFinding(`${set} is the newest backup, and nothing blocks the next one`),
    ...(ageWarning === undefined
      ? []
      : [toWarnFinding('BACKUP_AGING', `${set}: ${ageWarning}`, `Run \`ledgerhold backup --node ${name}\`.`)]),
  ];
}

async function checkDamagedDocuments({ vault, reads }: CheckContext, node: string): Promise<CheckFinding[]> {
  const head = getManifestKey(node, await findNewestSetSeq(vault, node));
  const { damaged } = await reads.readNodeStatus(node);
  // Skips damage to the newest manifest, which `checkNewestSet` reports.
  return damaged.filter(({ about }) => about !== head).map(toDamageFinding);
}

const DAMAGE_REMEDY = 'Run `ledgerhold verify --all`, and put back what it names from another copy of the vault.';

const toDamageFinding = ({ level, text }: Finding): CheckFinding =>
  (level === 'violation' ? toFailFinding : toUnknownFinding)('RECORD_DAMAGED', text, DAMAGE_REMEDY);
