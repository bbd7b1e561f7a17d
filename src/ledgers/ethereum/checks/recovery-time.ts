import type { EthereumNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { describeRecoveryTime, isRecoverySlow, OPTIONS_STEP } from '#core/chain/recovery-time.ts';
import { advise, DEPLOY, type Remedy, setting } from '#core/checks/remedy.ts';
import { type CheckFinding, toWarnFinding } from '#core/checks/results.ts';
import type { CheckContext } from '#features/checks/check.ts';
import type { LedgerCheck } from '#features/checks/ledger.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readNewestDrillIfTrusted } from '#vault/sets/drills.ts';
import { readCurrentRecoveryTime } from '../restore/recovery-time.ts';

/** A chain's backup can be whole and fresh, and still take weeks to import. */
export const recoveryTimeCheck: LedgerCheck = {
  forEach: isChainNode,
  run: async (ctx) => {
    const findings: CheckFinding[] = [];
    for (const node of ctx.chains) {
      const time = await readCurrentRecoveryTime(ctx, node, ctx.reads.readChainState(node.name));
      const leftOut = node.restore?.storeState === true ? await findOptionsLeftOut(ctx, node) : undefined;
      if (leftOut !== undefined)
        findings.push(
          toWarnFinding(
            'STATE_NOT_STORED',
            `${node.name}: restore tests store no state, because client options are ${leftOut}`,
            REMOVE_OPTIONS,
          ),
        );

      if (time !== undefined && isRecoverySlow(time))
        findings.push(
          toWarnFinding(
            'RECOVERY_TIME_LONG',
            `${node.name}: the recovery time is ${describeRecoveryTime(time)}`,
            leftOut === undefined ? chooseRemedy(node) : REMOVE_OPTIONS,
          ),
        );
    }
    return findings;
  },
};

const REMOVE_OPTIONS =
  'Remove them from `restore.args`, or name a copy of the client’s config file without them. Then run `ledgerhold restore test`. If the import needs them, remove `restore.storeState`.';

/** What the newest restore test says about unknown options. */
async function findOptionsLeftOut(ctx: CheckContext, { name }: EthereumNode): Promise<string | undefined> {
  const trust = await resolveTrustedKeys(ctx.vault, await ctx.readTrustedKeys());
  const drill = await readNewestDrillIfTrusted(ctx.vault, name, trust);

  return drill?.outcome === 'passed' ? drill.steps.find((step) => step.name === OPTIONS_STEP)?.text : undefined;
}

const chooseRemedy = ({ restore }: EthereumNode): Remedy =>
  restore?.storeState === true
    ? 'Run `ledgerhold restore test`, and schedule a test for every day: a recovery starts from the state that it stores.'
    : advise`Set ${setting('restore.storeState', 'true')} for the chain, and schedule a restore test for every day: docs/protocols/ethereum.md.${DEPLOY}`;
