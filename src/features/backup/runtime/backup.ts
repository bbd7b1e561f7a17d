import { claimSlot } from '../../../../lambdas/claim-slot/contract.ts';
import { run as runClaimSlot } from '../../../../lambdas/claim-slot/run.ts';
import { failRun } from '../../../../lambdas/fail-run/contract.ts';
import { run as runFailRun } from '../../../../lambdas/fail-run/run.ts';
import { finishCapture } from '../../../../lambdas/finish-capture/contract.ts';
import { run as runFinishCapture } from '../../../../lambdas/finish-capture/run.ts';
import { planWaves } from '../../../../lambdas/plan-waves/contract.ts';
import { run as runPlanWaves } from '../../../../lambdas/plan-waves/run.ts';
import { pollCapture } from '../../../../lambdas/poll-capture/contract.ts';
import { run as runPollCapture } from '../../../../lambdas/poll-capture/run.ts';
import { preflight } from '../../../../lambdas/preflight/contract.ts';
import { promoteIdentities } from '../../../../lambdas/promote-identities/contract.ts';
import { sealManifest } from '../../../../lambdas/seal-manifest/contract.ts';
import { run as runSealManifest, type SealManifestPorts } from '../../../../lambdas/seal-manifest/run.ts';
import { startCapture } from '../../../../lambdas/start-capture/contract.ts';
import { run as runStartCapture } from '../../../../lambdas/start-capture/run.ts';
import type { Signer } from '../../../core/ports.ts';
import type { Run } from '../../../core/sets/run.ts';
import type { OutputsOf } from '../../../core/step.ts';
import type { LocalCaptures } from '../capture/captures.ts';
import { givenUp } from './errors.ts';
import { local, type RunOptions, type RuntimeEvent, runtime } from './runtime.ts';

/** The ports that the steps of a backup need. */
export interface BackupPorts extends SealManifestPorts {
  /** For one run: they are stopped when it ends. */
  readonly captures: LocalCaptures;
  readonly signer: Signer;
}

/** The final state of a backup. Without `sealManifest` another run has the slot: see `claimSlot`. */
export interface BackupState
  extends OutputsOf<typeof claimSlot>,
    Partial<OutputsOf<typeof planWaves | typeof sealManifest>> {
  readonly run: Run;
}

export interface BackupRuntime {
  /** Rejects with the error that ended the run, after all of its steps have stopped. */
  backup(run: Run, options: RunOptions): Promise<BackupState>;
}

/** Runs the backup workflow in this process. `definition`: the file that the build writes. */
export function backupRuntime(
  definition: unknown,
  ports: BackupPorts,
  onEvent?: (event: RuntimeEvent) => void,
): BackupRuntime {
  const workflow = runtime({ definition, steps: stepsOf(ports), ...(onEvent && { onEvent }) });
  return {
    backup: async (run, options) => {
      try {
        return (await workflow.run({ run }, options)) as BackupState;
      } finally {
        await ports.captures.stop(options.signal?.reason);
      }
    },
  };
}

/** By task name in the definition. */
export function stepsOf(ports: BackupPorts) {
  return {
    claimSlot: local(claimSlot, (input) => runClaimSlot(input, ports)),
    preflight: local(preflight, async ({ run }) => {
      await ports.captures.check?.(run.components.map(({ component }) => component));
      // Captures on this machine have no quotas.
      return { snapshots: 0 };
    }),
    planWaves: local(planWaves, (input) => runPlanWaves(input, ports)),
    startCapture: local(startCapture, (input) => runStartCapture(input, ports)),
    pollCapture: local(pollCapture, async (input, signal) => {
      // After a signal the run has failed or was aborted: stop its captures, and do not wait.
      const stop = () => void ports.captures.stop(signal.reason);
      signal.addEventListener('abort', stop, { once: true });
      try {
        return await runPollCapture(input, ports);
      } finally {
        signal.removeEventListener('abort', stop);
      }
    }),
    finishCapture: local(finishCapture, (input) => runFinishCapture(input, ports)),
    sealManifest: local(sealManifest, (input) => runSealManifest(input, ports)),
    // On one machine only the vault has the identities: there is no copy to update.
    promoteIdentities: local(promoteIdentities, async () => ({ promoted: [] })),
    failRun: local(failRun, async (input) => {
      // The lease is released last, so that the next attempt does not start beside these dumps.
      await ports.captures.stop(givenUp(input.failure));
      return runFailRun(input, ports);
    }),
  };
}
