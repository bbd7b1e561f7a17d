import { addAbortListener } from 'node:events';
import { runBestEffort } from '#core/errors.ts';
import type { Signer } from '#core/ports.ts';
import type { Run } from '#core/sets/run.ts';
import type { OutputsOf } from '#core/step.ts';
import type { Vault } from '#core/vault.ts';
import { claimSlot } from '#lambdas/claim-slot/contract.ts';
import { run as runClaimSlot } from '#lambdas/claim-slot/run.ts';
import { failRun } from '#lambdas/fail-run/contract.ts';
import { run as runFailRun } from '#lambdas/fail-run/run.ts';
import { finishCapture } from '#lambdas/finish-capture/contract.ts';
import { run as runFinishCapture } from '#lambdas/finish-capture/run.ts';
import { planWaves } from '#lambdas/plan-waves/contract.ts';
import { run as runPlanWaves } from '#lambdas/plan-waves/run.ts';
import { pollCapture } from '#lambdas/poll-capture/contract.ts';
import { run as runPollCapture } from '#lambdas/poll-capture/run.ts';
import { preflight } from '#lambdas/preflight/contract.ts';
import { promoteIdentities } from '#lambdas/promote-identities/contract.ts';
import { sealManifest } from '#lambdas/seal-manifest/contract.ts';
import { run as runSealManifest, type SealManifestPorts } from '#lambdas/seal-manifest/run.ts';
import { startCapture } from '#lambdas/start-capture/contract.ts';
import { run as runStartCapture } from '#lambdas/start-capture/run.ts';
import { isVaultDiskFullError } from '#local/disk/reserve.ts';
import type { LocalCaptures } from '../capture/captures.ts';
import { createGivenUpError } from './errors.ts';
import { removeFilesOfFailedAttempt } from './full-disk.ts';
import type { RuntimeEvent } from './local-step.ts';
import { createLocalWorkflowRuntime, defineLocalStep, type WorkflowOptions } from './runtime.ts';

/** The ports that the steps of a backup need. */
export interface BackupPorts extends SealManifestPorts {
  /** The captures of one run. They are stopped when the run ends. */
  readonly captures: LocalCaptures;
  readonly signer: Signer;
  /** The vault, with room to end the lease on a full disk. */
  readonly reservedVault?: Vault;
}

/** The final state of a backup. If `sealManifest` is absent, another run holds the slot: see `claimSlot`. */
export interface BackupState
  extends OutputsOf<typeof claimSlot>,
    Partial<OutputsOf<typeof planWaves | typeof sealManifest>> {
  readonly run: Run;
}

/** Runs the backup workflow in this process. `definition`: the file that the build writes. */
export function createBackupRuntime(definition: unknown, ports: BackupPorts, onEvent?: (event: RuntimeEvent) => void) {
  const workflow = createLocalWorkflowRuntime({ definition, steps: createBackupSteps(ports), onEvent });
  return {
    /** Rejects with the error that ended the run, after all of its steps have stopped. */
    backup: async (run: Run, options: WorkflowOptions): Promise<BackupState> => {
      try {
        return (await workflow.run({ run }, options)) as BackupState;
      } catch (error) {
        // The step `failRun` has stopped the captures. Retention deletes what this leaves.
        if (isVaultDiskFullError(error))
          await runBestEffort(() => removeFilesOfFailedAttempt(ports.vault, run, options.executionId));
        throw error;
      } finally {
        await ports.captures.stop(options.signal?.reason);
      }
    },
  };
}

/** Returns the steps, keyed by their task names in the definition. */
export function createBackupSteps(ports: BackupPorts) {
  return {
    claimSlot: defineLocalStep(claimSlot, (input) => runClaimSlot(input, ports)),
    preflight: defineLocalStep(preflight, async ({ run }) => {
      await ports.captures.check?.(run.components.map(({ component }) => component));
      // Captures on this machine have no quotas.
      return { snapshots: 0 };
    }),
    planWaves: defineLocalStep(planWaves, (input) => runPlanWaves(input, ports)),
    startCapture: defineLocalStep(startCapture, (input) => runStartCapture(input, ports)),
    pollCapture: defineLocalStep(pollCapture, async (input, signal) => {
      // An abort means that the run has failed or was cancelled: stop its captures instead of waiting for them.
      using _onAbort = addAbortListener(signal, () => void ports.captures.stop(signal.reason));
      return await runPollCapture(input, ports);
    }),
    finishCapture: defineLocalStep(finishCapture, (input) => runFinishCapture(input, ports)),
    sealManifest: defineLocalStep(sealManifest, (input) => runSealManifest(input, ports)),
    // When self-hosted, only the vault stores the node identities, so there is no copy to update.
    promoteIdentities: defineLocalStep(promoteIdentities, async () => ({ promoted: [] })),
    failRun: defineLocalStep(failRun, async (input) => {
      // The lease is released last, so that the next attempt does not start while these dumps still run.
      await ports.captures.stop(createGivenUpError(input.failure));
      return runFailRun(input, { ...ports, vault: ports.reservedVault ?? ports.vault });
    }),
  };
}
