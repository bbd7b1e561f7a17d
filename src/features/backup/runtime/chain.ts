import type { EthereumNode } from '#config/nodes.ts';
import type { Config } from '#config/schema.ts';
import { type ChainRun, NodeUnavailable } from '#core/chain/chain.ts';
import type { OutputOf, OutputsOf } from '#core/step.ts';
import { agreeEnd } from '#lambdas/agree-end/contract.ts';
import { run as runAgreeEnd } from '#lambdas/agree-end/run.ts';
import { claimChainSlot } from '#lambdas/claim-chain-slot/contract.ts';
import { run as runClaimChainSlot } from '#lambdas/claim-chain-slot/run.ts';
import { exportRange } from '#lambdas/export-range/contract.ts';
import { type ExportPorts, run as runExportRange } from '#lambdas/export-range/run.ts';
import { failRun } from '#lambdas/fail-run/contract.ts';
import { run as runFailRun } from '#lambdas/fail-run/run.ts';
import { planRanges } from '#lambdas/plan-ranges/contract.ts';
import { type PlanRangesPorts, run as runPlanRanges } from '#lambdas/plan-ranges/run.ts';
import { sealChain, selectSealSettings } from '#lambdas/seal-chain/contract.ts';
import { run as runSealChain, type SealChainPorts } from '#lambdas/seal-chain/run.ts';
import type { KeySecrets } from '#vault/chain/key-secrets.ts';
import type { RuntimeEvent } from './local-step.ts';
import { createLocalWorkflowRuntime, defineLocalStep, type WorkflowOptions } from './runtime.ts';

/** The ports that the steps of a chain's run need. */
export type ChainRuntimePorts = Omit<SealChainPorts & ExportPorts & PlanRangesPorts, 'signal'>;

/** The chain's secrets with validators' keys, which this machine reads with its own credentials. */
export function openKeySecrets(config: Config, chain: EthereumNode): KeySecrets {
  const { keySecrets: arns = [], recipients = [] } = selectSealSettings(config, chain);
  const read = async (arn: string) => (await import('#aws/secrets/key-secrets.ts')).readSecretVersion(arn);

  return { arns, recipients, read };
}

/** The final state of a run. If `sealChain` is absent, another run holds the slot: see `claimChainSlot`. */
export interface ChainWorkflowState
  extends OutputsOf<typeof claimChainSlot>,
    Partial<OutputsOf<typeof agreeEnd | typeof planRanges | typeof sealChain>> {
  readonly run: ChainRun;
}

/** The progress of a run. */
export type ChainProgress =
  | ({ readonly kind: 'agreed' } & OutputOf<typeof agreeEnd>)
  | ({ readonly kind: 'stored' } & OutputOf<typeof exportRange>)
  | { readonly kind: 'unreachable'; readonly message: string };

function toChainProgress(event: RuntimeEvent): ChainProgress | undefined {
  // The workflow retries this error for minutes, which must not look like a hang.
  if (event.kind === 'failed' && event.error instanceof NodeUnavailable)
    return { kind: 'unreachable', message: event.error.message };
  if (event.kind !== 'ended') return undefined;
  if (event.step === 'agreeEnd') return { kind: 'agreed', ...agreeEnd.output.parse(event.output) };
  if (event.step === 'exportRange') return { kind: 'stored', ...exportRange.output.parse(event.output) };
  return undefined;
}

/** Runs the chain workflow in this process. Rejects with the error that ended it, after all of its steps have stopped. */
export function createChainRuntime(
  definition: unknown,
  ports: ChainRuntimePorts,
  onProgress: (progress: ChainProgress) => void = () => {},
): (run: ChainRun, options: WorkflowOptions) => Promise<ChainWorkflowState> {
  const onEvent = (event: RuntimeEvent) => {
    const progress = toChainProgress(event);
    if (progress !== undefined) onProgress(progress);
  };
  const workflow = createLocalWorkflowRuntime({ definition, steps: createChainSteps(ports), onEvent });
  return async (run, options) => (await workflow.run({ run }, options)) as ChainWorkflowState;
}

/** Returns the steps, keyed by their task names in the definition. */
const createChainSteps = (ports: ChainRuntimePorts) => ({
  claimChainSlot: defineLocalStep(claimChainSlot, (input) => runClaimChainSlot(input, ports)),
  agreeEnd: defineLocalStep(agreeEnd, (input, signal) => runAgreeEnd(input, { ...ports, signal })),
  planRanges: defineLocalStep(planRanges, (input) => runPlanRanges(input, ports)),
  exportRange: defineLocalStep(exportRange, (input, signal) => runExportRange(input, { ...ports, signal })),
  sealChain: defineLocalStep(sealChain, (input, signal) => runSealChain(input, { ...ports, signal })),
  failRun: defineLocalStep(failRun, (input) => runFailRun(input, ports)),
});
