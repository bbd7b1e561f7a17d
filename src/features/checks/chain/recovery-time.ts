import type { EthereumNode } from '../../../config/nodes.ts';
import { describeRecoveryTime, isRecoverySlow } from '../../../core/chain/recovery-time.ts';
import { advise, DEPLOY, type Remedy, setting } from '../../../core/checks/remedy.ts';
import { type CheckFinding, toWarnFinding } from '../../../core/checks/results.ts';
import { readCurrentRecoveryTime } from '../../restore/ledgers/chain/recovery-time.ts';
import type { Check } from '../check.ts';

/** A chain's backup can be whole and fresh, and still take weeks to import. */
export const recoveryTimeCheck: Check = {
  id: 'recovery-time',
  title: 'recovery time',
  run: async (ctx) => {
    const findings: CheckFinding[] = [];
    for (const node of ctx.chains) {
      const time = await readCurrentRecoveryTime(ctx, node, ctx.reads.readChainState(node.name));
      if (time !== undefined && isRecoverySlow(time))
        findings.push(
          toWarnFinding(
            'RECOVERY_TIME_LONG',
            `${node.name}: the recovery time is ${describeRecoveryTime(time)}`,
            chooseRemedy(node),
          ),
        );
    }
    return findings;
  },
};

const chooseRemedy = ({ restore }: EthereumNode): Remedy =>
  restore?.storeState === true
    ? 'Run `ledgerhold restore test`, and schedule a test for every day: a recovery starts from the state that it stores.'
    : advise`Set ${setting('restore.storeState', 'true')} for the chain, and schedule a restore test for every day: docs/stored-state.md.${DEPLOY}`;
